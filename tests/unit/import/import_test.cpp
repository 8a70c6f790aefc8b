#include "adapters/import/import.hpp"

#include "tests/unit/import/imported.hpp"

namespace cluster::importing {
namespace {

std::string error_of(const char* text, Format format = Format::unknown) {
  const auto imported = import_text(text, format);
  return imported ? "" : imported.error().context;
}

}  // namespace

TEST_CASE("a written job file has the commands and variables of each task", "[import]") {
  const auto file = jobfile::parse_job_file(
      "name = \"sums\"\n[[stage]]\nname = \"map\"\nattempts = 2\nenv = { A = \"1\" }\n"
      "[[stage.task]]\ncommand = [\"seq\", \"3\"]\n[[stage.task]]\nshell = \"echo $B\"\n"
      "env = { B = \"two \\\"words\\\"\" }\n[[stage]]\nname = \"reduce\"\nafter = [\"map\"]\n"
      "shell = \"true\"\n",
      "a.toml");
  REQUIRE(file);
  CHECK(file->job.stages.front().commands.size() == 2);
  const auto again = jobfile::parse_job_file(jobfile::job_toml(file->job, file->service), "b.toml");
  REQUIRE(again);
  CHECK(again->job.stages == file->job.stages);
}

TEST_CASE("groups of Marathon become job files", "[import]") {
  const Converted shop = convert(R"json({"id": "/shop", "apps": [
    {"id": "web", "cmd": "run \"$PORT0\"", "dependencies": ["db"],
     "tty": true, "labels": {"TEAM": "a"},
     "secrets": {"pw": {"source": "/shop/db"}}, "env": {"PASSWORD": {"secret": "pw"}}},
    {"id": "/shop/db", "args": ["db"], "instances": 0}]})json");
  const jobfile::JobFile& web = shop.file("shop_web");
  CHECK(web.job.stages.front().command.shell == "run \"$PORT0\"");
  CHECK(web.job.stages.front().command.environment.at("MARATHON_APP_LABEL_TEAM") == "a");
  CHECK(web.service.depends_on == Lines{"shop_db"});
  // Nobody shall start an app that is suspended.
  CHECK(shop.stage("shop_db").settings.placement.front().attribute == "suspended");
  CHECK(shop.losses() ==
        Lines{"3: apps[0].tty", "3: apps[0].labels", "4: apps[0].secrets", "5: apps[1].instances"});
}

TEST_CASE("an app of Marathon may depend on a group", "[import]") {
  const Converted shop = convert(R"json({"id": "/shop",
    "apps": [{"id": "web", "cmd": "run", "dependencies": ["data"]}],
    "groups": [{"id": "data", "apps": [{"id": "db", "cmd": "run"}, {"id": "cache", "cmd": "run"}]}]
  })json");
  CHECK(shop.file("shop_web").service.depends_on == Lines{"shop_data_cache", "shop_data_db"});
}

TEST_CASE("lines of a crontab become schedules", "[import]") {
  const Converted tab = convert(
      "# nightly\nMAILTO=ops\nPATH = \"/usr/bin:/bin\"\nCRON_TZ=Europe/Berlin\n\n"
      "0 2 * * *  /srv/backup.sh --date=$(date +\\%F)\n@daily cd /srv && make report\n"
      "@reboot /srv/start\n");
  REQUIRE(tab.files.size() == 2);
  CHECK(tab.file("backup").schedule == ScheduleSettings{.times = "0 2 * * *",
                                                        .time_zone = "Europe/Berlin",
                                                        .overlap = RunOverlap::allow});
  CHECK(tab.stage("backup").command.shell == "/srv/backup.sh --date=$(date +%F)");
  CHECK(tab.stage("backup").command.environment.at("PATH") == "/usr/bin:/bin");
  CHECK(tab.stage("make").command.shell == "cd /srv && make report");
  CHECK(tab.losses() == Lines{"8: crontab[5]"});

  const Converted system = convert("*/5 * * * * root /srv/check\n");
  CHECK(system.stage("check").settings.user == "root");
  const auto in_zone = [](const std::string& zone, const std::string& first_line) {
    const std::string text = first_line + "\n0 2 * * * /srv/check\n";
    return convert(ImportRequest{.files = {{.name = "", .bytes = text}}, .time_zone = zone});
  };
  CHECK(in_zone("Asia/Tokyo", "").file("check").schedule.time_zone == "Asia/Tokyo");
  CHECK(in_zone("Asia/Tokyo", "CRON_TZ=UTC").file("check").schedule.time_zone == "UTC");
  CHECK(std::ranges::any_of(in_zone("localtime", "").imported.remarks, &Remark::is_fatal));
  CHECK(error_of("0 2 * * *\n", Format::crontab).starts_with("1:1: this is no line of a crontab"));
  CHECK(import_text("{\"crontab\": [1]}")->jobs.empty());
}

TEST_CASE("a loss that would change results or lose data is an error", "[import]") {
  const auto is_refused = [](const std::string& text) {
    return std::ranges::any_of(convert(text).imported.remarks, &Remark::is_fatal);
  };
  const auto pod = [](const std::string& fields) {
    return "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec:\n  volumes: [{name: v, emptyDir: "
           "{}}]\n"
           "  containers: [{name: a, image: a, " +
           fields + "}]\n";
  };
  const auto task = [](const std::string& config, const std::string& more = "") {
    return "job \"a\" {\ngroup \"a\" {\ntask \"a\" {\ndriver = \"docker\"\nconfig {\nimage = "
           "\"a\"\n" +
           config + "\n}\n" + more + "\n}\n}\n}\n";
  };
  const auto script = [](const std::string& option) {
    return "#!/bin/sh\n#SBATCH " + option + "\nrun\n";
  };
  CHECK_FALSE(is_refused(pod("volumeMounts: [{name: v, mountPath: /v}]")));
  CHECK(is_refused(pod("volumeMounts: [{name: v, mountPath: /v, subPathExpr: $(POD)}]")));
  CHECK(is_refused(pod("lifecycle: {postStart: {exec: {command: [setup]}}}")));
  CHECK_FALSE(is_refused(task("")));
  CHECK(is_refused(task("volume_driver = \"pxd\"")));
  CHECK(is_refused(
      task("", "artifact {\nsource = \"https://a/b\"\noptions { checksum = \"md5:00\" }\n}")));
  CHECK_FALSE(is_refused(script("--array=1-3")));
  for (const char* option :
       {"--array=3-x", "--input=data", "--dependency=singleton", "--test-only"})
    CHECK(is_refused(script(option)));
  CHECK(is_refused("0 2 * * * /srv/backup --date=$(date +%F)\n"));

  CHECK(convert(script("--no-requeue")).only().settings.at_most_once);
  CHECK(convert(script("--gpus=a100:2,v100:1")).only().resources.scalar("gpus") ==
        Scalar::whole(3));
  const Converted probes =
      convert(pod("startupProbe: {exec: {command: [a]}, periodSeconds: 2, failureThreshold: 30}, "
                  "readinessProbe: {exec: {command: [b]}}"));
  CHECK(probes.only().settings.checks.size() == 1);
  CHECK(probes.says("startupProbe is not run"));
}

TEST_CASE("a loss in files of Marathon, Chronos, Aurora or ECS is an error if it does harm",
          "[import]") {
  const auto app = [](const std::string& fields) {
    return R"({"id": "a", "cmd": "x", )" + fields + "}";
  };
  const auto volume = [&](const std::string& fields) {
    return app(R"("container": {"volumes": [{"containerPath": "/v", )" + fields + "}]}");
  };
  const auto docker = [&](const std::string& fields) {
    return app(R"("container": {"docker": {"image": "i", )" + fields + "}}");
  };
  const auto chronos = [](const std::string& fields) {
    return R"({"name": "a", "command": "x", )" + fields + "}";
  };
  const auto aurora = [](const std::string& line, const std::string& fields) {
    return R"({"name": "a", "role": "r", "task": {"resources": {"ram": 1}, "processes": [{"name": "p", "cmdline": ")" +
           line + "\"}]}, " + fields + "}";
  };
  const auto ecs = [](const std::string& fields) {
    return R"({"family": "a", "containerDefinitions": [{"name": "b", "image": "i", "memory": 8}], )" +
           fields + "}";
  };
  const auto is_refused = [](const std::string& text) {
    return std::ranges::any_of(convert(text).imported.remarks, &Remark::is_fatal);
  };

  for (
      const std::string& text :
      {volume(R"("external": {"name": "ebs"})"),
       volume(R"("hostPath": "/srv", "mode": "ro")"),
       docker(R"("parameters": [{"key": "volume", "value": "data:/v"}])"),
       docker(R"("network": "USER")"),
       docker(R"("network": "overlay")"),
       app(R"("container": {"linuxInfo": {"seccomp": {"profileName": "strict"}}})"),
       app(R"("constraints": [["rack", "NEAR", "a"]])"),
       app(R"("constraints": [["rack", "MAX_PER", "many"]])"),
       app(R"("env": {"KEY": {"secret": "missing"}})"),
       app(R"("executor": "/bin/own")"),
       std::string(R"({"id": "a", "volumes": [{"name": "v", "persistent": {"size": 1}}],
               "containers": [{"name": "b", "image": {"id": "i"}, "resources": {"mem": 8}}]})"),
       chronos(R"("schedule": "R//PT1H")"),
       chronos(R"("schedule": "R/2026-01-01T02:00:00Z/daily")"),
       chronos(R"("async": true)"),
       chronos(R"("parents": ["a"])"),
       "[" + chronos(R"("retries": 1)") + "," + chronos(R"("retries": 2)") + "]",
       aurora("rm -r /srv/{{name}}", R"("instances": 1)"),
       aurora("x", R"("executor_config": {"name": "own"})"),
       aurora(
           "x",
           R"("container": {"image": "i", "parameters": [{"name": "network", "value": "none"}]})"),
       ecs(R"("volumes": [{"name": "v", "dockerVolumeConfiguration": {"driverOpts": {"type": "nfs"}}}])"),
       ecs(R"("networkmode": "none")"),
       ecs(R"("proxyConfiguration": {"type": "APPMESH"})")}) {
    INFO(text);
    CHECK(is_refused(text));
  }
  for (const std::string& text :
       {app(R"("tty": true, "unheardOf": 1)"),
        docker(R"("parameters": [{"key": "log-driver", "value": "gelf"}])"),
        chronos(R"("async": false, "executor": "", "softError": true)"),
        aurora("x", R"("executor_config": {"name": "AuroraExecutor"})"),
        ecs(R"("taskRoleArn": "r", "unheardOf": 1)")}) {
    INFO(text);
    CHECK_FALSE(is_refused(text));
  }

  CHECK(convert(docker(R"("network": "bridge")")).only().settings.network.mode ==
        NetworkMode::bridge);
  CHECK(convert(R"({"name": "a", "command": "", "shell": false, "arguments": ["--dry-run"],
      "container": {"image": "i"}})")
            .only()
            .command.argv == Lines{"--dry-run"});
  CHECK(convert(aurora("x", R"("container": {"image": "i",
      "parameters": [{"name": "volume", "value": "/a:/b:ro,z"}]})"))
            .only()
            .settings.volumes.at(0)
            .read_only);
}

TEST_CASE("volumes that Nomad or ECS would not create must exist", "[import]") {
  const Converted nomad = convert(R"(job "a" {
    group "a" {
      volume "v" {
        source = "data"
        read_only = true
      }
      task "a" {
        driver = "docker"
        config { image = "i" }
        volume_mount {
          volume = "v"
          destination = "/v"
        }
      }
    }
  })");
  const auto& mounts = nomad.only().settings.volumes;
  const auto mount = std::ranges::find(mounts, "data", &VolumeMount::source);
  REQUIRE(mount != mounts.end());
  CHECK(mount->must_exist);
  CHECK(mount->read_only);
  CHECK(nomad.says("cluster run --volume data:v true"));

  const auto must_exist_in_ecs = [](const std::string& more) {
    return convert(R"({"family": "a", "containerDefinitions": [{"name": "b", "image": "i",
        "memory": 8, "mountPoints": [{"sourceVolume": "v", "containerPath": "/v"}]}],
        "volumes": [{"name": "v", "dockerVolumeConfiguration": {"scope": "shared")" +
                   more + "}}]}")
        .only()
        .settings.volumes.at(0)
        .must_exist;
  };
  CHECK(must_exist_in_ecs(""));
  CHECK_FALSE(must_exist_in_ecs(R"(, "autoprovision": true)"));
}

TEST_CASE("the apps of a group of Marathon wait for the group's dependencies", "[import]") {
  const Converted shop = convert(R"json({"id": "/shop", "groups": [
    {"id": "data", "apps": [{"id": "db", "cmd": "run"}]},
    {"id": "front", "dependencies": ["../data"], "apps": [{"id": "web", "cmd": "run"}]}]})json");
  CHECK(shop.file("shop_front_web").service.depends_on == Lines{"shop_data_db"});
  CHECK(shop.file("shop_data_db").service.depends_on.empty());
}

TEST_CASE("each container of a pod of Marathon has its own mounts, secrets and user", "[import]") {
  const Converted pod = convert(R"json({"id": "/pod", "user": "nobody",
    "secrets": {"s": {"source": "key"}}, "volumes": [{"name": "v", "host": "/srv"}], "containers": [
      {"name": "a", "image": {"id": "a"}, "user": "root", "environment": {"KEY": {"secret": "s"}},
       "volumeMounts": [{"name": "v", "mountPath": "/v"}]},
      {"name": "b", "image": {"id": "b"}, "resources": {"mem": 8},
       "volumeMounts": [{"name": "v", "mountPath": "in", "readOnly": true}]}]})json");
  const TaskSettings& settings = pod.only().settings;
  CHECK(settings.volumes ==
        std::vector<VolumeMount>{
            {.source = "/srv", .target = "/v", .containers = {"."}},
            {.source = "/srv", .target = "/sandbox/in", .read_only = true, .containers = {"b"}}});
  CHECK(settings.secrets.at(0).containers == Lines{"."});
  CHECK(settings.containers.at(0).user == "nobody");
}

TEST_CASE("files that cannot be imported say why", "[import]") {
  CHECK(error_of("{\"id\": ").starts_with("1:"));
  CHECK(error_of("a: [1\n").find(": ") != std::string::npos);
  CHECK(error_of("```\nkind: Pod\n```").find("Markdown") != std::string::npos);
  CHECK(error_of("hello: world").find("no file of Docker Compose") != std::string::npos);
  CHECK(error_of("kind: Pod\nmetadata:\n\tname: p\n").find("tab") != std::string::npos);
  CHECK(error_of("kind: Pod\nmetadata:\n\xc2\xa0 name: p\n b: c\n").find("no-break") !=
        std::string::npos);
  CHECK(error_of("kind: Pod\nmetadata: {name:\xc2\xa0p}\n").find("no-break") != std::string::npos);
  CHECK(error_of("kind: Pod\nspec: {image: {{ .Values.image }}}\n").find("helm template") !=
        std::string::npos);
  CHECK(error_of("kind: Deployment\n{{- if .Values.a }}\nspec: 1\n{{- end }}\n").find("template") !=
        std::string::npos);
  CHECK(error_of("job [[ .name ]] {\n}\n", Format::nomad).find("Levant") != std::string::npos);
}

TEST_CASE("JSON may have comments", "[import]") {
  CHECK(convert("// The shop.\n{\"id\": \"/web\", /* here */ \"cmd\": \"x\"}").files.size() == 1);
}

TEST_CASE("values in YAML keep their types, and inherit what they merge", "[import]") {
  const Converted web = convert(R"yaml(x-usual: &usual
  restart: always
  environment: {A: "010", B: 010, C: 1.5, D: ~, E: "yes"}
  ports: [80]
services:
  web:
    <<: *usual
    image: web
    restart: unless-stopped
)yaml");
  // Docker Compose reads an unquoted 010 as an octal number.
  const std::map<std::string, std::string> expected{
      {"A", "010"}, {"B", "8"}, {"C", "1.5"}, {"E", "yes"}};
  CHECK(web.only().command.environment == expected);
  CHECK(web.only().settings.network.ports.front().port == 80);
  CHECK(web.says("environment.D has no value"));
}

TEST_CASE("a short file cannot stand for a huge one", "[import]") {
  std::string text = "a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n";
  for (int i = 1; i < 10; ++i) {
    const std::string before = "*a" + std::to_string(i - 1);
    text += "a" + std::to_string(i) + ": &a" + std::to_string(i) + " [" + before;
    for (int copy = 1; copy < 10; ++copy) text += ", " + before;
    text += "]\n";
  }
  CHECK(error_of(text.c_str()).find("repeat too many values") != std::string::npos);
}

TEST_CASE("files with errors do not keep others from being imported", "[import]") {
  const Converted result = convert(
      ImportRequest{.files = {{.name = "a.yaml", .bytes = "a: [1\n"},
                              {.name = "values.yaml", .bytes = "tag: 1\n", .is_found = true},
                              {.name = "b.json", .bytes = "{\"id\": \"/b\", \"cmd\": \"x\"}"}}});
  CHECK(result.files.size() == 1);
  REQUIRE(result.imported.errors.size() == 1);
  CHECK(result.imported.errors.front().file == "a.yaml");
  CHECK(result.imported.remarks.front().file == "values.yaml");
}

TEST_CASE("what the cluster would refuse is left out and named", "[import]") {
  const Converted web = convert(R"json({"id": "/web", "cmd": "x", "user": "a b",
      "env": {"A=B": "1", "C": "2"},
      "fetch": [{"uri": "a.tar"}, {"uri": "http://a/b"}]})json");
  CHECK(web.only().settings.user.empty());
  CHECK(web.only().command.environment.contains("C"));
  CHECK(web.only().settings.downloads.size() == 1);
  CHECK(web.says("'A=B' has no valid name"));
  CHECK(web.says("user is \"a b\""));
  CHECK(web.says("downloads[0].url"));
}

}  // namespace cluster::importing
