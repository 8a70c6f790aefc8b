#include "adapters/v1client/executor_settings.hpp"

#include <cstdlib>
#include <utility>

namespace cluster::v1client {

namespace {

constexpr std::pair<const char*, double> units[] = {  // In milliseconds.
    {"ns", 1e-6},  {"us", 1e-3},   {"ms", 1},        {"secs", 1e3},
    {"mins", 6e4}, {"hrs", 3.6e6}, {"days", 8.64e7}, {"weeks", 6.048e8}};

}  // namespace

Result<std::chrono::milliseconds> parse_mesos_duration(const std::string& text) {
  char* end = nullptr;
  const double number = std::strtod(text.c_str(), &end);
  for (const auto& [name, factor] : units) {
    const double milliseconds = number * factor;
    if (end == text.c_str() || std::string(end) != name) continue;
    if (!(milliseconds >= 0 && milliseconds < 1e15)) break;
    return std::chrono::milliseconds(static_cast<std::int64_t>(milliseconds));
  }
  return Error{Errc::invalid_argument,
               "'" + text + "' is no duration; an example of one is \"5secs\""};
}

Result<ExecutorSettings> read_executor_settings(const Environment& variable) {
  std::string missing;
  const auto read = [&](const char* name, bool is_required) {
    const char* const value = variable(name);
    if (value == nullptr && is_required) missing += std::string(missing.empty() ? "" : ", ") + name;
    return std::string(value == nullptr ? "" : value);
  };
  ExecutorSettings settings{.framework_id = read("MESOS_FRAMEWORK_ID", true),
                            .executor_id = read("MESOS_EXECUTOR_ID", true),
                            .agent_id = read("MESOS_SLAVE_ID", true),
                            .token = read("MESOS_EXECUTOR_AUTHENTICATION_TOKEN", false),
                            .has_checkpoint = read("MESOS_CHECKPOINT", false) == "1"};
  std::string agent = read("MESOS_AGENT_ENDPOINT", false);
  // "slave(1)@10.0.0.1:5051", which agents have always set.
  if (agent.empty()) agent = read("MESOS_SLAVE_PID", true);
  if (!missing.empty()) {
    return Error{Errc::invalid_argument,
                 "an agent has to start this executor: the environment lacks " + missing};
  }
  auto endpoint = parse_endpoint(agent.substr(agent.find('@') + 1));
  if (!endpoint) return std::move(endpoint).error();
  settings.agent = *std::move(endpoint);
  // A framework may pass its own TLS settings on, but an executor's private endpoint has no TLS.
  if (read("CLUSTER_AGENT_SCHEME", false) != "http") {
    auto tls = read_tls_settings(variable);
    if (!tls) return std::move(tls).error();
    settings.tls = *std::move(tls);
  }

  const std::pair<const char*, std::chrono::milliseconds*> durations[] = {
      {"MESOS_RECOVERY_TIMEOUT", &settings.recovery_timeout},
      {"MESOS_SUBSCRIPTION_BACKOFF_MAX", &settings.backoff_max},
      {"MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD", &settings.shutdown_grace_period}};
  for (const auto& [name, value] : durations) {
    const std::string text = read(name, false);
    if (text.empty()) continue;
    auto duration = parse_mesos_duration(text);
    if (!duration) {
      return Error{Errc::invalid_argument, std::string(name) + ": " + duration.error().context};
    }
    *value = *duration;
  }
  return settings;
}

}  // namespace cluster::v1client
