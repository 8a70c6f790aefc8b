// Tests the settings of tasks: their JSON, their rules, and what they need from an agent.
#include "cluster/task_settings.hpp"

#include <algorithm>

#include "base/task/task_needs.hpp"
#include "base/task/task_ports.hpp"
#include "base/task/task_settings_json.hpp"
#include "tests/catch.hpp"
#include "tests/random_settings.hpp"

using namespace cluster;
using Catch::Contains;
using Catch::StartsWith;

namespace {

TaskSettings parsed_settings(std::string_view json) {
  auto settings = parse_task_settings(json);
  if (!settings) FAIL(settings.error().context);
  return *std::move(settings);
}

std::string refusal_of_settings(std::string_view json) {
  auto settings = parse_task_settings(json);
  REQUIRE_FALSE(settings);
  CHECK(settings.error().code == Errc::invalid_argument);
  return settings.error().context;
}

std::string problem_in_settings(std::string_view json) { return problem_of(parsed_settings(json)); }

}  // namespace

TEST_CASE("settings that were written as JSON are read again", "[settings]") {
  Random random(1);
  for (int i = 0; i < 500; ++i) {
    const TaskSettings settings = test::random_settings(random);
    const std::string json = to_json(settings);
    INFO(json);
    REQUIRE(parsed_settings(json) == settings);
    auto foreign = read_foreign_settings(json);
    REQUIRE(foreign);
    REQUIRE(*foreign == settings);
  }
}

TEST_CASE("JSON of settings has sorted keys and no defaults", "[settings]") {
  CHECK(to_json(TaskSettings{}) == "{}");
  TaskSettings settings{.image = "alpine:3", .user = "1000"};
  settings.checks.push_back(
      {.kind = CheckKind::http, .port = 80, .interval = std::chrono::seconds(90)});
  settings.isolate = std::vector{LinuxNamespace::pid};
  CHECK(to_json(settings) ==
        R"({"checks":[{"interval":"90s","kind":"http","port":80}],"image":"alpine:3",)"
        R"("isolate":["pid"],"user":"1000"})");
}

TEST_CASE("a wrong setting is refused with its place and what would be right", "[settings]") {
  CHECK(refusal_of_settings(R"({"checks":[{"interval":5}]})") ==
        "checks[0].interval: write a duration such as \"10s\", \"5 min\" or \"1h30m\" (units: ms, "
        "s, min, h, d), not 5");
  CHECK(refusal_of_settings(R"({"imgae":"x"})") ==
        "imgae: there is no such setting; did you mean image?");
  CHECK(refusal_of_settings(R"({"network":{"prots":[]}})") ==
        "network.prots: there is no such setting; did you mean ports?");
  CHECK(refusal_of_settings(R"({"restart":{"restarts":3}})") ==
        "restart.restarts: there is no such setting; write one of delay, delay_max, final_codes, "
        "on_success, "
        "restarts_max, run_min");
  CHECK(refusal_of_settings(R"({"network":{"mode":"brigde"}})") ==
        R"(network.mode: write "host", "none", "bridge", "cni" or "cluster", not "brigde")");
  CHECK(refusal_of_settings(R"({"read_only":"yes"})") ==
        "read_only: write true or false, not \"yes\"");
  CHECK(refusal_of_settings(R"({"volumes":["/data"]})") ==
        R"(volumes[0]: write "SOURCE:TARGET", "NAME:TARGET:SIZE" or a table, not "/data")");
  CHECK(refusal_of_settings(R"({"network":{"ports":[70000]}})") ==
        "network.ports[0]: write a port, \"NAME=PORT\" or a table, not 70000");
  CHECK(refusal_of_settings(R"({"image":true})") == "image: write text in quotes, not true");
  CHECK(refusal_of_settings(R"({"isolate":"pid"})") == "isolate: write a list, not \"pid\"");
  CHECK(refusal_of_settings(R"({"image":"a","image":"b"})") == "\"image\" is given twice");
  CHECK_THAT(refusal_of_settings("[]"), Contains("as an object"));
  CHECK_THAT(refusal_of_settings("{"),
             StartsWith("the settings are not JSON: parse error at line 1"));
  CHECK_THAT(refusal_of_settings("{\"image\":\"\xff\"}"), StartsWith("the settings are not JSON"));
  std::string deep = "{\"x\":";
  for (int i = 0; i < 100'000; ++i) deep += '[';
  for (int i = 0; i < 100'000; ++i) deep += ']';
  CHECK_THAT(refusal_of_settings(deep + "}"), Contains("nested too deeply"));
}

TEST_CASE("volumes, ports, downloads and limits have short forms", "[settings]") {
  const TaskSettings settings = parsed_settings(R"({
    "volumes": ["/srv/www:/www:ro", "data:/var/lib/db", "./cache:/cache"],
    "network": {"ports": [80, "web=8080", "dns=53/udp"]},
    "downloads": ["https://example.org/a.tar"],
    "limits": {"nofile": 1024},
    "user": 1000
  })");
  CHECK(settings.volumes ==
        std::vector<VolumeMount>{
            {.kind = VolumeKind::host, .source = "/srv/www", .target = "/www", .read_only = true},
            {.kind = VolumeKind::persistent, .source = "data", .target = "/var/lib/db"},
            {.kind = VolumeKind::sandbox, .source = "cache", .target = "/cache"}});
  CHECK(settings.network.ports ==
        std::vector<PortMapping>{{.port = 80},
                                 {.name = "web", .port = 8080},
                                 {.name = "dns", .port = 53, .protocol = "udp"}});
  CHECK(settings.downloads == std::vector<Download>{{.url = "https://example.org/a.tar"}});
  CHECK(settings.limits.at("nofile") == ProcessLimit{1024, 1024});
  CHECK(settings.user == "1000");
  CHECK(parsed_settings(R"({"read_only": "true"})").read_only);  // As a parameter of a job file.
  CHECK(problem_of(settings) == "");
}

TEST_CASE("settings of a newer version pass through this one unchanged, and need a newer agent",
          "[settings]") {
  const std::string json =
      R"({"checks":[{"kind":"tcp","probe":1}],"gpu":{"memory":"8GiB"},"image":"a"})";
  auto settings = read_foreign_settings(json);
  REQUIRE(settings);
  CHECK(settings->image == "a");
  CHECK(to_json(*settings) == json);
  CHECK(needs_of(*settings) == std::vector<std::string>{"gpu", "image", "newer checks"});
  CHECK_THAT(problem_of(*settings), StartsWith("checks[0].probe: there is no such setting"));

  std::vector<AgentFeature> features;
  for (const std::string& need : all_needs()) features.push_back({need});
  CHECK(unmet_need(needs_of(*settings), features) == "it does not know gpu");
  // An unknown setting alone is no error: agents of the newer version can run the task.
  CHECK(problem_of(*read_foreign_settings(R"({"gpu":1})")) == "");
}

TEST_CASE("each setting needs something that agents report", "[settings]") {
  CHECK(needs_of({}).empty());
  const std::vector<std::string>& known = all_needs();
  CHECK(std::ranges::is_sorted(known));
  Random random(2);
  for (int i = 0; i < 200; ++i) {
    const TaskSettings settings = test::random_settings(random);
    std::vector<std::string> needs = needs_of(settings);
    INFO(to_json(settings));
    CHECK(needs.empty() == is_default(settings));
    // Agents learn the names of their plug-ins while they run.
    std::erase_if(needs, [](const std::string& need) { return need.starts_with("volumes.csi."); });
    CHECK(std::ranges::includes(known, needs));
  }
  CHECK(needs_of(parsed_settings(
            R"({"isolate":["pid","uts"],"hostname":"a","network":{"mode":"none"}})")) ==
        std::vector<std::string>{"isolate.pid", "isolate.uts", "network.none"});
  CHECK(needs_of(parsed_settings(R"({"user":"app"})")) == std::vector<std::string>{"user"});
  CHECK(needs_of(parsed_settings(
            R"({"image":"a","user":"app","add_capabilities":["CHOWN"],"new_privileges":true})")) ==
        std::vector<std::string>{"image"});
  CHECK(needs_of(parsed_settings(R"({"checks":[{"kind":"https"}]})")) ==
        std::vector<std::string>{"checks", "checks.https"});
}

TEST_CASE("what earlier agents would refuse needs a newer agent", "[settings]") {
  CHECK(needs_of(parsed_settings(R"({"image":"a","containers":[{"name":"b","command":["x"],
                                     "image_entrypoint":false}]})")) ==
        std::vector<std::string>{"containers", "containers.image_entrypoint", "image"});
  CHECK(needs_of(parsed_settings(
            R"({"downloads":[{"url":"/x.tar","extract":true,"keep_archive":true}]})")) ==
        std::vector<std::string>{"downloads", "downloads.keep_archive"});
  CHECK(needs_of(parsed_settings(R"({"volumes":[{"kind":"persistent","source":"v","target":"/v",
                                     "shared":true}]})")) ==
        std::vector<std::string>{"volumes", "volumes.shared"});
  CHECK(needs_of(parsed_settings(R"({"volumes":["v:/v:10GiB"]})")) ==
        std::vector<std::string>{"volumes", "volumes.size_max"});
  CHECK(needs_of({.volumes = {{}, {.sub_path = "a", .keep = true}}}) ==
        std::vector<std::string>{"volumes", "volumes.keep", "volumes.sub_path"});
}

TEST_CASE("an agent without a feature says why", "[settings]") {
  const std::vector<AgentFeature> features{{"image", "skopeo is not installed"}, {"user"}};
  CHECK(unmet_need({"user"}, features) == "");
  CHECK(unmet_need({"image", "user"}, features) == "it has no image: skopeo is not installed");
  CHECK(unmet_need({"user"}, {}) == "it does not know user");
}

TEST_CASE("settings that cannot work are refused with what would be right", "[settings]") {
  CHECK_THAT(problem_in_settings(R"({"hostname":"web"})"), Contains("add \"uts\" to isolate"));
  CHECK(problem_in_settings(R"({"hostname":"web","isolate":["uts"]})") == "");
  CHECK_THAT(problem_in_settings(R"({"image":"my image"})"), Contains("such as \"alpine:3\""));
  CHECK_THAT(problem_in_settings(R"({"image_entrypoint":false})"), Contains("without an image"));
  CHECK_THAT(problem_in_settings(R"({"stop_signal":"SIGSOON"})"), Contains("\"SIGQUIT\""));
  CHECK(problem_in_settings(R"({"stop_signal":"SIGRTMIN+3"})") == "");
  CHECK_THAT(problem_in_settings(
                 R"({"containers":[{"name":"a","command":["x"],"image_entrypoint":false}]})"),
             Contains("containers[0].image_entrypoint is set without an image"));
  CHECK_THAT(problem_in_settings(R"({"downloads":[{"url":"/x.tar","keep_archive":true}]})"),
             Contains("only used with extract"));
  CHECK_THAT(problem_in_settings(R"({"user":":0"})"), Contains("\"1000:1000\""));
  CHECK(problem_in_settings(R"({"user":"www-data:33"})") == "");
  CHECK_THAT(problem_in_settings(R"({"directory":"srv"})"), Contains("absolute path"));
  CHECK_THAT(problem_in_settings(R"({"add_capabilities":["CAP_NET_ADMIN"]})"),
             Contains("without \"CAP_\""));
  CHECK_THAT(problem_in_settings(R"({"limits":{"files":3}})"), Contains("\"nofile\""));
  CHECK_THAT(problem_in_settings(R"({"limits":{"core":{"soft":3}}})"),
             Contains("above its hard limit"));
  for (const char* good : {"0", "0-3", "0-3,8", "1,2"}) {
    CHECK(problem_in_settings(R"({"cpuset":")" + std::string(good) + "\"}") == "");
  }
  for (const char* bad : {"-", "3-1", "0,", "a", "0-3-4"}) {
    CHECK_THAT(problem_in_settings(R"({"cpuset":")" + std::string(bad) + "\"}"),
               Contains("\"0-3,8\""));
  }
  CHECK_THAT(problem_in_settings(R"({"devices":["/dev/../etc"]})"), Contains("\"/dev/kvm:rw\""));
  CHECK_THAT(problem_in_settings(R"({"seccomp":"off"})"), Contains("\"none\""));
  CHECK_THAT(problem_in_settings(R"({"network":{"mode":"cni"}})"),
             Contains("name the CNI network"));
  CHECK_THAT(problem_in_settings(R"({"network":{"mode":"none","ports":[80]}})"),
             Contains("nobody can reach"));
  CHECK_THAT(problem_in_settings(R"({"network":{"ports":["a=1","a=2"]}})"),
             Contains("that of another port"));
  CHECK_THAT(problem_in_settings(R"({"volumes":["../x:/data"]})"), Contains("volumes[0].source"));
  CHECK_THAT(problem_in_settings(R"({"volumes":["a:/data","b:/data"]})"), Contains("two volumes"));
  CHECK_THAT(problem_in_settings(R"({"downloads":["example.org/x"]})"),
             Contains("downloads[0].url"));
  CHECK_THAT(problem_in_settings(R"({"downloads":[{"url":"/x","sha256":"ab"}]})"),
             Contains("64 hexadecimal"));
  CHECK_THAT(problem_in_settings(R"({"checks":[{}]})"), Contains("checks[0].command is empty"));
  CHECK_THAT(problem_in_settings(R"({"checks":[{"kind":"tcp","interval":"99ms"}]})"),
             Contains("checks[0].interval"));
  TaskSettings settings;
  settings.user = std::string("a\0b", 3);
  CHECK(problem_of(settings) == "user has a NUL byte in it; leave it out");
  TaskSettings nested;
  nested.network.ports = {{.name = "http"}, {.name = settings.user}};
  CHECK(problem_of(nested) == "network.ports[1].name has a NUL byte in it; leave it out");
  settings.user = "a\xff";
  CHECK(problem_of(settings) == "user is not valid UTF-8");
  settings.user.clear();
  settings.volumes = {{.source = "/a\xff", .target = "/b"}};
  CHECK(problem_of(settings) == "volumes[0].source is not valid UTF-8");
  settings.volumes.clear();
  settings.time_max = Duration(-1);
  CHECK_THAT(problem_of(settings), StartsWith("time_max is a time from 0"));
}

TEST_CASE("wrong containers and secrets are refused with what would be right", "[settings]") {
  const auto problem = [](const std::string& containers) {
    return problem_in_settings(R"({"containers":[)" + containers + "]}");
  };
  CHECK(problem(R"({"name":"a","command":["x"]},{"name":"b","image":"i"})") == "");
  CHECK_THAT(problem(R"({"name":"My proxy","command":["x"]})"),
             StartsWith("containers[0].name is \"My proxy\"; write 1 to 63 of a-z, 0-9 and '-'"));
  CHECK_THAT(problem(R"({"name":"a"})"), StartsWith("containers[0].command is missing"));
  CHECK_THAT(problem(R"({"name":"a","image":"i"},{"name":"a","image":"i"})"),
             Contains("containers[1].name is \"a\" like that of another container"));
  CHECK_THAT(problem(R"({"name":"a","image":"i","kind":"init","essential":true})"),
             StartsWith("containers[0].essential is only used with kind \"sidecar\""));
  CHECK_THAT(problem(R"({"name":"a","image":"i","checks":[{"kind":"tcp","interval":"0s"}]})"),
             StartsWith("containers[0].checks[0].interval must be at least"));
  CHECK_THAT(problem(R"({"name":"a","image":"i","environment":{"A=B":"c"}})"),
             Contains("its name must not have a = in it"));

  CHECK(problem_in_settings(R"({"secrets":[{"name":"a/b","variable":"X","file":"/x"}]})") == "");
  CHECK_THAT(problem_in_settings(R"({"secrets":[{"name":"a"}]})"),
             StartsWith("secrets[0] is not used; set `variable` or `file`"));
  CHECK_THAT(problem_in_settings(R"({"secrets":[{"name":"a","variable":"1X"}]})"),
             StartsWith("secrets[0].variable is \"1X\""));
  CHECK_THAT(problem_in_settings(R"({"secrets":[{"name":"a","file":"x"}]})"),
             StartsWith("secrets[0].file is \"x\"; write an absolute path"));
  CHECK_THAT(problem_in_settings(
                 R"({"secrets":[{"name":"a","variable":"X"},{"name":"b","variable":"X"}]})"),
             StartsWith("secrets[1] uses \"X\" like another secret"));
}

TEST_CASE("wrong placement rules are refused with what would be right", "[settings]") {
  const auto problem = [](const std::string& rule) {
    return problem_in_settings(R"({"placement":[{)" + rule + "}]}");
  };
  for (const char* good :
       {R"("rule":"unique")", R"("attribute":"rack","rule":"spread","weight":3)",
        R"("attribute":"rack","value":"a7")", R"("rule":"like","value":"web-\\d{1,3}")",
        R"("rule":"at_most","value":2)", R"("rule":"near","value":"db")"}) {
    CHECK(problem(good) == "");
  }
  CHECK(problem(R"("rule":"unique","value":"x")") ==
        R"(placement[0].value is set, but the rule "unique" needs none; leave it out)");
  CHECK_THAT(problem(R"("attribute":"")"), StartsWith("placement[0].attribute is empty"));
  CHECK(problem("") == "placement[0].value is missing; write the value that hostname must have");
  CHECK_THAT(problem(R"("rule":"like","value":"(a")"),
             StartsWith("placement[0].value is \"(a\"; write a regular expression"));
  CHECK_THAT(problem(R"("rule":"unlike","value":"(a)\\1")"), Contains("an earlier group"));
  CHECK_THAT(problem(R"("rule":"like","value":"((a{99}){99}){99}")"), Contains("repeats too much"));
  CHECK_THAT(problem(R"("rule":"at_most","value":"0")"), Contains("how many tasks"));
  CHECK_THAT(problem(R"("rule":"apart","value":"my db")"),
             Contains("the name of a service or job"));
  CHECK_THAT(refusal_of_settings(R"({"placement":[{"rule":"group_by"}]})"), Contains("\"spread\""));
}

TEST_CASE("what may be secret in settings is not shown", "[settings]") {
  const TaskSettings settings = parsed_settings(R"({"image":"docker://me:pw@host/a","downloads":[
      "https://me:pw@example.org/a.tar?token=5","/srv/b@c"]})");
  CHECK(to_shown_json(settings) ==
        R"({"downloads":[{"url":"https://***@example.org/a.tar?***"},{"url":"/srv/b@c"}],)"
        R"("image":"docker://***@host/a"})");
}

TEST_CASE("a task gets a port of the offer for each mapping", "[settings]") {
  const auto resources = [](const char* text) { return Resources::parse(text).value(); };
  NetworkSettings network;
  network.ports.resize(3);
  const Resources free = resources("cpus:4;ports:[100-101,200-300]");
  CHECK(with_mapped_ports(resources("cpus:1"), network, free) ==
        resources("cpus:1;ports:[100-101,200-200]"));
  CHECK(with_mapped_ports(resources("cpus:1;ports:[100-100]"), network, free) ==
        resources("cpus:1;ports:[100-101,200-200]"));
  CHECK(with_mapped_ports(resources("cpus:1;ports:[200-202]"), network, free) ==
        resources("cpus:1;ports:[200-202]"));
  CHECK_FALSE(with_mapped_ports(resources("cpus:1"), network, resources("cpus:4;ports:[1-2]")));
}

TEST_CASE("a check without a port connects to the one that it counts", "[settings]") {
  const Resources taken = Resources::parse("cpus:1;ports:[100-101,200-200]").value();
  NetworkSettings network;
  CHECK(port_of({.port = 9, .port_index = 1}, network, taken) == 9);
  CHECK(port_of({}, network, taken) == 100);
  CHECK(port_of({.port_index = 2}, network, taken) == 200);
  CHECK(port_of({.port_index = 3}, network, taken) == 0);
  // In a network of its own the task listens on the mapped port.
  network.ports = {{.port = 80}, {.port = 0}};
  CHECK(port_of({}, network, taken) == 100);
  network.mode = NetworkMode::bridge;
  CHECK(port_of({}, network, taken) == 80);
  CHECK(port_of({.port_index = 1}, network, taken) == 101);
}

TEST_CASE("settings of the process model cannot reach beyond the task", "[base][settings]") {
  const auto problem = [](const std::string& keys) {
    return problem_in_settings(R"({"image":"a",)" + keys + "}");
  };
  CHECK(problem(R"("sysctls":{"kernel.shmmax":"1"},"devices":["/dev/a:/b:r","/dev/dri"])") == "");
  CHECK_THAT(problem(R"("sysctls":{"vm.swappiness":"1"})"), Contains("whole machine"));
  CHECK_THAT(problem(R"("sysctls":{"net.ipv4.ip_forward":"1"})"), Contains("network.mode"));
  CHECK_THAT(problem(R"("sysctls":{"fs.mqueue./../x":"1"})"), Contains("write a name"));
  CHECK_THAT(problem(R"("devices":["/dev/a:b"])"), Contains("/dev/xvdc"));
  CHECK_THAT(problem(R"("network":{"dns_options":["a\nb"]})"), Contains("ndots:2"));
  CHECK_THAT(problem(R"("network":{"hosts":{"a":"::1,"}})"), Contains("network.hosts"));
  CHECK_THAT(problem(R"("cpus_max":2)"), Contains("cpu_burst"));
  CHECK_THAT(problem_in_settings(R"({"domainname":"a"})"), Contains("uts"));
  CHECK_THAT(problem_in_settings(R"({"host_users":true})"), Contains("without an image"));
}
