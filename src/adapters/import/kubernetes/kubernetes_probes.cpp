// Health checks of a container, and what happens before its end.
#include <algorithm>
#include <charconv>
#include <limits>
#include <utility>

#include "adapters/import/kubernetes/kubernetes_pod.hpp"

namespace cluster::importing::kubernetes {
namespace {

constexpr std::uint32_t probed_port_most = std::numeric_limits<std::uint16_t>::max();

std::uint16_t port_of(ObjectReader& in, const PodContext& pod) {
  const Json* port = in.take("port");
  if (port == nullptr || !port->is_string()) {
    return static_cast<std::uint16_t>(in.whole("port", 0, probed_port_most));
  }
  const auto known = pod.port_names.find(port->get<std::string>());
  if (known != pod.port_names.end()) return known->second;
  return static_cast<std::uint16_t>(in.whole("port", 0, probed_port_most));
}

// Returns the check, or none if its kind is not supported.
std::optional<HealthCheck> read_probe(FieldReader<probe_fields>& in, CheckPurpose purpose,
                                      PodContext& pod) {
  if (in.is_missing()) return std::nullopt;
  accept_default(in, "successThreshold", 1);
  HealthCheck check{
      .purpose = purpose,
      .delay = in.seconds("initialDelaySeconds", 0),
      .grace = {},
      .interval = std::max<Duration>(in.seconds("periodSeconds", 10), std::chrono::seconds(1)),
      .timeout = std::max<Duration>(in.seconds("timeoutSeconds", 1), std::chrono::seconds(1)),
      .failures_max = std::max(in.whole("failureThreshold", 3, 1'000'000), 1u)};
  if (FieldReader<http_get_fields> http(in, "httpGet"); !http.is_missing()) {
    check.kind = http.text("scheme", "HTTP") == "HTTPS" ? CheckKind::https : CheckKind::http;
    check.path = http.text("path", "/");
    if (!check.path.starts_with('/')) check.path.insert(0, "/");
    check.port = port_of(http, pod);
  } else if (FieldReader<tcp_socket_fields> tcp(in, "tcpSocket"); !tcp.is_missing()) {
    check.kind = CheckKind::tcp;
    check.port = port_of(tcp, pod);
  } else if (FieldReader<exec_fields> command(in, "exec"); !command.is_missing()) {
    check.command = command.texts("command");
  } else {
    return std::nullopt;  // The reader reports its kind.
  }
  if (check.kind == CheckKind::command || check.port != 0) return check;
  pod.findings.push_back({in.place(), "names no port, and was left out"});
  return std::nullopt;
}

}  // namespace

std::vector<HealthCheck> read_probes(FieldReader<container_fields>& in, PodContext& pod) {
  FieldReader<probe_fields> of_start(in, "startupProbe");
  FieldReader<probe_fields> of_life(in, "livenessProbe");
  FieldReader<probe_fields> of_readiness(in, "readinessProbe");
  auto start = read_probe(of_start, CheckPurpose::readiness, pod);
  auto life = read_probe(of_life, CheckPurpose::liveness, pod);
  auto readiness = read_probe(of_readiness, CheckPurpose::readiness, pod);
  // While a container starts, its other probes do not count.
  if (start && life) life->grace = start->interval * start->failures_max + start->delay;
  if (start && !life) {
    of_start.findings().push_back(
        {of_start.place(),
         "became a check whether the task is ready, which goes on after the start"});
  }
  std::vector<HealthCheck> checks;
  if (life) checks.push_back(*std::move(life));
  if (readiness) checks.push_back(*std::move(readiness));
  if (start && checks.empty()) checks.push_back(*std::move(start));
  return checks;
}

void read_lifecycle(FieldReader<container_fields>& in, PodContext& pod, bool is_main) {
  FieldReader<lifecycle_fields> of(in, "lifecycle");
  if (of.is_missing()) return;
  TaskSettings& settings = pod.stage.settings;
  if (const std::string signal = of.text("stopSignal"); !signal.empty()) {
    if (is_main) settings.stop_signal = signal;
    if (!is_main) of.refuse("stopSignal", "is supported only for the first container");
  }
  FieldReader<pre_stop_fields> before(of, "preStop");
  if (before.is_missing()) return;
  std::uint32_t seconds =
      FieldReader<sleep_action_fields>(before, "sleep").whole("seconds", 0, 3600);
  const std::vector<std::string> command =
      FieldReader<exec_fields>(before, "exec").texts("command");
  // A pause before the end lets clients turn to other instances.
  std::string line;
  for (const std::string& word : command) line += word + " ";
  const std::size_t digits = line.find_first_of("0123456789");
  const bool is_sleep = line.find("sleep") != line.npos && digits != line.npos &&
                        line.find_first_of(";&|", digits) == line.npos;
  if (is_sleep) std::from_chars(line.data() + digits, line.data() + line.size(), seconds);
  if (seconds > 0 && seconds <= 3600) {
    settings.stop_delay = std::max<Duration>(settings.stop_delay, std::chrono::seconds(seconds));
  } else if (!command.empty()) {
    of.refuse("preStop", "was not converted; a task can react to the signal that ends it");
  }
}

}  // namespace cluster::importing::kubernetes
