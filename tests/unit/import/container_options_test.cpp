#include "adapters/container/container_options.hpp"

#include "adapters/container/option_syntax.hpp"
#include "tests/catch.hpp"

namespace cluster::container {
namespace {

using namespace std::chrono_literals;
using Names = std::vector<std::string>;

struct Applied {
  TaskSettings settings;
  Losses losses{};
};

Applied applied(const ContainerOptions& options, NetworkMode mode = NetworkMode::cluster) {
  Applied result{.settings = {.image = "a", .network = {.mode = mode}}};
  std::map<std::string, std::string> environment;
  result.losses = apply_options(options, result.settings, environment);
  CHECK(problem_of(result.settings) == "");
  return result;
}

}  // namespace

TEST_CASE("the process model provides the defaults of a container", "[container_options]") {
  CHECK(applied({}).settings == TaskSettings{.image = "a",
                                             .new_privileges = true,
                                             .network = {.mode = NetworkMode::cluster},
                                             .init = false,
                                             .own_system_files = true});
  CHECK(applied({.model = ProcessModel::native}, NetworkMode::host).settings ==
        TaskSettings{.image = "a"});
  CHECK(applied({.init = true}).settings.init);
  for (const char* option : {"no-new-privileges", "no-new-privileges:true", "no-new-privileges=1"})
    CHECK_FALSE(applied({.security_options = {option}}).settings.new_privileges);
  CHECK(applied({.security_options = {"no-new-privileges=false"}}).settings.new_privileges);
}

TEST_CASE("only a container that uses the machine has no user namespace", "[container_options]") {
  CHECK(applied({}, NetworkMode::host).settings.host_users);
  CHECK(applied({.cap_add = {"cap_sys_nice"}}).settings.host_users);
  CHECK(applied({.devices = {{.source = "/dev/dri"}}}).settings.host_users);
  CHECK_FALSE(applied({.cap_add = {"NET_ADMIN"}}).settings.host_users);
}

TEST_CASE("a dropped capability is not among ALL that are added", "[container_options]") {
  const Names added =
      applied({.cap_add = {"all"}, .cap_drop = {"CAP_SYS_ADMIN"}}).settings.add_capabilities;
  CHECK_THAT(added, Catch::VectorContains<std::string>("NET_ADMIN"));
  CHECK_THAT(added, !Catch::VectorContains<std::string>("SYS_ADMIN") &&
                        !Catch::VectorContains<std::string>("ALL"));
}

TEST_CASE("a health check without a test adjusts that of the image", "[container_options]") {
  CHECK(applied({.health = HealthOptions{.interval = 2s}}).settings.image_check ==
        ImageCheck{.enabled = true, .interval = 2s});
  CHECK(applied({.health = HealthOptions{.test = {"NONE"}}}).settings == applied({}).settings);
  const TaskSettings own =
      applied({.health = HealthOptions{.test = {"CMD-SHELL", "a b"}}}).settings;
  CHECK_FALSE(own.image_check.enabled);
  CHECK(own.checks == std::vector<HealthCheck>{{.purpose = CheckPurpose::readiness,
                                                .command = {"/bin/sh", "-c", "a b"},
                                                .grace = 30s,
                                                .interval = 30s,
                                                .timeout = 30s,
                                                .start_interval = 1s}});
}

TEST_CASE("devices, tmpfs mounts and hosts keep all their parts", "[container_options]") {
  const Applied one =
      applied({.devices = {parse_device("/dev/sdb:/dev/xvdc:r"), parse_device("/dev/kvm:rw"),
                           parse_device("/dev/dri/:/dev/dri:rwm")},
               .tmpfs = {{"/run/", "rw,noexec,nosuid,size=64k,mode=770,gid=7"}},
               .extra_hosts = {parse_host_entry("db:10.0.0.1"), parse_host_entry("db=[::1]")}});
  CHECK(one.losses.empty());
  CHECK(one.settings.devices == Names{"/dev/sdb:/dev/xvdc:r", "/dev/kvm:rw", "/dev/dri"});
  CHECK(one.settings.volumes == std::vector<VolumeMount>{{.kind = VolumeKind::tmpfs,
                                                          .target = "/run",
                                                          .size_max = 65536,
                                                          .mode = "0770",
                                                          .owner = "0:7",
                                                          .no_exec = true}});
  CHECK(one.settings.network.hosts.at("db") == "10.0.0.1,::1");
}

TEST_CASE("the value of an option decides how severe its loss is", "[container_options]") {
  const auto check = [](const ContainerOptions& options, Option option, Severity severity) {
    const Losses losses = applied(options, NetworkMode::host).losses;
    REQUIRE(losses.size() == 1);
    INFO(losses[0].what);
    CHECK(losses[0].option == option);
    CHECK(losses[0].severity == severity);
  };
  using enum Severity;
  check({.log_driver = "awslogs"}, Option::log_driver, note);
  check({.ipc_mode = "host"}, Option::ipc_mode, warning);
  check({.ipc_mode = "container:a"}, Option::ipc_mode, refusal);
  check({.pid_mode = "host"}, Option::pid_mode, refusal);
  check({.runtime = "runsc"}, Option::runtime, refusal);
  check({.cap_drop = {"NET_RAV"}}, Option::cap_drop, refusal);
  check({.security_options = {"apparmor=not-unconfined"}}, Option::security_options, refusal);
  check({.ulimits = {{"nofile", -1, 10}}}, Option::ulimits, refusal);
  check({.devices = {parse_device("/dev/a:/dev/b:x")}}, Option::devices, refusal);
  check({.tmpfs = {{"/a", "mode=9"}}}, Option::tmpfs, invalid);
  check({.sysctls = {{"vm.swappiness", "1"}}}, Option::sysctls, invalid);
  check({.sysctls = {{"net.core.somaxconn", "1"}}}, Option::sysctls, invalid);
  check({.health = HealthOptions{.test = {"CMD"}}}, Option::health, invalid);
  CHECK(applied({.security_options = {"label:disable"},
                 .sysctls = {{"net.core.somaxconn", "1"}},
                 .ipc_mode = "shareable",
                 .runtime = "runc",
                 .log_driver = "local"})
            .losses.empty());
}

TEST_CASE("a further container does not inherit privileges", "[container_options]") {
  TaskSettings task = applied({.cap_add = {"NET_ADMIN"}, .ulimits = {{"nofile", 10, 40}}}).settings;
  TaskContainer side{.name = "side"};

  CHECK(apply_options({.ulimits = {{"nofile", 20, 30}}, .tmpfs = {{.target = "/a"}}}, task, side)
            .empty());

  CHECK(side.own_privileges);
  CHECK(side.add_capabilities.empty());
  CHECK(task.limits.at("nofile") == ProcessLimit{20, 40});
  CHECK(task.volumes.at(0).containers == Names{"side"});
}

}  // namespace cluster::container
