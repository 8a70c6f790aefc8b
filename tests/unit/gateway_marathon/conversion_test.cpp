#include "adapters/marathon/conversion/app_conversion.hpp"

#include "base/task/task_ports.hpp"
#include "tests/catch.hpp"

namespace cluster::marathon {
namespace {

using namespace std::chrono_literals;

struct Converted {
  ConvertedService service;
  const StageSpec& stage() const { return service.job.stages.front(); }
  const TaskSettings& settings() const { return stage().settings; }
  const std::map<std::string, std::string>& environment() const {
    return stage().command.environment;
  }
};

Converted app(const char* json) { return {convert_app(Json::parse(json))}; }

// The places of refusals.
std::vector<std::string> refused(const char* json) {
  std::vector<std::string> places;
  for (const Finding& finding : convert_app(Json::parse(json)).findings) {
    if (finding.is_refusal) places.push_back(finding.place);
  }
  return places;
}

using Places = std::vector<std::string>;

}  // namespace

TEST_CASE("an app becomes a service with Marathon's defaults", "[gateway][marathon]") {
  const Converted web =
      app(R"({"id": "/shop/web", "cmd": "run $PORT0", "labels": {"http-port": "a"},
                                "version": "2026-01-31T12:00:00.123Z", "mem": "128", "env": {"A": "1", "B": 2}})");
  CHECK(web.service.findings.empty());
  CHECK(web.service.job.name == "shop_web");
  CHECK(web.service.job.kind == JobKind::service);
  CHECK(web.stage().command.shell == "run $PORT0");
  CHECK(web.stage().instances == 1);
  CHECK(web.stage().resources.to_string() == "cpus:1;mem:128");
  CHECK(web.settings().network.ports == std::vector<PortMapping>{{.name = "default"}});
  const std::map<std::string, std::string> expected{
      {"A", "1"},
      {"B", "2"},
      {"MARATHON_APP_ID", "/shop/web"},
      {"MARATHON_APP_LABELS", "HTTP_PORT"},
      {"MARATHON_APP_LABEL_HTTP_PORT", "a"},
      {"MARATHON_APP_RESOURCE_CPUS", "1.0"},
      {"MARATHON_APP_RESOURCE_DISK", "0.0"},
      {"MARATHON_APP_RESOURCE_GPUS", "0.0"},
      {"MARATHON_APP_RESOURCE_MEM", "128.0"},
      {"MARATHON_APP_VERSION", "2026-01-31T12:00:00.123Z"}};
  CHECK(web.environment() == expected);
}

TEST_CASE("containers, ports and checks are taken over", "[gateway][marathon]") {
  const Converted web = app(R"({
    "id": "web", "args": ["-v"], "user": "www", "taskKillGracePeriodSeconds": 20,
    "networks": [{"mode": "container/bridge"}],
    "container": {"type": "DOCKER", "docker": {"image": "nginx:1", "parameters": [
                    {"key": "cap-add", "value": "NET_ADMIN"}, {"key": "env", "value": "C=d=e"}]},
                  "portMappings": [{"containerPort": 80, "name": "http-api", "servicePort": 10001},
                                   {"containerPort": 53, "protocol": "udp"}],
                  "volumes": [{"containerPath": "/data", "hostPath": "/srv", "mode": "RO"}]},
    "healthChecks": [{"protocol": "MESOS_HTTP", "path": "/up", "portIndex": 0, "intervalSeconds": 5},
                     {"protocol": "COMMAND", "command": {"value": "test -e x"},
                      "maxConsecutiveFailures": 0, "intervalSeconds": 0, "timeoutSeconds": 0}],
    "readinessChecks": [{"path": "/ready"}],
    "secrets": {"pw": {"source": "/db/password"}}, "env": {"PASSWORD": {"secret": "pw"}},
    "fetch": [{"uri": "http://a/b.tar.gz"}, {"uri": "http://a/run", "executable": true}],
    "upgradeStrategy": {"minimumHealthCapacity": 0.5, "maximumOverCapacity": 0.2},
    "unreachableStrategy": {"inactiveAfterSeconds": 60, "expungeAfterSeconds": 120},
    "dependencies": ["../db", "/cache"], "constraints": [["hostname", "UNIQUE"], ["@zone", "GROUP_BY", "3"],
                                                         ["rack", "LIKE", "a.*"]]})");
  Places without_effect;
  for (const Finding& finding : web.service.findings) {
    CHECK_FALSE(finding.is_refusal);
    without_effect.push_back(finding.place);
  }
  CHECK(without_effect == Places{"/unreachableStrategy/expungeAfterSeconds"});
  const TaskSettings& settings = web.settings();
  CHECK(settings.image == "nginx:1");
  CHECK(settings.image_entrypoint);
  CHECK(settings.user == "www");
  CHECK(settings.add_capabilities == Places{"NET_ADMIN"});
  CHECK(web.environment().at("C") == "d=e");
  CHECK(settings.network.mode == NetworkMode::bridge);
  CHECK(settings.network.ports ==
        std::vector<PortMapping>{{.name = "http_api", .port = 80, .service_port = 10001},
                                 {.port = 53, .protocol = "udp"}});
  CHECK(settings.volumes ==
        std::vector<VolumeMount>{{.source = "/srv", .target = "/data", .read_only = true}});
  REQUIRE(settings.checks.size() == 3);
  CHECK(settings.checks[0] == HealthCheck{.kind = CheckKind::http,
                                          .port = 80,
                                          .path = "/up",
                                          .delay = 15s,
                                          .grace = 300s,
                                          .interval = 5s,
                                          .timeout = 20s});
  CHECK(settings.checks[1].purpose == CheckPurpose::readiness);
  CHECK(settings.checks[1].command == Places{"/bin/sh", "-c", "test -e x"});
  CHECK(settings.checks[1].interval == 100ms);
  CHECK(settings.checks[1].timeout > 24h);  // 0 is no limit.
  CHECK(settings.checks[2].port == 80);
  CHECK(settings.secrets ==
        std::vector<SecretUse>{{.name = "db/password", .variable = "PASSWORD"}});
  REQUIRE(settings.downloads.size() == 3);  // The archive stays beside its contents.
  CHECK_FALSE(settings.downloads[0].extract);
  CHECK(settings.downloads[1].extract);
  CHECK(settings.downloads[2].executable);
  CHECK(settings.unreachable_max == 60s);
  CHECK(web.stage().kill_grace == 20s);
  CHECK(web.service.settings.deployment.healthy_min == 50);
  CHECK(web.service.settings.deployment.extra_max == 20);
  CHECK(web.service.settings.depends_on == Places{"db", "cache"});
  CHECK(settings.placement ==
        std::vector<PlacementRule>{
            {.rule = PlacementOperator::unique},
            {.attribute = "zone", .rule = PlacementOperator::spread},
            {.attribute = "rack", .rule = PlacementOperator::like, .value = "a.*"}});
}

TEST_CASE("what cannot be taken over is refused at its place", "[gateway][marathon]") {
  CHECK(refused(R"({"id": "a", "cmd": "x", "cpsu": 1})") == Places{"/cpsu"});
  CHECK(refused(R"({"id": "a"})") == Places{"/cmd"});
  CHECK(refused(R"({"id": "a", "cmd": "x", "args": ["y"]})") == Places{"/args"});
  CHECK(refused(R"({"id": "A_b", "cmd": "x"})") == Places{"/id"});
  CHECK(refused(R"({"id": "a", "cmd": "x", "instances": -1})") == Places{"/instances"});
  CHECK(refused(R"({"id": "a", "cmd": "x", "constraints": [["rack", "NEAR"]]})") ==
        Places{"/constraints/0"});
  CHECK(refused(R"({"id": "a", "cmd": "x", "role": "dev", "acceptedResourceRoles": ["prod"]})") ==
        Places{"/acceptedResourceRoles"});
  CHECK(refused(R"({"id": "a", "cmd": "x", "portDefinitions": [{"port": 0}, {"port": 0}],
                    "healthChecks": [{"protocol": "TCP", "portIndex": 2}]})") ==
        Places{"/healthChecks/0/portIndex"});
}

TEST_CASE("a single instance that stays on its machine has persistent volumes",
          "[gateway][marathon]") {
  const Converted db =
      app(R"({"id": "db", "cmd": "x", "constraints": [["hostname", "CLUSTER", "m1"]],
      "container": {"volumes": [{"containerPath": "data", "mode": "RW", "persistent": {}}]}})");
  CHECK(db.service.findings.empty());
  CHECK(db.settings().volumes ==
        std::vector<VolumeMount>{
            {.kind = VolumeKind::persistent, .source = "db.data", .target = "/data"}});
}

TEST_CASE("the instances of a resident app have volumes of their own", "[gateway][marathon]") {
  const Converted db = app(R"({"id": "db", "cmd": "x", "instances": 3, "residency": {
      "taskLostBehavior": "RELAUNCH_AFTER_TIMEOUT", "relaunchEscalationTimeoutSeconds": 600},
      "container": {"volumes": [{"containerPath": "data", "mode": "RW", "persistent": {}}]}})");
  CHECK(db.service.findings.empty());
  CHECK(db.settings().ordered);
  CHECK(db.settings().volumes ==
        std::vector<VolumeMount>{
            {.kind = VolumeKind::persistent, .source = "data", .target = "/data"}});
  CHECK(db.service.settings.volume_lost == "10m");
}

TEST_CASE("a new version never writes to a persistent volume beside the old one",
          "[gateway][marathon]") {
  const Converted db =
      app(R"({"id": "db", "cmd": "x", "constraints": [["hostname", "CLUSTER", "m1"]],
      "upgradeStrategy": {"minimumHealthCapacity": 0.5, "maximumOverCapacity": 1},
      "container": {"volumes": [{"containerPath": "data", "mode": "RW", "persistent": {}}]}})");
  CHECK(db.service.settings.deployment.healthy_min == 0);
  CHECK(db.service.settings.deployment.extra_max == 0);
}

TEST_CASE("volumes appear where containers expect them", "[gateway][marathon]") {
  // Marathon's way to keep the data of a database in an image.
  const Converted mysql = app(R"({"id": "db", "constraints": [["hostname", "CLUSTER", "m1"]],
      "container": {"type": "DOCKER", "docker": {"image": "mysql"}, "volumes": [
        {"containerPath": "data", "mode": "RW", "persistent": {"size": 10}},
        {"containerPath": "/var/lib/mysql", "hostPath": "data", "mode": "RW"}]}})");
  CHECK(mysql.settings().volumes ==
        std::vector<VolumeMount>{
            {.kind = VolumeKind::persistent, .source = "db.data", .target = "/var/lib/mysql"}});
  const Converted sandbox =
      app(R"({"id": "db", "cmd": "x", "constraints": [["hostname", "CLUSTER", "m1"]],
      "container": {"docker": {"image": "busybox"}, "volumes": [
        {"containerPath": "etc", "mode": "RW", "persistent": {}}]}})");
  CHECK(sandbox.settings().volumes.front().target == "/sandbox/etc");
}

TEST_CASE("a persistent volume keeps its name, however its path is written",
          "[gateway][marathon]") {
  const auto volume_at = [](const std::string& path) {
    const Converted db =
        app((R"({"id": "db", "cmd": "x", "constraints": [["hostname", "CLUSTER", "m1"]],
        "container": {"volumes": [{"mode": "RW", "persistent": {}, "containerPath": ")" +
             path + R"("}]}})")
                .c_str());
    REQUIRE(db.settings().volumes.size() == 1);
    const VolumeMount& volume = db.settings().volumes.front();
    return volume.source + " at " + volume.target;
  };
  CHECK(volume_at("data") == "db.data at /data");
  CHECK(volume_at("data/") == "db.data_ at /data");
  CHECK(volume_at("./data") == "db.__data at /data");
  CHECK(volume_at("var/data") == "db.var_data at /var/data");
  CHECK(refused(R"({"id": "db", "cmd": "x",
      "container": {"volumes": [{"persistent": {}, "containerPath": "/var/data"}]}})") ==
        Places{"/container/volumes/0/containerPath"});
}

TEST_CASE("the networks of old definitions are taken over", "[gateway][marathon]") {
  const Converted web = app(R"({"id": "a",
      "container": {"type": "DOCKER", "docker": {"image": "nginx", "network": "USER"}},
      "ipAddress": {"networkName": "dcos", "discovery": {"ports": [{"number": 80, "name": "http"}]}}})");
  CHECK(web.service.findings.empty());
  CHECK(web.settings().network.mode == NetworkMode::cni);
  CHECK(web.settings().network.name == "dcos");
  CHECK(web.settings().network.ports == std::vector<PortMapping>{{.name = "http", .port = 80}});

  const Converted plain = app(R"({"id": "a", "cmd": "x", "ipAddress": {}})");
  CHECK(plain.service.findings.empty());
  CHECK(plain.settings().network.mode == NetworkMode::host);
}

TEST_CASE("required ports are those of the machine", "[gateway][marathon]") {
  const Converted web = app(R"({"id": "a", "cmd": "x", "requirePorts": true,
      "portDefinitions": [{"port": 8080}, {"port": 8443}],
      "healthChecks": [{"protocol": "TCP", "portIndex": 1}]})");
  CHECK(web.service.findings.empty());
  CHECK(web.stage().resources.to_string() == "cpus:1;mem:128;ports:[8080-8080,8443-8443]");
  CHECK(web.settings().checks.front().port == 8443);
}

TEST_CASE("clients use the port of a VIP, or the service port", "[gateway][marathon]") {
  const Converted db = app(R"({"id": "/shop/db", "cmd": "x", "portDefinitions": [
      {"port": 0, "labels": {"VIP_0": "/shop_db:5432"}}, {"port": 8080}, {"port": 0}]})");
  CHECK(db.service.findings.empty());
  CHECK(db.settings().network.ports ==
        std::vector<PortMapping>{{.service_port = 5432}, {.service_port = 8080}, {}});

  // Their names and addresses are others here.
  const Converted other = app(R"({"id": "/shop/db", "cmd": "x", "networks": [
      {"mode": "container/bridge"}], "container": {"docker": {"image": "i"}, "portMappings": [
        {"containerPort": 5432, "labels": {"VIP_0": "/db:5432", "VIP_1": "/old:1", "a": "b"}},
        {"containerPort": 80, "labels": {"VIP_0": "10.1.2.3:81"}},
        {"containerPort": 53, "protocol": "udp", "labels": {"VIP_0": "/dns:54"}},
        {"containerPort": 1, "labels": {"VIP_0": "/db"}}]}})");
  const auto& ports = other.settings().network.ports;
  REQUIRE(ports.size() == 4);
  CHECK(ports[0].service_port == 0);  // It is that of the container.
  CHECK(ports[1].service_port == 81);
  CHECK(ports[2].service_port == 54);
  CHECK(ports[3].service_port == 0);
  Places notes;
  for (const Finding& finding : other.service.findings) {
    CHECK_FALSE(finding.is_refusal);
    notes.push_back(finding.what);
  }
  CHECK(notes == Places{"has VIP_0 for db; clients use shop_db:5432",
                        "has VIP_1, but a port has one VIP here, which is the first",
                        "has a, which has no effect",
                        "has VIP_0 for 10.1.2.3; clients use shop_db:81",
                        "has VIP_0 for dns; clients use shop_db:54",
                        "has no port in VIP_0; write it as in \"/db:5432\""});
}

TEST_CASE("a check finds a port whose number is not known before the task runs",
          "[gateway][marathon]") {
  const Converted web = app(R"({"id": "a", "cmd": "x",
      "portDefinitions": [{"port": 0}, {"port": 0, "name": "admin"}],
      "healthChecks": [{"protocol": "TCP", "portIndex": 1}],
      "readinessChecks": [{"portName": "admin"}]})");
  CHECK(web.service.findings.empty());
  for (const HealthCheck& check : web.settings().checks) {
    CHECK(check.port == 0);
    CHECK(check.port_index == 1);
  }
}

TEST_CASE("values without effect are noted", "[gateway][marathon]") {
  const auto findings =
      app(R"({"id": "a", "cmd": "x", "backoffSeconds": 30, "killSelection": "OLDEST_FIRST"})")
          .service.findings;
  REQUIRE(findings.size() == 2);
  CHECK(findings[0].place == "/backoffSeconds");
  CHECK_FALSE(findings[0].is_refusal);
  CHECK_FALSE(findings[1].is_refusal);
}

TEST_CASE("a pod is a task with several containers", "[gateway][marathon]") {
  const ConvertedService pod = convert_pod(Json::parse(R"({
    "id": "/pod", "scaling": {"kind": "fixed", "instances": 2},
    "networks": [{"mode": "container", "name": "net"}],
    "volumes": [{"name": "v"}],
    "containers": [
      {"name": "web", "image": {"kind": "DOCKER", "id": "web:1"}, "resources": {"cpus": 0.5, "mem": 64},
       "endpoints": [{"name": "http", "containerPort": 80, "protocol": ["tcp"]}],
       "healthCheck": {"http": {"endpoint": "http", "path": "/up"}},
       "volumeMounts": [{"name": "v", "mountPath": "/v"}]},
      {"name": "log", "image": {"kind": "DOCKER", "id": "log:1"}, "resources": {"cpus": 0.1, "mem": 32},
       "exec": {"command": {"shell": "ship /v"}}, "volumeMounts": [{"name": "v", "mountPath": "/v"}]}]})"));
  CHECK(pod.findings.empty());
  const StageSpec& stage = pod.job.stages.front();
  CHECK(stage.instances == 2);
  CHECK(stage.resources.to_string() == "cpus:0.6;mem:96");
  CHECK(stage.settings.image == "web:1");
  CHECK(stage.settings.network.name == "net");
  CHECK(stage.settings.checks.front().port == 80);
  CHECK(stage.settings.volumes.size() == 1);
  REQUIRE(stage.settings.containers.size() == 1);
  CHECK(stage.settings.containers.front().name == "log");
  CHECK(stage.settings.containers.front().command == Places{"/bin/sh", "-c", "ship /v"});
  CHECK(stage.settings.containers.front().essential);
}

TEST_CASE("containers of a pod need no images", "[gateway][marathon]") {
  const auto pod_with = [](const std::string& first) {
    return convert_pod(Json::parse(R"({"id": "/pod", "networks": [{"mode": "host"}], "containers": [
        {"name": "a", "exec": {"command": {"shell": "a"}})" +
                                   first + R"(},
        {"name": "b", "exec": {"command": {"shell": "b"}}}]})"));
  };
  const ConvertedService plain = pod_with("");
  CHECK(plain.findings.empty());
  CHECK(problem_of(plain.job.stages.front().settings).empty());
  const ConvertedService mixed = pod_with(R"(, "image": {"id": "a:1"})");
  REQUIRE(mixed.findings.size() == 1);  // Mesos runs the second one outside of the image.
  CHECK(mixed.findings.front().place == "/containers/1");
  CHECK(problem_of(mixed.job.stages.front().settings).empty());
}

TEST_CASE("the labels of marathon-lb publish an app", "[gateway][marathon]") {
  const Converted web = app(R"({"id": "web", "cmd": "run", "labels": {
      "HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": "a.example.org, b.example.org",
      "HAPROXY_0_PATH": "/api", "HAPROXY_0_STICKY": "true", "HAPROXY_0_BACKEND_WEIGHT": "1"}})");
  CHECK(web.service.findings.empty());
  CHECK(web.service.settings.expose == ExposeSettings{.hosts = {"a.example.org", "b.example.org"},
                                                      .path = "/api",
                                                      .port = "default",
                                                      .sticky = true,
                                                      .https_only = false});
  CHECK_FALSE(app(R"({"id": "web", "cmd": "run", "labels": {"HAPROXY_0_VHOST": "a.org"}})")
                  .service.settings.expose);
  // Marathon takes any label, so a wrong one is no reason to refuse the app.
  const Converted odd = app(R"({"id": "web", "cmd": "run", "labels": {
      "HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": "a b/c"}})");
  CHECK_FALSE(odd.service.settings.expose);
  REQUIRE(odd.service.findings.size() == 1);
  CHECK_FALSE(odd.service.findings.front().is_refusal);
}

TEST_CASE("a service port that a VIP replaces is a loss", "[gateway][marathon]") {
  CHECK(refused(R"({"id": "db", "cmd": "x", "portDefinitions": [
      {"port": 9, "labels": {"VIP_0": "/db:81"}}, {"port": 82, "labels": {"VIP_0": "/db:82"}}]})") ==
        Places{"/portDefinitions/0"});
}

TEST_CASE("a persistent volume implies residency", "[gateway][marathon]") {
  const Converted db = app(R"({"id": "a", "cmd": "x", "container": {"volumes": [
      {"containerPath": "data", "persistent": {}}]}})");
  CHECK(db.service.findings.empty());
  CHECK(db.settings().ordered);
}

TEST_CASE("fixed ports keep their positions among free ones", "[gateway][marathon]") {
  const Converted web =
      app(R"({"id": "a", "cmd": "x", "requirePorts": true, "ports": [0, 8080, 80, 0]})");
  CHECK(web.service.findings.empty());
  const NetworkSettings& network = web.settings().network;
  const auto taken =
      with_mapped_ports(web.stage().resources, network, *Resources::parse("ports:[79-9000]"));
  REQUIRE(taken);
  CHECK(mapped_ports(*taken, network, 10) == std::vector<std::uint64_t>{79, 8080, 80, 81});
  CHECK(port_of({.port_index = 3}, network, *taken) == 81);
  CHECK(problem_of_check_ports(web.settings(), {}) ==
        "network.ports[1].host_port is 8080; add it to the resource `ports`");
  const Converted twice =
      app(R"({"id": "a", "cmd": "x", "requirePorts": true, "ports": [80, 80]})");
  CHECK(problem_of_check_ports(twice.settings(), twice.stage().resources) ==
        "network.ports[1].host_port is 80 like that of another port");
}

TEST_CASE("Docker's parameters are applied, noted or refused", "[gateway][marathon]") {
  const char* json =
      R"({"id": "a", "cpus": 0.1, "container": {"docker": {"image": "i", "parameters": [
      {"key": "gpus", "value": "all"}, {"key": "ulimit", "value": "core=x"},
      {"key": "memory-swap", "value": "128m"}, {"key": "init", "value": "true"},
      {"key": "cpu-period", "value": "100000"}, {"key": "cpu-quota", "value": "110000"},
      {"key": "ulimit", "value": "nofile=10:20"}, {"key": "read-only", "value": "true"}]}}})";
  CHECK(refused(json) ==
        Places{"/container/docker/parameters/0", "/container/docker/parameters/1"});
  const Converted web = app(json);
  CHECK(web.service.findings.size() == 4);
  CHECK(web.settings().cpu_burst);
  CHECK(web.settings().read_only);
  CHECK(web.settings().limits.at("nofile") == ProcessLimit{10, 20});
}

TEST_CASE("Docker's parameters keep a device read-only, and take any spelling of a capability",
          "[gateway][marathon]") {
  const Converted web = app(R"({"id": "a", "container": {"docker": {"image": "i", "parameters": [
      {"key": "device", "value": "/dev/sdb:/dev/xvdc:r"},
      {"key": "cap-add", "value": "cap_net_admin"}]}}, "portDefinitions": []})");
  CHECK(web.service.findings.empty());
  CHECK(web.settings().devices == std::vector<std::string>{"/dev/sdb:/dev/xvdc:r"});
  CHECK(web.settings().add_capabilities == std::vector<std::string>{"NET_ADMIN"});
  CHECK(web.settings().init);
  CHECK_FALSE(web.settings().host_users);
}

}  // namespace cluster::marathon
