// Health checks and readiness checks of an app.
#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

#include "adapters/marathon/conversion/conversion_parts.hpp"

namespace cluster::marathon {
namespace {

constexpr int status_first = 200;  // A check succeeds with these.
constexpr int status_last = 399;

void read_port(ObjectReader& in, std::string_view field, std::size_t index, const Conversion& to,
               HealthCheck& check) {
  const auto& ports = to.stage.settings.network.ports;
  if (index >= ports.size()) return in.refuse(field, "names no port of the app");
  check.port = ports[index].port != 0 ? ports[index].port : to.machine_ports[index];
  if (check.port == 0) check.port_index = static_cast<std::uint16_t>(index);
}

std::optional<CheckKind> kind_of(std::string_view protocol) {
  if (protocol.starts_with("MESOS_")) protocol.remove_prefix(6);
  if (protocol == "HTTP") return CheckKind::http;
  if (protocol == "HTTPS") return CheckKind::https;
  if (protocol == "TCP") return CheckKind::tcp;
  if (protocol == "COMMAND") return CheckKind::command;
  return std::nullopt;
}

void read_check_command(ObjectReader& in, HealthCheck& check, Conversion& to) {
  const Json* command = in.take("command");
  if (command == nullptr) return in.refuse("command", "is missing");
  std::string line;
  if (command->is_string()) {
    line = command->get<std::string>();
  } else {
    line = FieldReader<command_fields>(*command, in.place_of("command"), to.findings).text("value");
  }
  check.command = {"/bin/sh", "-c", std::move(line)};
}

void read_health_check(const Json& item, const std::string& place, Conversion& to) {
  constexpr double delay = 15;
  constexpr double grace = 300;
  constexpr double interval = 60;
  constexpr double timeout = 20;
  constexpr std::uint32_t failures = 3;
  FieldReader<health_check_fields> in(item, place, to.findings);
  HealthCheck check{.delay = in.seconds("delaySeconds", delay),
                    .grace = in.seconds("gracePeriodSeconds", grace)};
  read_check_times(in, interval, timeout, check);
  const std::string protocol = in.text("protocol", "HTTP");
  const auto kind = kind_of(protocol);
  if (!kind)
    return in.refuse("protocol", "is HTTP, HTTPS, TCP or COMMAND, also with MESOS_ before it");
  check.kind = *kind;
  const bool is_web = check.kind == CheckKind::http || check.kind == CheckKind::https;
  const std::string path = in.text("path", "/");
  if (is_web) check.path = path;
  const std::uint32_t port = in.whole("port", 0, std::numeric_limits<std::uint16_t>::max());
  const std::uint32_t index = in.whole("portIndex", 0, 1000);
  if (check.kind == CheckKind::command) {
    read_check_command(in, check, to);
  } else {
    check.port = static_cast<std::uint16_t>(port);
    if (port == 0) read_port(in, "portIndex", index, to, check);
    in.take("command");
  }
  // 0: an unhealthy instance runs on.
  check.failures_max = in.whole("maxConsecutiveFailures", failures, 1'000'000);
  if (check.failures_max == 0) {
    check.purpose = CheckPurpose::readiness;
    check.failures_max = 1;
  }
  if (in.text("ipProtocol", "IPv4") != "IPv4") in.refuse("ipProtocol", "is IPv4");
  to.stage.settings.checks.push_back(std::move(check));
}

void read_readiness_check(const Json& item, const std::string& place, Conversion& to) {
  constexpr double interval = 30;
  constexpr double timeout = 10;
  FieldReader<readiness_fields> in(item, place, to.findings);
  HealthCheck check{.kind = CheckKind::http,
                    .purpose = CheckPurpose::readiness,
                    .path = in.text("path", "/"),
                    .failures_max = 1};
  read_check_times(in, interval, timeout, check);
  const std::string protocol = in.text("protocol", "HTTP");
  if (protocol == "HTTPS") check.kind = CheckKind::https;
  if (protocol != "HTTP" && protocol != "HTTPS") in.refuse("protocol", "is HTTP or HTTPS");
  const std::string name = port_name(in.text("portName", "http-api"));
  const auto& ports = to.stage.settings.network.ports;
  const auto port = std::ranges::find(ports, name, &PortMapping::name);
  read_port(in, "portName", static_cast<std::size_t>(port - ports.begin()), to, check);
  in.each("httpStatusCodesForReady", [&](const Json& status, const std::string& at) {
    const bool is_good =
        status.is_number_integer() && status >= status_first && status <= status_last;
    if (!is_good) to.findings.push_back({at, "is a status from 200 to 399"});
  });
  to.stage.settings.checks.push_back(std::move(check));
}

}  // namespace

void read_check_times(ObjectReader& in, double interval, double timeout, HealthCheck& check) {
  constexpr Duration shortest = std::chrono::milliseconds(100);
  constexpr Duration longest = std::chrono::hours(365 * 24);
  check.interval = std::max(in.seconds("intervalSeconds", interval), shortest);
  check.timeout = in.seconds("timeoutSeconds", timeout);
  if (check.timeout == Duration()) check.timeout = longest;
}

void read_checks(ObjectReader& app, Conversion& to) {
  app.each("healthChecks",
           [&](const Json& item, const std::string& place) { read_health_check(item, place, to); });
  app.each("readinessChecks", [&](const Json& item, const std::string& place) {
    read_readiness_check(item, place, to);
  });
}

}  // namespace cluster::marathon
