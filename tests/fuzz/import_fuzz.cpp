// link: cluster::jobfile cluster::import
// runs: 20000
// Converts files of Marathon, Nomad, Kubernetes and others, which people write. Whatever
// they contain, each converted job can be submitted, and the reason for a refusal is told.
//
// The first byte of an input selects the format. Files that it refers to contain what follows a
// form feed.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "adapters/import/import.hpp"
#include "api/jobfile/job_file.hpp"
#include "api/jobfile/job_toml.hpp"
#include "base/check.hpp"

using namespace cluster;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::string text(reinterpret_cast<const char*>(data) + 1, size - 1);
  const std::size_t feed = text.find('\f');
  const importing::Imported imported = importing::import_files(
      {.files = {{.name = "a", .bytes = text.substr(0, feed), .directory = "/a"}},
       .format = static_cast<importing::Format>(data[0] % 11),
       .variables = {{"a", text.substr(0, 20)}},
       .variable_files = {{.name = "b", .bytes = text}},
       .read_file = [&](const std::string&, const std::string& path) -> Result<std::string> {
         if (path == ".env") return std::string();
         return text.substr(feed == text.npos ? text.size() / 2 : feed + 1);
       }});
  for (const importing::FileError& error : imported.errors) {
    CLUSTER_CHECK(!error.what.empty(), "a refusal says why");
  }
  for (const importing::ImportedJob& one : imported.jobs) {
    const auto read =
        jobfile::parse_job_file(jobfile::job_toml(one.job, one.settings, one.schedule), "a.toml");
    CLUSTER_CHECK(read, "the job file is accepted", read ? "" : read.error().context);
    CLUSTER_CHECK(read->job.stages == one.job.stages, "nothing is lost in the job file");
  }
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  std::vector<std::string> corpus;
  auto add = [&](char format, const char* text) { corpus.push_back(format + std::string(text)); };
  add(0,
      R"({"id": "/a", "cmd": "x \"y\"\n", "env": {"A": "1"}, "healthChecks": [{"protocol": "TCP"}]})");
  add(1,
      R"({"id": "/g", "apps": [{"id": "b", "args": ["c"], "container": {"docker": {"image": "d"}}}]})");
  add(2,
      "job \"a\" {\n type = \"batch\"\n group \"g\" {\n task \"t\" {\n driver = \"exec\"\n"
      " config { command = \"/bin/x\" args = [\"${y}\", 1] }\n env { A = <<EOF\nz\nEOF\n }\n } } "
      "}\n");
  add(2,
      R"({"Job": {"ID": "a", "TaskGroups": [{"Name": "g", "Tasks": [{"Name": "t", "KillTimeout": 5}]}]}})");
  add(3,
      "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: a}\nspec:\n  template:\n    spec:\n"
      "      containers:\n      - {name: b, image: 'c', args: [\"$(D)\"], env: [{name: D, value: "
      "1}]}\n"
      "---\nkind: Service\nspec: &s {ports: [{port: 80}]}\n");
  add(2,
      "variable \"v\" { default = [1] }\nlocals { l = [for x in var.v : \"${x}a\" if x > 0] }\n"
      "job \"a\" { group \"g\" { dynamic \"network\" { for_each = local.l content { port \"p\" {} "
      "} }\n"
      " task \"t\" { driver = \"docker\" config { image = upper(\"b\") args = [\"$NOMAD_PORT_p\"] "
      "} } } }");
  add(4,
      "services:\n  a: &a {image: 'b:${X:-1}', ports: ['80:81/udp'], command: 'c \"d\"', "
      "environment: "
      "[A=b:5]}\n  b: {<<: *a, extends: a, depends_on: [a], volumes: ['./x:/y:ro', 'v:/z']}\n");
  add(4, "services: {a: {image: b, env_file: e}}\fA=\"x\\n${B:-$a}\" # c\nexport C: 'd\\''\nE\n");
  add(4,
      "include: [i/j]\nservices: {a: {extends: {file: k, service: b}, dns: !reset [], links: "
      "['b:c']}}\f"
      "services: {b: {build: {args: [A]}, networks: [n], secrets: [s], ports: "
      "['[::1]:1-2:3-4']}}\nnetworks: {n: }\nsecrets: {s: {file: f}}");
  add(4,
      "services: {a: {image: b, devices: ['/dev/c:/dev/d:r'], tmpfs: '/e:size=1m,uid=2,mode=70', "
      "sysctls: [net.f=1], cap_add: [all], cap_drop: [kill], restart: 'on-failure:2', cpus: 1.5}}");
  add(2, R"(job a { group g { task t { config { command = "/b" }
template { env = true, data = "A={{range $i, $s := service `c`}}{{if $i}},{{end}}{{$s.Port}}{{end}}" }
template { data = "{{with service `c`}}{{(index . 0).Address}}{{else}}{{env `D`}}{{end}}" } } } })");
  add(5,
      "A=b\nCRON_TZ=Asia/Tokyo\nSHELL=/bin/bash\n*/5 1-3 * * mon root /a/b.sh \\% c%d\n@daily e\n");
  add(6,
      "#!/bin/bash -l\n#SBATCH -J \"a b\" --array=1-9:2,12%4 -c 2 --mem=4G\n#SBATCH -t 1-2:30 "
      "--signal=B:USR1@60 --gres=gpu:a:2 --export=ALL,A=1 # c\nsrun x $SLURM_ARRAY_TASK_ID\n"
      "srun -n 2 y $SLURM_NNODES\n");
  add(7,
      R"([{"name": "a", "command": "b", "schedule": "R/2026-01-01T00:00:00Z/PT24H", "cpus": "1",
          "container": {"image": "c", "network": "BRIDGE", "volumes": [{"hostPath": "/d",
          "containerPath": "/e", "mode": "RO"}]}, "constraints": [["f", "EQUALS", "g"]]},
         {"name": "h", "parents": ["a"], "command": "i", "shell": false, "arguments": ["j"],
          "fetch": [{"uri": "http://k/l"}], "environmentVariables": [{"name": "M", "value": 1}]}])");
  add(9, R"({"family": "a", "cpu": "1 vCPU", "volumes": [{"name": "v"}], "containerDefinitions": [
      {"name": "b", "image": "c", "memory": 8, "portMappings": [{"containerPort": 1, "hostPort": 2}],
       "mountPoints": [{"sourceVolume": "v", "containerPath": "/v"}]}]})");
  add(10, R"({"role": "r", "service": true, "instances": 4, "constraints": {"host": "limit:1"},
      "announce": {"portmap": {"health": "http"}}, "container": {"docker": {"image": "i"}},
      "update_config": {"update_strategy": {"batch_sizes": [1, 2]}},
      "task": {"resources": {"ram": 1}, "constraints": [{"order": ["a", "b"]}], "processes": [
      {"name": "a", "cmdline": "{{mesos.instance}}"}, {"name": "b", "cmdline": "{{thermos.ports[x]}}"}]}})");
  add(0,
      "services:\n  a:\n    image: b\n    x-cluster: {expose: [{host: c.test, port: 80}]}\n"
      "    labels: [cluster.expose.d.port=81, 'cluster.expose.d.auth=e:f']\n");
  return corpus;
}
