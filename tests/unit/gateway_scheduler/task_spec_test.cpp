// Tests what becomes of Mesos' tasks: command, container, resources.
#include "adapters/scheduler_api/task_spec.hpp"

#include "adapters/mesos/codec.hpp"
#include "adapters/operator_api/reservations.hpp"
#include "adapters/operator_api/task_facts.hpp"
#include "adapters/scheduler_api/executor_spec.hpp"
#include "api/wire/spec_codec.hpp"
#include "tests/catch.hpp"

namespace cluster::gateway {
namespace {

mesos::TaskInfo task_with(const std::string& fields) {
  mesos::TaskInfo task;
  const auto read = mesos::decode(
      R"({"name":"n","task_id":{"value":"web:1"},"agent_id":{"value":"a"},"resources":[)"
      R"({"name":"cpus","type":"SCALAR","scalar":{"value":0.5}},)"
      R"({"name":"ports","type":"RANGES","ranges":{"range":[{"begin":31000,"end":31002}]}}],)" +
          fields + "}",
      mesos::Format::json, task);
  INFO((read ? "" : read.error().context));
  REQUIRE(read);
  return task;
}

Result<TaskSpec> spec_of(const std::string& fields, const std::string& user = "root") {
  mesos::FrameworkInfo framework;
  framework.set_user(user);
  framework.set_name("f");
  framework.mutable_id()->set_value("f-1");
  return to_task_spec(task_with(fields), {.framework = framework,
                                          .role = "r",
                                          .can_set_user = true,
                                          .agent = AgentId("a"),
                                          .http = "10.0.0.7:5051"});
}

}  // namespace

TEST_CASE("a shell command runs with the task's resources and the defaults of Mesos", "[mesos]") {
  const auto spec = spec_of(R"("command":{"value":"echo $A","environment":{"variables":[)"
                            R"({"name":"A","value":"1"}]}},"labels":{"labels":[{"key":"k"}]})");
  REQUIRE(spec);
  CHECK(spec->id == TaskId("web_x3A1"));
  CHECK(spec->command.shell == "echo $A");
  CHECK(spec->command.environment ==
        std::map<std::string, std::string>{{"A", "1"},
                                           {"MESOS_AGENT_ENDPOINT", "10.0.0.7:5051"},
                                           {"MESOS_ALLOCATION_ROLE", "r"},
                                           {"MESOS_CHECKPOINT", "0"},
                                           {"MESOS_EXECUTOR_ID", "web:1"},
                                           {"MESOS_FRAMEWORK_ID", "f-1"},
                                           {"MESOS_SLAVE_ID", "a"},
                                           {"MESOS_SLAVE_PID", "slave(1)@10.0.0.7:5051"}});
  CHECK(spec->resources == *Resources::parse("cpus:0.5;ports:[31000-31002]"));
  CHECK(spec->kill_grace == std::chrono::seconds(3));
  CHECK(spec->labels.contains("k"));
  CHECK(spec->settings == TaskSettings());
  CHECK(wire::problem_of(*spec) == "");
}

TEST_CASE("without a shell, the first argument is the program's name for itself", "[mesos]") {
  CHECK(spec_of(R"("command":{"shell":false,"value":"/bin/ls","arguments":["ls","-l"]})")
            ->command.argv == std::vector<std::string>{"/bin/ls", "-l"});
  CHECK(spec_of(R"("command":{"shell":false,"arguments":["ls"]})")->command.argv ==
        std::vector<std::string>{"ls"});
}

TEST_CASE("tasks run as the framework's user if the agent can do that", "[mesos]") {
  CHECK(spec_of(R"("command":{"value":"x"})", "ann")->settings.user == "ann");
  CHECK(spec_of(R"("command":{"value":"x","user":"bob"})", "ann")->settings.user == "bob");
}

TEST_CASE("files are fetched as by Mesos' fetcher", "[mesos]") {
  const auto fetched = [](const std::string& uri) {
    const auto spec =
        spec_of(R"("command":{"value":"x","uris":[{"value":"http://h/)" + uri + "}]}");
    REQUIRE(spec);
    CHECK(wire::problem_of(*spec) == "");
    return spec->settings.downloads;
  };
  using Downloads = std::vector<Download>;
  const Download plain{.url = "http://h/a.tgz", .cache = false};
  Download unpacked = plain;
  unpacked.extract = true;
  CHECK(fetched(R"(a.tgz")") == Downloads{plain, unpacked});
  CHECK(fetched(R"(a.tgz","extract":false)") == Downloads{plain});
  // Only an archive from the cache does not stay in the sandbox.
  CHECK(fetched(R"(a.tgz","cache":true)") ==
        Downloads{{.url = "http://h/a.tgz", .extract = true, .cache = true}});
  // The name in the sandbox says whether it is an archive.
  CHECK(fetched(R"(a.tgz","output_file":"a.bin")") ==
        Downloads{{.url = "http://h/a.tgz", .path = "a.bin", .cache = false}});
  CHECK(fetched(R"(a","output_file":"in/a.zip")") ==
        Downloads{{.url = "http://h/a", .path = "in/a.zip", .cache = false},
                  {.url = "http://h/a", .extract = true, .cache = false}});
  CHECK(fetched(R"(words.gz")").back().extract);
  CHECK(!fetched(R"(words.txt")").back().extract);
  CHECK(fetched(R"(run","executable":true,"output_file":"r")") ==
        Downloads{{.url = "http://h/run", .path = "r", .executable = true, .cache = false}});
}

TEST_CASE("a health check without a timeout has no limit", "[mesos]") {
  const auto spec = spec_of(R"("command":{"value":"x"},"health_check":{"type":"COMMAND",)"
                            R"("timeout_seconds":0,"interval_seconds":0,"command":{"value":"y"}})");
  REQUIRE(spec);
  CHECK(wire::problem_of(*spec) == "");
  CHECK(spec->settings.checks.front().timeout > std::chrono::hours(24));
}

TEST_CASE("a volume with a relative path is in the sandbox", "[mesos]") {
  const std::string volume =
      R"("volumes":[{"mode":"RW","container_path":"data","host_path":"/srv"}]})";
  const auto target = [&](const std::string& container) {
    const auto spec = spec_of(R"("command":{"value":"x"},"container":{)" + container + volume);
    REQUIRE(spec);
    CHECK(wire::problem_of(*spec) == "");
    return spec->settings.volumes.front().target;
  };
  CHECK(target(R"("type":"MESOS",)") == "/data");
  CHECK(target(R"("type":"DOCKER","docker":{"image":"i"},)") == "/mnt/mesos/sandbox/data");
}

TEST_CASE("what a container cannot get is refused by name", "[mesos]") {
  const auto refusal = [](const std::string& container) {
    const auto spec = spec_of(R"("command":{"value":"x"},"container":{)" + container + "}");
    return spec ? std::string("accepted") : spec.error().context;
  };
  const auto with_volume = [&](const std::string& fields) {
    return refusal(R"("type":"MESOS","volumes":[{"mode":"RW","container_path":"d","source":)"
                   R"({"type":"DOCKER_VOLUME","docker_volume":{"name":"v",)" +
                   fields + "}}}]");
  };
  CHECK_THAT(refusal(R"("type":"MESOS","volumes":[{"mode":"RW","container_path":"/d",)"
                     R"("host_path":"/srv"}])"),
             Catch::Contains("'/d' needs an image"));
  const auto with_linux = [&](const std::string& fields) {
    return refusal(R"("type":"MESOS","linux_info":{)" + fields + "}");
  };
  using Catch::Contains;
  CHECK(with_volume(R"("driver":"local")") == "accepted");
  CHECK_THAT(with_volume(R"("driver":"rexray")"), Contains("rexray"));
  CHECK_THAT(with_volume(R"("driver_options":{"parameter":[{"key":"type","value":"nfs"}]})"),
             Contains("driver_options"));
  CHECK_THAT(refusal(R"("type":"DOCKER","docker":{"image":"i","volume_driver":"pxd"})"),
             Contains("pxd"));
  CHECK_THAT(with_linux(R"("seccomp":{"profile_name":"strict.json"})"), Contains("strict.json"));
  CHECK_THAT(with_linux(R"("shm_size":64)"), Contains("shm_size"));
  CHECK_THAT(with_linux(R"("effective_capabilities":{"capabilities":["KILL"]},)"
                        R"("bounding_capabilities":{})"),
             Contains("KILL"));
  CHECK_THAT(
      refusal(R"("type":"MESOS","network_infos":[{"ip_addresses":[{"ip_address":"10.1.1.1"}]}])"),
      Contains("fixed addresses"));
}

TEST_CASE("a container gets the limits of its LinuxInfo", "[mesos]") {
  const auto spec = spec_of(
      R"("command":{"value":"x"},"container":{"type":"DOCKER","docker":{"image":"i"},"linux_info":)"
      R"({"shm_size":2,"bounding_capabilities":{"capabilities":["NET_BIND_SERVICE"]}}})");
  const auto plain = spec_of(R"("command":{"value":"x"},"container":{"type":"MESOS",)"
                             R"("linux_info":{"share_pid_namespace":false}})");

  REQUIRE(spec);
  CHECK(spec->settings.drop_capabilities == std::vector<std::string>{"ALL"});
  CHECK(spec->settings.add_capabilities == std::vector<std::string>{"NET_BIND_SERVICE"});
  CHECK(spec->settings.volumes ==
        std::vector<VolumeMount>{
            {.kind = VolumeKind::tmpfs, .target = "/dev/shm", .size_max = 2 << 20}});
  REQUIRE(plain);
  CHECK(plain->settings.isolate == std::vector{LinuxNamespace::pid});
  CHECK(wire::problem_of(*plain) == "");
}

TEST_CASE("a task of a group knows the executor of its group", "[mesos]") {
  mesos::FrameworkInfo framework;
  framework.set_user("root");
  framework.set_name("f");
  const auto spec = to_task_spec(task_with(R"("command":{"value":"x"})"),
                                 {.framework = framework, .executor = "pod"});
  REQUIRE(spec);
  CHECK(spec->command.environment.at("MESOS_EXECUTOR_ID") == "pod");
  const TaskKey key{FrameworkId("f"), spec->id};
  CHECK(read_submitted(key, wire::encode(*spec)).task.executor().executor_id().value() == "pod");
}

TEST_CASE("a port of a docker container belongs to the port of the task's resources", "[mesos]") {
  const auto spec =
      spec_of(R"("command":{"shell":false},"container":{"type":"DOCKER","docker":{"image":"nginx",)"
              R"("network":"BRIDGE","port_mappings":[{"host_port":31001,"container_port":80}]},)"
              R"("volumes":[{"mode":"RO","container_path":"/d","host_path":"/srv"}]})");
  REQUIRE(spec);
  CHECK(spec->settings.image == "nginx");
  CHECK(spec->settings.network.mode == NetworkMode::bridge);
  REQUIRE(spec->settings.network.ports.size() == 2);
  CHECK(spec->settings.network.ports[1].port == 80);
  CHECK(spec->settings.volumes ==
        std::vector<VolumeMount>{{.source = "/srv", .target = "/d", .read_only = true}});
  CHECK(wire::problem_of(*spec) == "");
}

TEST_CASE("a persistent volume is mounted where the task wants it, and is no part of its disk",
          "[mesos][reservations]") {
  const Holders holders{{.role = "eng", .principal = "p"}};
  const AgentResources resources{.reserved = {{holders, *Resources::parse("cpus:1")}},
                                 .volumes = {{.id = VolumeId("eng_x00db_x3A1"),
                                              .holders = holders,
                                              .disk = Scalar::whole(64),
                                              .target = "data"}}};
  mesos::TaskInfo task = task_with(R"("command":{"value":"x"})");
  task.clear_resources();
  append(resources, *task.mutable_resources(), ReservationForm::older);

  const mesos::FrameworkInfo framework;
  const auto spec = to_task_spec(task, {.framework = framework});

  REQUIRE(spec);
  CHECK(spec->resources == *Resources::parse("cpus:1"));
  CHECK(spec->settings.volumes ==
        std::vector<VolumeMount>{
            {.kind = VolumeKind::persistent, .source = "eng_x00db_x3A1", .target = "/data"}});
}

TEST_CASE("what the cluster does not have is refused by name", "[mesos]") {
  auto problem = [](const std::string& fields) { return spec_of(fields).error().context; };
  CHECK(problem(R"("command":{"value":"x"},"resources":[{"name":"disk","type":"SCALAR",)"
                R"("scalar":{"value":1},"disk":{"persistence":{"id":"v"}}}])") ==
        "Resource 'disk' is a persistent volume without a role");
  CHECK(problem(R"("command":{"value":"x"},"container":{"type":"DOCKER","docker":{"image":"i",)"
                R"("parameters":[{"key":"gpus","value":"all"}]}})") ==
        "The docker parameter 'gpus' is not supported by this cluster");
  CHECK(problem(R"("command":{})") == "Shell command must have a value");
}

TEST_CASE("a custom executor is a task that knows its framework", "[mesos][executor]") {
  mesos::FrameworkInfo framework;
  framework.set_user("root");
  framework.set_name("f");
  framework.mutable_id()->set_value("f-1");
  mesos::ExecutorInfo executor;
  executor.mutable_executor_id()->set_value("e");
  executor.mutable_command()->set_value("./run");
  const auto spec = to_executor_spec(executor, {.framework = framework}, TaskId("e_x00ab"));
  REQUIRE(spec);
  CHECK(spec->settings.is_executor);
  CHECK(spec->command.environment.at("MESOS_FRAMEWORK_ID") == "f-1");
  CHECK(spec->command.environment.at("MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD") == "5secs");
  CHECK(!spec->command.environment.contains("MESOS_RECOVERY_TIMEOUT"));
  mesos::ExecutorInfo told;
  REQUIRE(told.ParseFromString(executor_info_in(*spec)));
  CHECK(told.framework_id().value() == "f-1");
}

}  // namespace cluster::gateway
