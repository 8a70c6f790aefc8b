// Health checks of a container, and what happens before its end.
#include <algorithm>
#include <limits>
#include <sstream>
#include <utility>

#include "adapters/import/kubernetes/kubernetes_pod.hpp"
#include "base/text/parse.hpp"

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

struct StopCommand {
  Duration pause{};  // That of a `sleep` at its end.
  bool does_more = false;
};

StopCommand read_stop_command(std::vector<std::string> words) {
  if (words.size() == 3 && is_shell_line({words[0], words[1]})) {
    std::istringstream line(words[2].substr(0, words[2].find_last_not_of("; \n") + 1));
    words.clear();
    for (std::string word; line >> word;) words.push_back(word);
    if (!words.empty() && words.front() == "exec") words.erase(words.begin());
  }
  if (words.size() < 2 || !words[words.size() - 2].ends_with("sleep"))
    return {.does_more = !words.empty()};
  std::string_view unit = words.back();
  double seconds = take_number<double>(unit).value_or(-1);
  if (unit == "m") seconds *= 60;
  const bool is_time =
      seconds >= 0 && seconds <= 3600 && (unit.empty() || unit == "s" || unit == "m");
  if (!is_time) return {.does_more = true};
  return {
      .pause =
          std::chrono::round<std::chrono::milliseconds>(std::chrono::duration<double>(seconds)),
      .does_more = words.size() > 2 || !has_word("sleep /bin/sleep /usr/bin/sleep", words.front())};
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
  if (start && !life && readiness) {
    of_start.findings().push_back(
        {of_start.place(), "is not run; the readinessProbe alone says when the task has started"});
  } else if (start && !life) {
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
  const std::chrono::seconds pause(
      FieldReader<sleep_action_fields>(before, "sleep").whole("seconds", 0, 3600));
  const StopCommand command =
      read_stop_command(FieldReader<exec_fields>(before, "exec").texts("command"));
  // A pause before the end lets clients turn to other instances.
  settings.stop_delay = std::max<Duration>({settings.stop_delay, pause, command.pause});
  if (command.does_more)
    of.refuse("preStop",
              "has a command that is not run; a task can react to the signal that ends it");
}

}  // namespace cluster::importing::kubernetes
