#include "tests/unit/import/imported.hpp"

namespace cluster::importing {
namespace {

using namespace std::chrono_literals;

constexpr const char* nomad_file = R"hcl(# a comment
job "docs" {
  type = "service"
  group "web" {
    count = 2
    network { port "http" { to = 5678 } }
    task "server" {
      driver = "docker"
      config {
        image = "echo:1"
        ports = ["http"]
        args  = ["-text", "hello"]
      }
      env { A = <<EOF
two
lines
EOF
      }
      kill_timeout = "1m30s"
      resources { cpu = 500, memory = 256 }
    }
  }
})hcl";

constexpr const char* nomad_answer =
    R"json({"Job": {"ID": "docs", "Type": "service", "TaskGroups": [
  {"Name": "web", "Count": 2,
   "Networks": [{"Mode": "", "DynamicPorts": [{"Label": "http", "Value": 0, "To": 5678}]}],
   "Tasks": [{"Name": "server", "Driver": "docker", "KillTimeout": 90000000000, "Leader": false,
     "Config": {"image": "echo:1", "ports": ["http"], "args": ["-text", "hello"]},
     "Env": {"MyName": "a"}, "Resources": {"CPU": 500, "MemoryMB": 256}}]}]}})json";

// A job with one task.
std::string job(const std::string& group, const std::string& task, const std::string& config,
                const std::string& driver = "docker") {
  return "job web {\n  group \"g\" {\n    " + group + "\n    task \"t\" {\n      driver = \"" +
         driver + "\"\n      " + task + "\n      config {\n        " + config +
         "\n      }\n    }\n  }\n}\n";
}

}  // namespace

TEST_CASE("a job of Nomad is the same in its file and in its API", "[import]") {
  const Converted file = convert(nomad_file);
  StageSpec of_file = file.only();
  CHECK(of_file.command.environment.at("A") == "two\nlines\n");
  CHECK(file.losses() == Lines{"20: job[0].group[0].task[0].resources[0].cpu"});

  const Converted answer = convert(nomad_answer);
  const StageSpec& stage = answer.only();
  CHECK(stage.instances == 2);
  CHECK(stage.command.argv == Lines{"-text", "hello"});
  CHECK(stage.command.environment.at("MyName") == "a");
  CHECK(stage.kill_grace == 90s);
  CHECK(stage.resources.to_string() == "cpus:0.5;mem:256");
  CHECK(stage.settings.network.mode == NetworkMode::cluster);
  CHECK(stage.settings.network.publish == std::vector<PublishedPort>{{.target = 5678}});
  CHECK(stage.settings.network.ports == std::vector<PortMapping>{{.name = "http", .port = 5678}});
  of_file.command.environment = stage.command.environment;
  CHECK(of_file == stage);
  CHECK(answer.losses() == Lines{"6: job.group[0].task[0].resources.cpu"});
}

TEST_CASE("groups of a batch of Nomad are its stages", "[import]") {
  const Converted sum = convert(
      "job \"sum\" {\n type = \"batch\"\n group \"a\" {\n task \"t\" {\n driver = \"exec\"\n"
      " config {\n command = \"/bin/a\"\n }\n }\n }\n group \"b\" {\n task \"t\" {\n"
      " driver = \"exec\"\n config {\n command = \"/bin/b\"\n args = [\"${NOMAD_TASK_DIR}\"]\n }\n"
      " }\n }\n}\n");
  const jobfile::JobFile& file = sum.file("sum");
  CHECK(file.job.kind == JobKind::batch);
  REQUIRE(file.job.stages.size() == 2);
  CHECK(file.job.stages[1].name == "b");
  CHECK(file.job.stages[1].command.argv == Lines{"/bin/b", "$(NOMAD_TASK_DIR)"});
}

TEST_CASE("a batch of Nomad is tried again as its restarts and reschedules say", "[import]") {
  const auto batch = [](const std::string& fields) {
    return convert("job \"sum\" {\n type = \"batch\"\n group \"a\" {\n count = 2\n" + fields +
                   "\n task \"t\" {\n driver = \"exec\"\n config {\n command = \"/bin/a\"\n"
                   " }\n }\n }\n}\n");
  };
  const Converted usual = batch("");
  CHECK(usual.only().attempts_max == 8);
  CHECK(usual.only().settings.retry_delay == 15s);
  CHECK(usual.only().settings.retry_delay_max == 15s);
  CHECK(usual.only().settings.keep_going);
  const Converted own = batch(
      "restart {\n attempts = 0\n }\n reschedule {\n attempts = 4\n delay = \"10s\"\n"
      " delay_function = \"exponential\"\n max_delay = \"5m\"\n }");
  CHECK(own.only().attempts_max == 5);
  CHECK(own.only().settings.retry_delay == 10s);
  CHECK(own.only().settings.retry_delay_max == 5min);
  CHECK_FALSE(own.says("reschedule"));
}

TEST_CASE("a parameterized job of Nomad has parameters", "[import]") {
  const Converted job = convert(
      "job \"send\" {\n type = \"batch\"\n meta {\n lang = \"en\"\n }\n parameterized {\n"
      " meta_required = [\"to\"]\n meta_optional = [\"lang\", \"cc\"]\n }\n group \"a\" {\n"
      " task \"t\" {\n driver = \"exec\"\n config {\n command = \"/bin/send\"\n"
      " args = [\"${NOMAD_META_to}\"]\n }\n }\n }\n}\n");
  CHECK(job.only().command.environment.at("NOMAD_META_to") == "{{to}}");
  CHECK(job.only().command.argv == Lines{"/bin/send", "{{to}}"});
  REQUIRE(job.imported.jobs.size() == 1);
  CHECK(parameters_toml(job.imported.jobs.front()) ==
        "\n[parameters]\ncc = \"\"\nlang = \"en\"\nto = {}\n");
  CHECK(job.says("write cluster submit FILE -p NAME=VALUE"));
}

TEST_CASE("a periodic job of Nomad has a schedule", "[import]") {
  const auto periodic = [](const std::string& fields) {
    return convert("job \"sum\" {\n type = \"batch\"\n periodic {\n" + fields +
                   "\n }\n group \"a\" {\n task \"t\" {\n driver = \"exec\"\n"
                   " config {\n command = \"/bin/a\"\n }\n }\n }\n}\n");
  };
  const Converted sum =
      periodic("crons = [\"0 2 * * *\", \"@weekly\"]\n time_zone = \"Asia/Tokyo\"");
  CHECK(sum.file("sum").schedule == ScheduleSettings{.times = "0 2 * * *",
                                                     .time_zone = "Asia/Tokyo",
                                                     .overlap = RunOverlap::allow});
  CHECK(sum.says("has several times"));

  const Converted off = periodic("cron = \"0 2 * * *\"\n enabled = false");
  CHECK(off.file("sum").schedule == ScheduleSettings());
  CHECK(off.only().settings.placement.front().attribute == "suspended");
  CHECK(off.says("the schedule \"0 2 * * *\" was left out"));
}

TEST_CASE("variables, locals and functions of HCL are evaluated", "[import]") {
  const std::string text = R"hcl(
variable "tag" { default = "1.25" }
variable "zones" { default = ["a", "b"] }
variable "count" {
  type = number
}
locals {
  image = "nginx:${var.tag}"
  names = [for zone in var.zones : upper(zone) if zone != "c"]
}
job "web" {
  meta { owner = format("%s-%03d", "team", 7) }
  group "g" {
    count = var.count > 2 ? var.count - 1 : 1
    dynamic "network" {
      for_each = [8080]
      content {
        port "http" { to = network.value }
      }
    }
    task "t" {
      driver = "docker"
      config {
        image = local.image
        ports = ["http"]
        args  = concat(["-z", join(",", local.names)], ["$${HOME}", "${length(var.zones)}"])
      }
      env {
        TAG  = lookup({ a = "1" }, "b", try(var.zones[5], "none"))
        JSON = jsonencode({ list = [1, true], last = element(var.zones, 3) })
      }
    }
  }
})hcl";
  const Converted web =
      convert(ImportRequest{.files = {{.name = "web.nomad", .bytes = text}},
                            .variables = {{"count", "4"}},
                            .variable_files = {{.name = "a.vars", .bytes = "tag = \"1.26\"\n"}}});
  CHECK(web.imported.errors.empty());
  const StageSpec& stage = web.only();
  CHECK(stage.settings.image == "nginx:1.26");
  CHECK(stage.instances == 3);
  CHECK(stage.settings.network.ports.front().port == 8080);
  CHECK(stage.command.argv == Lines{"-z", "A,B", "${HOME}", "2"});
  CHECK(stage.command.environment.at("TAG") == "none");
  CHECK(stage.command.environment.at("JSON") == "{\"last\":\"b\",\"list\":[1,true]}");
  CHECK(stage.command.environment.at("NOMAD_META_owner") == "team-007");
  CHECK(stage.command.environment.at("NOMAD_TASK_NAME") == "t");
}

TEST_CASE("a value of HCL is that of Nomad, or an error", "[import]") {
  const auto value = [](const std::string& expression, const std::string& declaration = "",
                        const std::string& given = "") {
    const std::string text = "variable \"v\" {\n" + declaration + "\n}\n" +
                             job("", "env {\nA = " + expression + "\n}", "image = \"a\"");
    const Converted web = convert(ImportRequest{.files = {{.name = "a.nomad", .bytes = text}},
                                                .environment = {{"NOMAD_VAR_v", given}}});
    REQUIRE(web.imported.errors.empty());
    if (std::ranges::any_of(web.imported.remarks, &Remark::is_fatal)) return std::string("error");
    return web.only().command.environment.at("A");
  };
  for (const char* declaration : {"type = string", "default = \"1\"", ""}) {
    for (const char* text : {"3.10", "007", "1e3", "[a]"})
      CHECK(value("var.v", declaration, text) == text);
  }
  CHECK(value("var.v == 7", "default = 1", "007") == "true");
  CHECK(value("var.v", "type = number", "many") == "error");
  CHECK(value("var.v", "type = bool", "yes") == "error");
  CHECK(value("jsonencode(var.v)", "type = list(string)", "[1, true]") == R"(["1","true"])");
  CHECK(value("var.v.a", "type = object({ a = number })", R"({ a = "2" })") == "2");
  CHECK(value("var.v", "validation {\ncondition = var.v != \"a\"\n}", "a") == "error");
  const std::string keys = R"(join(",", [for key, item in var.v : key]))";
  CHECK(value(keys, "type = set(string)", R"(["b", "a", "b"])") == "a,b");
  CHECK(value(keys, "type = list(string)", R"(["a", "b"])") == "0,1");
  CHECK(value(R"(parseint("ff", 16))") == "255");
  CHECK(value(R"(parseint("101", 2))") == "5");
  CHECK(value(R"(join(",", sort([9, 10])))") == "10,9");
  CHECK(value(R"(title("a-b c"))") == "A-B C");
  CHECK(value(R"(try(tonumber("abc"), 4))") == "4");
  CHECK(value(R"("a ${~ 1.0 ~} b")") == "a1b");
  for (const char* wrong :
       {R"(tonumber("abc"))", R"(parseint("12", 2))", R"(max("a", 1))", R"(format("%d", "x"))",
        R"(lookup({}, "a"))", R"(base64decode("?"))", R"(upper(["a"]))", R"("yes" ? 1 : 2)",
        R"(try(regex("a", "a"), "b"))", R"("%{ if true }a%{ endif }")", "var.other"}) {
    INFO(wrong);
    CHECK(value(wrong) == "error");
  }
}

TEST_CASE("the key of a set's item is its value", "[import]") {
  const Converted web = convert(job(R"(network {
    dynamic "port" {
      for_each = toset(["http", "admin"])
      labels = [port.key]
      content { to = 80 + length(port.value) }
    }
  })",
                                    "", "image = \"a\"\nports = [\"http\", \"admin\"]"));

  const std::vector<PortMapping>& ports = web.only().settings.network.ports;
  REQUIRE(ports.size() == 2);
  CHECK(std::set{ports[0].name, ports[1].name} == std::set<std::string>{"admin", "http"});
}

TEST_CASE("what cannot be evaluated is named and left out", "[import]") {
  const Converted web = convert("variable \"size\" {}\n" +
                                job("count = var.size", "env { A = uuidv4() }", "image = \"a\""));
  CHECK(web.only().instances == 1);
  CHECK(web.says("group[0].count needs a value of the variable size: --var size=VALUE"));
  CHECK(web.says("has the function uuidv4"));
  CHECK(web.says("--var size=VALUE"));
}

TEST_CASE("a task of Nomad finds its ports and folders", "[import]") {
  const Converted shell = convert(
      job("network {\n port \"http\" {}\n }", "",
          "command = \"/bin/sh\"\n args = [\"-c\", \"exec web --port $NOMAD_PORT_http --dir "
          "$NOMAD_TASK_DIR ${HOME:-x}\", \"${NOMAD_PORT_http}\"]",
          "exec"));
  CHECK(shell.only().command.argv ==
        Lines{"/bin/sh", "-c", "exec web --port $(PORT_HTTP) --dir $(NOMAD_TASK_DIR) ${HOME:-x}",
              "$(PORT_HTTP)"});
  CHECK(shell.only().command.environment.at("NOMAD_JOB_NAME") == "web");

  const Converted fixed =
      convert(job("network {\n port \"http\" { static = 80 }\n }", "",
                  "command = \"web\"\n args = [\"${NOMAD_PORT_http}\"]", "exec"));
  CHECK(fixed.only().resources.to_string() == "cpus:0.1;mem:300;ports:[80-80]");
  CHECK(fixed.only().command.argv == Lines{"web", "80"});
}

TEST_CASE("no field of Nomad is dropped silently", "[import]") {
  const Converted web = convert(R"hcl(job "web" {
  datacenters = ["paris"]
  update { max_parallel = 1 }
  group "g" {
    count = 10
    ephemeral_disk {
      sticky = true
    }
    task "side" {
      driver = "docker"
      config { image = "side" }
    }
    task "t" {
      driver = "docker"
      kill_signal = "SIGQUIT"
      leader = true
      config { image = "nginx" }
      template {
        data = "plain text 1"
        destination = "local/1"
      }
      template {
        data = "A={{ env \"NOMAD_TASK_NAME\" }}\nB={{ key \"x\" }}"
        destination = "secrets/2"
        env = true
      }
    }
  }
})hcl");
  const StageSpec& stage = web.only();
  CHECK(stage.settings.placement.front().attribute == "datacenter");
  CHECK(web.file("web").service.deployment.healthy_min == 90);
  CHECK(web.file("web").service.deployment.extra_max == 0);
  CHECK(stage.settings.image == "nginx");
  CHECK(stage.settings.stop_signal == "SIGQUIT");
  CHECK(stage.settings.secrets.front().name == "web/t/1");
  CHECK(stage.command.environment.at("A") == "t");
  CHECK(web.says("ephemeral_disk[0].sticky is not supported"));
  // Each remark has the line of its field.
  const Lines losses = web.losses();
  CHECK(std::ranges::count(losses, "23: job[0].group[0].task[1].template[1].data") == 1);
  CHECK(web.imported.jobs.front().values.at("web/t/1") == "plain text 1");
  CHECK(web.says("template[1].data has the line B="));
}

TEST_CASE("programs of Nomad's drivers are found", "[import]") {
  const Converted archive =
      convert(job("", "artifact { source = \"https://example.org/web-server.tgz\" }",
                  "command = \"web-server\"", "exec"));
  CHECK(archive.only().command.argv == Lines{"local/web-server"});
  const Converted java = convert(job("", "",
                                     "jar_path = \"local/a.jar\"\n jvm_options = [\"-Xmx64m\"]\n "
                                     "args = [\"--x\"]",
                                     "java"));
  CHECK(java.only().command.argv == Lines{"java", "-Xmx64m", "-jar", "local/a.jar", "--x"});
  const Converted off = convert(job("count = 0", "", "image = \"a\"\n entrypoint = [\"b\"]"));
  CHECK(off.only().settings.placement.front().attribute == "suspended");
  CHECK_FALSE(off.only().settings.image_entrypoint);
  CHECK(off.says("group[0].count"));
}

TEST_CASE("all paths below /local move into the sandbox, and those of the machine are named",
          "[import]") {
  const Converted java =
      convert(job("", "env { A = \"/local\", B = \"/usr/local/b:/localhost\" }",
                  "class_path = \"/local/a.jar:/local/b.jar\"\n class = \"Main\"", "java"));
  CHECK(java.only().command.argv.at(2) ==
        "$(CLUSTER_SANDBOX)/local/a.jar:$(CLUSTER_SANDBOX)/local/b.jar");
  CHECK(java.only().command.environment.at("A") == "$(CLUSTER_SANDBOX)/local");
  CHECK(java.only().command.environment.at("B") == "/usr/local/b:/localhost");
  CHECK(java.imported.jobs.front().job.host_network_stages == Lines{"main"});

  const Converted docker = convert(job("", "", "image = \"a\"\n volumes = [\"/srv/a:/data\"]"));
  CHECK(docker.says("--host-path /srv/a"));
  CHECK(docker.only().settings.volumes.front().map_ids);
  CHECK(docker.only().settings.network.mode == NetworkMode::cluster);
}

TEST_CASE("a task of Nomad without an image cannot mount a volume at an absolute path",
          "[import]") {
  const Converted exec = convert(job(R"(volume "v" { source = "v" })",
                                     R"(volume_mount { volume = "v", destination = "/data" })",
                                     R"(command = "/bin/db")", "exec"));

  CHECK(exec.says("needs an image"));
}

TEST_CASE("a template of Nomad that lists instances becomes a template", "[import]") {
  const std::string api = R"hcl(job "backend" {
  group "g" {
    network { port "http" { static = 8080 } }
    service { name = "api", port = "http" }
    task "t" { driver = "docker", config { image = "api" } }
  }
})hcl";
  const auto with_template = [&](const std::string& text) {
    const std::string web = job(
        "",
        "template {\n destination = \"local/lb.conf\"\n change_mode = \"signal\"\n data = <<EOF\n" +
            text + "\nEOF\n }",
        "image = \"a\"\n volumes = [\"local:/etc/lb\"]");
    return convert(
        ImportRequest{.files = {{.name = "a", .bytes = web}, {.name = "b", .bytes = api}}});
  };
  const Converted both = with_template(
      "{{ range nomadService \"api\" -}}\n {{ .Address }}:{{ .Port }};{{ else }}none{{ end }}");
  CHECK(both.stage("web").settings.templates ==
        std::vector<ConfigTemplate>{
            {.path = "/etc/lb/lb.conf",
             .text = "{{#services.backend}}{{address}}:{{ports.http}};{{/services.backend}}"
                     "{{^services.backend}}none{{/services.backend}}\n",
             .on_change = "signal HUP"}});
  CHECK(both.stage("backend").settings.network.aliases.at(1).name == "api.service.consul");
  CHECK(both.stage("backend").settings.network.publish.at(0).port == 8080);
  CHECK(both.losses().empty());
  CHECK(with_template("{{ key \"x\" }}").imported.remarks.front().is_fatal);
}

}  // namespace cluster::importing
