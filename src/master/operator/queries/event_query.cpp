#include "master/operator/queries/event_query.hpp"

#include <algorithm>
#include <set>
#include <span>
#include <tuple>
#include <utility>

#include "base/task/framework_names.hpp"
#include "cluster/project_names.hpp"
#include "formats/sentences/history_texts.hpp"
#include "master/operator/request.hpp"
#include "master/state/event_rules.hpp"

namespace cluster::operators {
namespace {

struct EventKind {
  std::string_view name;
  EventSeverity severity = EventSeverity::info;
};
constexpr EventKind event_kinds[] = {{"agent_activated"},
                                     {"agent_deactivated"},
                                     {"agent_disconnected", EventSeverity::warning},
                                     {"agent_disk_failed", EventSeverity::error},
                                     {"agent_disk_recovered"},
                                     {"agent_disk_stalled", EventSeverity::error},
                                     {"agent_drained"},
                                     {"agent_draining"},
                                     {"agent_joined"},
                                     {"agent_removed", EventSeverity::warning},
                                     {"agent_returned"},
                                     {"agent_unreachable", EventSeverity::error},
                                     {"backup_damaged", EventSeverity::error},
                                     {"backup_failed", EventSeverity::warning},
                                     {"backup_resumed"},
                                     {"deployment_cancelled"},
                                     {"deployment_failed", EventSeverity::error},
                                     {"deployment_paused"},
                                     {"deployment_promoted"},
                                     {"deployment_resumed"},
                                     {"deployment_rolled_back", EventSeverity::warning},
                                     {"deployment_started"},
                                     {"deployment_succeeded"},
                                     {"job_failed", EventSeverity::error},
                                     {"job_skipped"},
                                     {"job_stopped"},
                                     {"job_waiting", EventSeverity::warning},
                                     {"leader_elected", EventSeverity::warning},
                                     {"master_disk_fault", EventSeverity::error},
                                     {"master_disk_recovered"},
                                     {"pool_machine_added"},
                                     {"pool_machine_lost", EventSeverity::warning},
                                     {"pool_machine_removed"},
                                     {"pool_machine_unknown", EventSeverity::warning},
                                     {"pool_problem", EventSeverity::warning},
                                     {"restore_cancelled", EventSeverity::warning},
                                     {"restore_failed", EventSeverity::error},
                                     {"restore_started"},
                                     {"restore_succeeded", EventSeverity::warning},
                                     {"schedule_delayed", EventSeverity::warning},
                                     {"schedule_skipped", EventSeverity::warning},
                                     {"service_changed"},
                                     {"service_crash_loop", EventSeverity::error},
                                     {"service_not_scaled"},
                                     {"service_removed"},
                                     {"service_scaled"},
                                     {"service_stable"},
                                     {"task_exited", EventSeverity::warning},
                                     {"task_failed", EventSeverity::error},
                                     {"task_lost", EventSeverity::error},
                                     {"task_oom_killed", EventSeverity::warning},
                                     {"task_preempted", EventSeverity::warning},
                                     {"task_ready"},
                                     {"task_restarted", EventSeverity::warning},
                                     {"task_resumed"},
                                     {"task_stopped"},
                                     {"task_unready", EventSeverity::warning}};
static_assert(std::ranges::is_sorted(event_kinds, {}, &EventKind::name));

EventSeverity severity_of_kind(std::string_view kind) {
  const auto* found = std::ranges::lower_bound(event_kinds, kind, {}, &EventKind::name);
  const bool is_known = found != std::end(event_kinds) && found->name == kind;
  return is_known ? found->severity : EventSeverity::info;
}

bool is_of_event_kind(std::string_view kind, std::string_view wanted) {
  return wanted.empty() || kind == wanted || kind.substr(0, kind.find('_')) == wanted;
}

std::string project_name_of(const EventFacts& event) {
  if (registry::is_cluster_event(event)) return {};
  const std::string_view project = registry::project_of_event(event);
  return std::string(project.empty() ? default_project : project);
}

// Whoever may view anything may also list agents and masters.
bool may_see_event(const EventFacts& event, const registry::CallerRights& rights) {
  if (registry::is_cluster_event(event)) return true;
  const std::string& job = event.job.empty() ? event.service : event.job;
  return rights.allows(
      Right::view, {.role = event.role,
                    .job = job.empty() ? name_in_framework(event.framework, event.framework) : job,
                    .is_job = !job.empty()});
}

// The name of a job is free text, and may look like one of another project.
bool is_event_of_job(const EventFacts& event, const std::string& job) {
  return job == event.job ||
         (job == event.job_name && project_of_name(job) == project_of_name(event.job));
}

bool is_selected_event(const EventRecord& row, const wire::GetEventHistory& request) {
  const EventHistoryOptions& filter = request.filter;
  const EventFacts& event = row.first;
  return row.revision > filter.after && (!filter.since || row.last_at >= *filter.since) &&
         (!filter.until || event.at < *filter.until) &&
         (filter.service.empty() || filter.service == event.service) &&
         (filter.job.empty() || is_event_of_job(event, filter.job)) &&
         (request.project.empty() || request.project == project_name_of(event)) &&
         is_of_event_kind(event.kind, filter.kind) &&
         severity_of_kind(event.kind) >= filter.severity;
}

RecordedEvent shown_event(const EventRecord& row, bool sees_all) {
  const EventFacts& event = row.first;
  RecordedEvent shown{.id = std::to_string(row.position) + "." + std::to_string(row.index),
                      .at = event.at,
                      .last_at = row.last_at,
                      .count = row.count,
                      .kind = event.kind,
                      .severity = severity_of_kind(event.kind),
                      .reason = event.reason,
                      .message = event.message,
                      .actor = event.actor,
                      .project = project_name_of(event),
                      .service = event.service,
                      .version = event.version,
                      .job = event.job,
                      .framework = event.framework,
                      .task = event.task,
                      .last_task = row.last_task,
                      .agent = event.agent,
                      .hostname = event.hostname};
  // These store a volume in the place of the job (master/history/volume_events.hpp).
  if (is_of_event_kind(event.kind, "backup") || is_of_event_kind(event.kind, "restore"))
    shown.job.clear();
  if (event.task.empty()) shown.message = reasons::loss_for_agent(std::move(shown.message));
  if (!event.actor.empty() && reasons::is_plain_stop(event.message)) shown.message.clear();
  if (sees_all) return shown;
  // Only the audit trail names those who operate agents, and a preemption names another job.
  if (registry::is_cluster_event(event) || event.kind == "task_lost") shown.actor.clear();
  if (event.kind == "task_preempted") shown.message = "its resources were needed for other work";
  return shown;
}

}  // namespace

wire::AdminBody event_history(const View& view, const wire::GetEventHistory& request,
                              const registry::CallerRights& rights) {
  const EventHistoryOptions& filter = request.filter;
  const auto is_named = [&](const EventKind& kind) {
    return is_of_event_kind(kind.name, filter.kind);
  };
  if (std::ranges::none_of(event_kinds, is_named)) {
    return failure(Errc::invalid_argument,
                   "there are no events of kind " + filter.kind +
                       "; use agent, backup, deployment, job, leader, pool, restore, schedule, "
                       "service, task, or one kind such as task_failed");
  }
  std::set<std::string> agents{filter.agent};
  if (filter.agent.find(':') != std::string::npos) {
    for (const auto& [id, agent] : view.state.agents) {
      if (to_string(agent.endpoint) == filter.agent) agents.insert(id.value());
    }
  }
  std::vector<const EventRecord*> rows;
  for (const auto& [key, row] : view.state.events) {
    const bool is_there = filter.agent.empty() || filter.agent == row.first.hostname ||
                          agents.contains(row.first.agent);
    if (is_there && is_selected_event(row, request) && may_see_event(row.first, rights)) {
      rows.push_back(&row);
    }
  }
  // The limit goes by the latest repeat, so that a crash loop that began long ago is listed.
  std::ranges::sort(rows, {}, [](const EventRecord* row) {
    return std::tuple(row->last_at, row->revision, row->index);
  });
  const auto listed = std::span(rows).last(std::min<std::size_t>(rows.size(), filter.limit));
  std::ranges::sort(listed, {}, [](const EventRecord* row) {
    return std::tuple(row->first.at, row->position, row->index);
  });
  EventHistory history{.omitted = rows.size() - listed.size(),
                       .position = view.state.applied.value()};
  const bool sees_all = rights.allows(Right::view, {});
  for (const EventRecord* row : listed) history.events.push_back(shown_event(*row, sees_all));
  return history;
}

}  // namespace cluster::operators
