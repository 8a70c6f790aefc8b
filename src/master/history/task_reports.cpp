#include "master/history/task_reports.hpp"

#include <algorithm>
#include <utility>

#include "master/history/trouble.hpp"
#include "master/state/event_rules.hpp"

namespace cluster::master {

std::optional<ExplainLoss> explanation_of_loss(const Parts& parts, WallTime now,
                                               const AgentId& agent, const TaskKey& key,
                                               const TaskStatus& report) {
  if (report.state != TaskState::failed) {
    return std::nullopt;
  }
  ExplainLoss command{.key = key, .report = report};
  command.report.agent = agent;
  command.report.data = Bytes();
  command.report.oom_kills = 0;
  if (report.at == WallTime{}) command.report.at = now;
  for (std::string* text : {&command.report.reason, &command.report.message}) {
    text->resize(std::min(text->size(), parts.options.limits.status_text_max));
  }
  const TaskRecord* task = registry::find_latest_task(parts.state, key);
  if (task == nullptr || !registry::explains_lost_task(*task, command.report)) return std::nullopt;
  return command;
}

void record_restart(const ClusterState& state, const TaskKey& key, const TaskStatus& last,
                    const TaskStatus& report, Effects& effects) {
  if (report.reason != "restarting") return;
  if (last.reason == report.reason && last.message == report.message) return;
  const TaskRecord* task = state.find(key);
  if (task == nullptr) return;
  EventFacts event = registry::event_about(state, *task, report);
  event.kind = "task_restarted";
  event.reason.clear();
  effects.propose(RecordEvents{{std::move(event)}});
}

void record_oom_kills(const ClusterState& state, const TaskKey& key,
                      const std::optional<TaskStatus>& last, const TaskStatus& report,
                      Effects& effects) {
  constexpr std::uint32_t kills_per_report_max = 100;
  const std::uint32_t known = last ? last->oom_kills : 0;
  if (report.oom_kills <= known) return;
  const TaskRecord* task = state.find(key);
  if (task == nullptr) return;
  if (!last && trouble::may_have_event(state, *task, trouble::task_oom_killed)) return;
  EventFacts event = registry::event_about(state, *task, report);
  event.kind = trouble::task_oom_killed;
  event.reason.clear();
  event.message = "one of its processes ran out of memory and was killed";
  RecordEvents kills;
  kills.events.assign(std::min(report.oom_kills - known, kills_per_report_max), event);
  effects.propose(std::move(kills));
}

}  // namespace cluster::master
