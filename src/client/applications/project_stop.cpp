// `ProjectApi::stop`. A stopped service is scaled to 0.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "api/model/format.hpp"
#include "client/applications/application_run.hpp"
#include "client/applications/service_states.hpp"
#include "client/applications/transition_run.hpp"
#include "client/services/deployments.hpp"
#include "client/start.hpp"
#include "client/steps/on_thread.hpp"
#include "client/tasks/stranded_tasks.hpp"

namespace cluster::calls {
namespace {

// After a failover, all agents are disconnected for a moment.
constexpr Duration reconnection_wait = std::chrono::seconds(2);

class ProjectStop {
 public:
  explicit ProjectStop(TransitionRun& project) : project_(project) {}

  Result<ProjectTransition> run() {
    if (auto begun = project_.begin(); !begun) return begun.error();
    const ServiceOrder order = project_.order();
    std::erase_if(project_.open,
                  [&](const std::string& name) { return !must_stop(*project_.find(name), order); });
    return project_.complete({{.run = [&] { return pause_schedules(); }},
                              {.round = [&] { return stop_services(); }},
                              {.run = [&] { return check_stranded(); }}});
  }

 private:
  bool must_stop(const wire::ServiceRow& row, const ServiceOrder& order) {
    const std::string name = plain_service_name(row);
    const ServiceSettings settings = intended_settings(row);
    if (have_all_instances_exited(row)) return false;
    // Without instances, a deployment would succeed untested.
    if (project_.is_interruption()) {
      return !settings.every_agent && !is_deploying(row.record) &&
             (project_.cause == ScalingCause::dependency_update ||
              !order.dependencies(name).empty());
    }
    if (settings.every_agent)
      project_.failures.emplace(name, "it has every_agent, so only its removal stops it");
    // Only for 1.1.0: its masters scale a stopped service up again. Delete this failure.
    if (scales_from_zero(row) &&
        !await_format(project_.call, registry::format_of_safe_defaults).get())
      project_.failures.emplace(name,
                                "its scaling.min is 0, so masters of an earlier release may "
                                "start it again; upgrade them");
    return !settings.every_agent;
  }

  static bool scales_from_zero(const wire::ServiceRow& row) {
    const ScalingSettings scaling = intended_settings(row).scaling;
    return !scaling.rules.empty() && scaling.instances_min == 0;
  }

  // Scaling rules rest only after a stop, even if the service has no instances.
  bool is_stopped(const wire::ServiceRow& row) const {
    return row.record.instances == 0 &&
           (project_.is_interruption() || !scales_from_zero(row) || stop_of_service(row.record) ||
            project_.failures.contains(plain_service_name(row)));
  }

  // A schedule that was paused before gets no note, so it stays paused after a start.
  Result<void> pause_schedules() {
    if (!project_.includes_schedules()) return {};
    const auto schedules = project_.client.schedule_api().list().get();
    if (!schedules) return schedules.error();
    for (const ScheduleInfo& schedule : *schedules) {
      const std::string name(unqualified_name(schedule.name));
      if (schedule.is_paused) continue;
      if (auto noted = project_.set_note(stopped_schedule_prefix + name, "true"); !noted)
        return noted;
      if (const auto done = project_.client.schedule_api().pause(name).get(); !done)
        return done.error();
      project_.result.changed.push_back(name);
    }
    return {};
  }

  Result<bool> stop_services() {
    if (auto known = project_.read(); !known) return known.error();
    std::vector<wire::ServiceRow> remaining;
    for (const wire::ServiceRow& row : project_.services) {
      const std::string name = plain_service_name(row);
      // A simultaneous deployment has replaced the outdated version.
      if (project_.is_interruption() && is_deploying(row.record)) project_.open.erase(name);
      if (project_.open.contains(name) && is_stopped(row)) {
        const auto tasks = project_.client.task_api().list({.job = name, .open_only = true}).get();
        if (!tasks) return tasks.error();
        const auto is_late =
            tasks->empty() ? false : sequence_.is_overdue(project_.call, row.record);
        if (!is_late) return is_late.error();
        if (*is_late) {
          project_.failures[name] =
              fmt::format("task {} has not ended in its grace period; check agent {}",
                          tasks->front().id, tasks->front().agent);
        }
        if (tasks->empty() || *is_late) project_.open.erase(name);
      }
      if (project_.open.contains(name)) remaining.push_back(row);
    }
    if (remaining.empty()) return true;
    const auto needed = sequence_.needed(project_.call, project_.order(), remaining);
    if (!needed) return needed.error();
    if (!needed->empty()) note_silent_agents();
    for (const wire::ServiceRow& row : remaining) {
      const std::string name = plain_service_name(row);
      if (is_stopped(row) || (needed->contains(name) && !may_lose_files(name))) continue;
      const auto scaled = start(project_.client, change_service,
                                service_stop_request(row.record, project_.cause), {})
                              .get();
      if (!scaled) return scaled.error();
      project_.result.changed.push_back(name);
    }
    return project_.pause();
  }

  void note_silent_agents() {
    const auto agents = project_.client.agent_api().list().get();
    if (!agents) return silent_since_.clear();
    for (const AgentInfo& agent : *agents) {
      if (agent.is_connected || agent.state == AgentPresence::gone) {
        silent_since_.erase(agent.id.value());
      } else {
        silent_since_.emplace(agent.id.value(), project_.call.host().now());
      }
    }
  }

  // Such a service does not wait for its dependents: when its agents count as lost, it would start
  // elsewhere without its kept files.
  bool may_lose_files(const std::string& name) const {
    if (silent_since_.empty()) return false;
    const auto is_silent = [&](const TaskInfo& task) {
      const auto since = silent_since_.find(task.agent);
      return since != silent_since_.end() &&
             project_.call.host().now() - since->second >= reconnection_wait;
    };
    const auto tasks = project_.client.task_api().list({.job = name, .open_only = true}).get();
    if (!tasks || tasks->empty() || !std::ranges::all_of(*tasks, is_silent)) return false;
    const auto spec = project_.client.service_api().spec(name).get();
    if (!spec) return false;
    const TaskSettings& settings = spec->stages.front().settings;
    return settings.keep_files && settings.unreachable_max == Duration::zero();
  }

  Result<void> check_stranded() {
    if (project_.is_interruption()) return {};
    const auto tasks = find_stranded_tasks(project_.client);
    if (!tasks) return tasks.error();
    for (const TaskInfo& task : *tasks) {
      const std::string name = plain_service_of_task(task);
      const wire::ServiceRow* row = project_.find(name);
      if (row == nullptr || intended_settings(*row).every_agent) continue;
      if (project_.names.empty() || std::ranges::count(project_.names, name) > 0)
        project_.failures[name] = stranded_task_text(task);
    }
    return {};
  }

  TransitionRun& project_;
  StopSequence sequence_;
  std::map<std::string, Time> silent_since_;  // By the ids of agents.
};

Result<ProjectTransition> stop_project_call(const Call& call, const Client& client,
                                            const std::string& name,
                                            const ProjectTransitionOptions& options) {
  TransitionRun project(call, client, name, options.services, cause_of_transition(options));
  return ProjectStop(project).run();
}

}  // namespace

Result<ProjectTransition> stop_for_update(const ApplicationRun& run,
                                          std::vector<std::string> services) {
  if (services.empty()) return ProjectTransition();
  TransitionRun project(run.call, run.client, run.spec.project, std::move(services),
                        ScalingCause::dependency_update);
  return ProjectStop(project).run();
}

}  // namespace cluster::calls

namespace cluster {

Op<ProjectTransition> Client::ProjectApi::stop(std::string name,
                                               ProjectTransitionOptions options) const {
  return calls::start_on_thread(
      client_, calls::stop_project_call,
      ClientAccess::borrow(client_, client_.options_.cancel).with(client_.options_),
      std::move(name), std::move(options));
}

}  // namespace cluster
