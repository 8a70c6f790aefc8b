#include "adapters/ecs/definition/container_settings.hpp"

#include <algorithm>

#include "adapters/container/option_findings.hpp"
#include "adapters/ecs/definition/conversion.hpp"

namespace cluster::ecs {
namespace {

// Returns "shop/db" for that name in Parameter Store or Secrets Manager, or for its ARN. A JSON key
// or version after the name becomes a further part.
std::string secret_named(std::string name) {
  for (const std::string_view mark : {":parameter/", ":secret:"}) {
    if (const std::size_t at = name.find(mark); at != name.npos) name.erase(0, at + mark.size());
  }
  std::ranges::replace(name, ':', '/');
  name.erase(0, name.find_first_not_of('/'));
  return name.substr(0, name.find_last_not_of('/') + 1);
}

// ECS ignores the HEALTHCHECK of images.
void read_health_options(ContainerFields& defined, container::ContainerOptions& options) {
  ObjectReader in(defined, "healthCheck");
  if (in.is_missing()) return;
  options.health = {.test = in.texts("command"),
                    .interval = in.seconds("interval", 30),
                    .timeout = in.seconds("timeout", 5),
                    .start_period = in.seconds("startPeriod", 0),
                    .retries = in.whole("retries", 3, 10)};
  if (options.health->test.empty())
    in.fatal("command", "is a list that begins with CMD or CMD-SHELL");
  in.finish();
}

void read_linux_parameters(ContainerFields& defined, container::ContainerOptions& options) {
  FieldReader<linux_fields> in(defined, "linuxParameters");
  ObjectReader capabilities(in, "capabilities");
  options.cap_add = capabilities.texts("add");
  options.cap_drop = capabilities.texts("drop");
  options.init = in.truth("initProcessEnabled", false);
  options.shm_size = in.whole("sharedMemorySize", 0, INT32_MAX) * double{1 << 20};
  in.each("tmpfs", [&](const Json& item, const std::string& at) {
    ObjectReader tmpfs(item, at, in.findings());
    std::string text = "size=" + std::to_string(tmpfs.whole("size", 0, INT32_MAX)) + "m";
    for (const std::string& option : tmpfs.texts("mountOptions")) text += "," + option;
    options.tmpfs.push_back({tmpfs.text("containerPath"), text});
    tmpfs.finish();
  });
  in.each("devices", [&](const Json& item, const std::string& at) {
    ObjectReader device(item, at, in.findings());
    std::string rights;
    for (const std::string& right : device.texts("permissions")) rights += right.substr(0, 1);
    options.devices.push_back({device.text("hostPath"), device.text("containerPath"), rights});
  });
}

container::ContainerOptions read_container_options(ContainerFields& in) {
  container::ContainerOptions options{
      .tty = in.truth("pseudoTerminal", false),
      .stdin_open = in.truth("interactive", false),
      .privileged = in.truth("privileged", false),
      .read_only = in.truth("readonlyRootFilesystem", false),
      .security_options = in.texts("dockerSecurityOptions"),
      .sysctls = pairs_of(in, "systemControls", "namespace", "value"),
      .dns = in.texts("dnsServers"),
      .dns_search = in.texts("dnsSearchDomains"),
      .log_driver = ObjectReader(in, "logConfiguration").text("logDriver")};
  in.each("extraHosts", [&](const Json& item, const std::string& at) {
    ObjectReader host(item, at, in.findings());
    options.extra_hosts.push_back({host.text("hostname"), host.text("ipAddress")});
  });
  in.each("ulimits", [&](const Json& item, const std::string& at) {
    ObjectReader limit(item, at, in.findings());
    options.ulimits.push_back(
        {limit.text("name"), limit.number("softLimit", 0), limit.number("hardLimit", 0)});
  });
  read_health_options(in, options);
  read_linux_parameters(in, options);
  return options;
}

ExitRule read_exit_rule(ContainerFields& defined) {
  const auto within_a_year = [](std::uint32_t seconds) {
    return std::chrono::seconds(std::min(seconds, 365u * 24 * 3600));
  };
  ExitRule rule{.time_max = within_a_year(defined.whole("startTimeout", 0, INT32_MAX))};
  ObjectReader in(defined, "restartPolicy");
  if (!in.truth("enabled", false)) return rule;
  rule.run_min = within_a_year(std::max(in.whole("restartAttemptPeriod", 300, INT32_MAX), 1u));
  in.each("ignoredExitCodes", [&](const Json& code, const std::string&) {
    if (!code.is_number_integer() || code < 0 || code > 255)
      return in.fatal("ignoredExitCodes", "has numbers from 0 to 255");
    rule.final_codes.push_back(code.get<std::uint32_t>());
  });
  in.finish();
  return rule;
}

}  // namespace

ContainerSettings read_container_settings(ContainerFields& in, const SharedSettings& shared) {
  ContainerSettings own{.options = read_container_options(in), .exit_rule = read_exit_rule(in)};
  in.each("mountPoints", [&](const Json& item, const std::string& at) {
    ObjectReader point(item, at, in.findings());
    const auto found = shared.volumes().find(point.text("sourceVolume"));
    if (found == shared.volumes().end())
      return point.fatal("sourceVolume", "is not among the volumes");
    VolumeMount& mount = own.mounts.emplace_back(found->second);
    mount.target = point.text("containerPath");
    mount.read_only = point.truth("readOnly", false);
  });
  in.each("volumesFrom", [&](const Json& item, const std::string& at) {
    ObjectReader from(item, at, in.findings());
    own.volumes_from[from.text("sourceContainer")] = from.truth("readOnly", false);
  });
  for (const auto& [variable, source] : pairs_of(in, "secrets", "name", "valueFrom"))
    own.secrets.push_back({.name = secret_named(source), .variable = variable});
  return own;
}

void report_container_losses(const container::Losses& losses, const std::string& place,
                             Findings& findings) {
  using container::Option;
  const Json no_fields = Json::object();
  ObjectReader in(no_fields, place, findings);
  container::report_losses(losses, container::LossAudience::api, in,
                           {{Option::health, "healthCheck/command"},
                            {Option::privileged, "privileged"},
                            {Option::cap_add, "linuxParameters/capabilities/add"},
                            {Option::cap_drop, "linuxParameters/capabilities/drop"},
                            {Option::security_options, "dockerSecurityOptions"},
                            {Option::ulimits, "ulimits"},
                            {Option::devices, "linuxParameters/devices"},
                            {Option::tmpfs, "linuxParameters/tmpfs"},
                            {Option::sysctls, "systemControls"},
                            {Option::extra_hosts, "extraHosts"},
                            {Option::log_driver, "logConfiguration/logDriver"}});
}

}  // namespace cluster::ecs
