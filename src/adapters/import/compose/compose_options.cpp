// Parses the fields of a service of Docker Compose that are options of its container.
#include <utility>

#include "adapters/container/option_findings.hpp"
#include "adapters/import/compose/compose_parts.hpp"

namespace cluster::importing::compose {
namespace {

container::HealthOptions read_healthcheck(ServiceFields& service) {
  FieldReader<healthcheck_fields> in(service, "healthcheck");
  container::HealthOptions health{.interval = duration_of(in, "interval", {}),
                                  .timeout = duration_of(in, "timeout", {}),
                                  .start_period = duration_of(in, "start_period", {}),
                                  .start_interval = duration_of(in, "start_interval", {}),
                                  .retries = in.whole("retries", 0, 1'000'000)};
  std::vector<std::string>& test = health.test;
  if (const Json* line = in.take("test"); line != nullptr && line->is_string()) {
    test = {"CMD-SHELL", in.text("test")};
  } else {
    test = in.texts("test");
  }
  if (!test.empty() && !has_word("NONE CMD CMD-SHELL", test.front()))
    test.insert(test.begin(), "CMD");
  if (in.truth("disable", false)) test = {"NONE"};
  return health;
}

void read_ulimits(ServiceFields& in, container::ContainerOptions& options) {
  const Json* limits = in.take("ulimits");
  if (limits == nullptr) return;
  if (!limits->is_object()) return in.fatal("ulimits", "is an object");
  for (const auto& [name, value] : limits->items()) {
    const Json both = {{"soft", value}};
    FieldReader<ulimit_fields> limit(value.is_object() ? value : both,
                                     pointer(in.place_of("ulimits"), name), in.findings());
    const double soft = limit.number("soft", 0);
    options.ulimits.push_back({.name = name, .soft = soft, .hard = limit.number("hard", soft)});
  }
}

void read_devices(ServiceFields& in, container::ContainerOptions& options) {
  in.each("devices", [&](const Json& item, const std::string& at) {
    if (item.is_string())
      return options.devices.push_back(container::parse_device(scalar_text(item)));
    FieldReader<device_use_fields> device(item, at, in.findings());
    options.devices.push_back({.source = device.text("source"),
                               .target = device.text("target"),
                               .permissions = device.text("permissions")});
  });
}

}  // namespace

void read_options(ServiceFields& in, std::vector<container::Tmpfs> tmpfs, StageSpec& stage) {
  container::ContainerOptions options{.init = in.truth("init", false),
                                      .tty = in.truth("tty", false),
                                      .stdin_open = in.truth("stdin_open", false),
                                      .health = read_healthcheck(in),
                                      .privileged = in.truth("privileged", false),
                                      .read_only = in.truth("read_only", false),
                                      .cap_add = in.texts("cap_add"),
                                      .cap_drop = in.texts("cap_drop"),
                                      .security_options = in.texts("security_opt"),
                                      .groups = in.texts("group_add"),
                                      .tmpfs = std::move(tmpfs),
                                      .shm_size = bytes_of(in, "shm_size"),
                                      .sysctls = in.map("sysctls"),
                                      .hostname = in.text("hostname"),
                                      .domainname = in.text("domainname"),
                                      .dns = in.texts("dns"),

                                      .dns_options = in.texts("dns_opt"),
                                      .pid_mode = in.text("pid"),
                                      .ipc_mode = in.text("ipc"),
                                      .uts_mode = in.text("uts"),
                                      .userns_mode = in.text("userns_mode"),
                                      .cgroup_mode = in.text("cgroup"),
                                      .runtime = in.text("runtime")};
  options.log_driver = FieldReader<logging_fields>(in, "logging").text("driver");
  options.has_gpus = stage.resources.scalar("gpus") > Scalar();
  if (stage.settings.network.mode == NetworkMode::cluster)
    options.dns_search = in.texts("dns_search");
  read_ulimits(in, options);
  read_devices(in, options);
  for (const std::string& one : in.texts("extra_hosts"))
    options.extra_hosts.push_back(container::parse_host_entry(one));
  using container::Option;
  container::report_losses(apply_options(options, stage.settings, stage.command.environment),
                           container::LossAudience::importer, in,
                           {{Option::health, "healthcheck/test"},
                            {Option::privileged, "privileged"},
                            {Option::cap_add, "cap_add"},
                            {Option::cap_drop, "cap_drop"},
                            {Option::security_options, "security_opt"},
                            {Option::ulimits, "ulimits"},
                            {Option::devices, "devices"},
                            {Option::tmpfs, "tmpfs"},
                            {Option::sysctls, "sysctls"},
                            {Option::extra_hosts, "extra_hosts"},
                            {Option::pid_mode, "pid"},
                            {Option::ipc_mode, "ipc"},
                            {Option::uts_mode, "uts"},
                            {Option::userns_mode, "userns_mode"},
                            {Option::cgroup_mode, "cgroup"},
                            {Option::runtime, "runtime"},
                            {Option::log_driver, "logging/driver"}});
}

}  // namespace cluster::importing::compose
