#include "adapters/docker/engine/container.hpp"

#include <algorithm>
#include <utility>

#include "base/field_json.hpp"
#include "base/reasons/sentences.hpp"
#include "base/text/parse.hpp"

namespace cluster::docker {
namespace {

constexpr std::size_t container_tasks_max = 10;

std::uint32_t number_in_reason(const TypedReason& reason, const std::string& name) {
  const std::string text = reason.value(name);
  std::string_view digits = text;
  return take_number<std::uint32_t>(digits).value_or(0);
}

void record_exit(Container& container, const TaskInfo& task) {
  const bool was_between_runs =
      container.phase == ContainerPhase::restarting && task.state == TaskState::killed;
  container.phase = ContainerPhase::exited;
  container.finished = stamp_of(task.updated_at);
  container.is_out_of_memory = task.reason == "memory_limit";
  container.address.clear();
  if (!container.health.empty()) container.health = "unhealthy";
  if (has_failed_to_launch(task)) {
    container.error = launch_error_text(task.message, task.detail);
    container.exit_code = task.detail == reasons::program_not_found        ? 127
                          : task.detail == reasons::program_not_executable ? 126
                                                                           : 128;
  } else if (task.exit) {
    container.exit_code = exit_code_of(*task.exit);
  } else {
    if (!was_between_runs) container.exit_code = task.state == TaskState::killed ? 137 : 255;
    container.error = task.message;
  }
}

}  // namespace

std::string encode_container(const Container& container) {
  return fields::text_with_newer(container);
}

Result<Container> decode_container(std::string_view json, std::uint64_t revision) {
  auto container = fields::read_with_newer<Container>(json, "a container's record");
  if (container) container->revision = revision;
  return container;
}

Json endpoint_of(const Container& container, const std::string& network_id) {
  const auto found = container.endpoints.find(network_id);
  return parse_object(found == container.endpoints.end() ? "{}" : found->second);
}

Json health_of(const Container& container) {
  Json health = {{"Status", container.health}, {"FailingStreak", 0}, {"Log", Json::array()}};
  const std::string& report = container.check_failure;
  if (report.empty()) return health;
  const std::string time = time_text(time_of(container.checked));
  const TypedReason failure = reasons::of_status("", report);
  health["FailingStreak"] = std::max(number_in_reason(failure, "failures"), 1U);
  health["Log"].push_back({{"Start", time},
                           {"End", time},
                           {"ExitCode", std::max(number_in_reason(failure, "exit_code"), 1U)},
                           {"Output", report}});
  return health;
}

std::uint32_t exit_code_of(const TaskExit& exit) {
  return static_cast<std::uint32_t>(exit.signal != 0 ? 128 + exit.signal : exit.code);
}

std::string launch_error_text(const std::string& message, const TypedReason& reason) {
  const std::string start = message.substr(0, message.size() - reason.value("error").size());
  if (reason == reasons::program_not_found) return start + "executable file not found";
  return reason == reasons::program_not_executable ? start + "permission denied" : message;
}

bool has_failed_to_launch(const TaskInfo& task) {
  return task.reason == "launch_failed" || task.state == TaskState::error;
}

std::vector<std::string> follow_task(Container& container, const TaskInfo& task) {
  std::vector<std::string> actions;
  if (!container.is_active()) return actions;
  const bool has_ended = is_terminal(task.state);
  const bool runs = task.state == TaskState::running;
  const bool has_run = runs || (has_ended && task.exit && !has_failed_to_launch(task));
  const bool is_new = std::ranges::count(container.tasks, task.id) == 0;
  if (!task.agent.empty() && (has_run || (has_ended && container.agent.empty()))) {
    container.agent = task.agent;
    container.host = task.hostname;
  }
  if (has_run && is_new) {
    if (container.tasks.size() >= container_tasks_max)
      container.tasks.erase(container.tasks.begin());
    container.tasks.push_back(task.id);
  }
  const bool is_between_runs =
      task.reason == "restarting" || (is_new && !has_run && container.is_running());
  if (has_run && !is_between_runs &&
      (is_new || (runs && container.phase != ContainerPhase::running))) {
    container.phase = ContainerPhase::running;
    container.started = stamp_of(is_new ? task.launched_at : task.updated_at);
    container.exit_code = 0;
    actions.emplace_back("start");
  }
  container.restarts = std::max(container.restarts, number_in_reason(task.detail, "restarts"));
  if (has_ended || is_between_runs || is_new) container.is_paused = false;
  if (has_ended) {
    const bool was_running = container.is_running();
    record_exit(container, task);
    if (container.is_out_of_memory) actions.emplace_back("oom");
    if (was_running) actions.emplace_back("die");
  } else if (is_between_runs) {
    container.finished = stamp_of(task.updated_at);
    const std::uint32_t signal = number_in_reason(task.detail, "signal");
    container.exit_code = signal != 0 ? 128 + signal : number_in_reason(task.detail, "exit_code");
    if (std::exchange(container.phase, ContainerPhase::restarting) == ContainerPhase::running)
      actions.emplace_back("die");
  } else if (runs) {
    container.address = task.address;
    const bool has_failed = task.detail.values.contains("check");
    const std::string health = task.ready == true ? "healthy"
                               : has_failed       ? "unhealthy"
                                                  : "starting";
    const std::string report = health == "unhealthy" ? task.message : "";
    if (std::exchange(container.check_failure, report) != report)
      container.checked = stamp_of(task.updated_at);
    if (task.ready && std::exchange(container.health, health) != health && health != "starting")
      actions.push_back("health_status: " + health);
  }
  return actions;
}

}  // namespace cluster::docker
