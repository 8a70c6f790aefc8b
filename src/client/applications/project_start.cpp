// `ProjectApi::start`. It undoes a stop, and runs exited services again.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "client/applications/application_order.hpp"
#include "client/applications/application_run.hpp"
#include "client/applications/rollout_tasks.hpp"
#include "client/applications/service_states.hpp"
#include "client/applications/transition_run.hpp"
#include "client/services/deployments.hpp"
#include "client/start.hpp"
#include "client/steps/on_thread.hpp"
#include "client/tasks/stranded_tasks.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

constexpr Duration dependency_wait_after_interruption = std::chrono::seconds(30);

class ProjectStart {
 public:
  explicit ProjectStart(TransitionRun& project) : project_(project) {}

  Result<ProjectTransition> run() {
    if (auto begun = project_.begin(); !begun) return begun.error();
    const ServiceOrder order = project_.order();
    for (const std::string& name : project_.names)
      project_.open.merge(order.all_dependencies(name));
    std::erase_if(project_.open, [&](const std::string& name) {
      const wire::ServiceRow* row = project_.find(name);
      if (row == nullptr || !must_start(*row)) return true;
      // Whoever has stopped the project during its update does not want a part of it back.
      return project_.cause == ScalingCause::dependency_update &&
             has_stopped_dependency(name, order);
    });
    if (!project_.is_interruption()) warn_of_stranded();
    return project_.complete(
        {{.round = [&] { return start_services(); }}, {.run = [&] { return resume_schedules(); }}});
  }

 private:
  bool has_stopped_dependency(const std::string& service, const ServiceOrder& order) const {
    return std::ranges::any_of(order.all_dependencies(service), [&](const std::string& name) {
      const wire::ServiceRow* row = project_.find(name);
      const auto stop = row == nullptr ? std::nullopt : stop_of_service(row->record);
      return stop && stop->cause == ScalingCause::project_stop;
    });
  }

  bool must_start(const wire::ServiceRow& row) const {
    const auto stop = stop_of_service(row.record);
    if (project_.is_interruption()) return stop && stop->cause == project_.cause;
    return stop || have_all_instances_exited(row);
  }

  void warn_of_stranded() {
    const auto tasks = find_stranded_tasks(project_.client);
    if (!tasks) return;
    for (const TaskInfo& task : *tasks) {
      if (project_.open.contains(plain_service_of_task(task)))
        project_.result.warnings.push_back(stranded_task_text(task));
    }
  }

  Result<void> resume_schedules() {
    if (!project_.includes_schedules()) return {};
    const auto schedules = project_.client.schedule_api().list().get();
    if (!schedules) return schedules.error();
    for (const ScheduleInfo& schedule : *schedules) {
      const std::string name(unqualified_name(schedule.name));
      const std::string key = stopped_schedule_prefix + name;
      if (project_.notes[key].empty()) continue;
      if (schedule.is_paused) {
        if (const auto done = project_.client.schedule_api().resume(name).get(); !done)
          return done.error();
        project_.result.changed.push_back(name);
      }
      if (auto noted = project_.set_note(key, ""); !noted) return noted;
    }
    return {};
  }

  // A service that cannot start holds up only its dependents.
  Result<bool> start_services() {
    if (auto known = project_.read(); !known) return known.error();
    std::erase_if(project_.open,
                  [&](const std::string& name) { return project_.find(name) == nullptr; });
    const ServiceOrder order = project_.order();
    // The rows do not show the changes of this round, so its dependents wait for the next.
    const std::set<std::string> waiting = project_.open;
    for (const std::string& name : waiting) {
      const Result<bool> may = may_start(order, name, waiting);
      if (may && !*may) continue;
      const Result<void> done = may ? start_service(*project_.find(name)) : may.error();
      if (!done && (is_failover(done.error()) || project_.call.ended())) return done.error();
      if (!done) project_.failures[name] = done.error().context;
      project_.open.erase(name);
    }
    bool is_done = waiting.empty();
    for (const std::string& name : project_.result.changed) {
      if (project_.cause == ScalingCause::shutdown || !is_done) break;
      const Result<bool> runs = has_reached(name, DependencyCondition::started);
      if (!runs) project_.failures[name] = runs.error().context;
      is_done = !runs || *runs;
    }
    return is_done ? Result<bool>(true) : project_.pause();
  }

  Result<bool> may_start(const ServiceOrder& order, const std::string& service,
                         const std::set<std::string>& waiting) {
    ServiceOrder::Conditions dependencies = order.dependencies(service);
    // A one-time service in between does not run again, so it does not wait for its database.
    if (project_.is_interruption()) {
      for (const std::string& name : order.all_dependencies(service))
        dependencies.merge(order.dependencies(name));
    }
    ApplicationJob job;
    JobPhases phases;
    std::map<std::string, Error> errors;
    for (auto& [name, dependency] : dependencies) {
      const auto is_met = waiting.contains(name) ? false : has_reached(name, dependency.condition);
      if (!is_met) errors.emplace(name, is_met.error());
      phases[name] = !is_met ? JobPhase::failed : *is_met ? JobPhase::done : JobPhase::waiting;
      dependency.is_required &= !project_.is_interruption();
      job.after.push_back(dependency);
    }
    const StartVerdict verdict = start_verdict(job, phases);
    if (!verdict.failed_dependency.empty()) return errors.at(verdict.failed_dependency);
    return verdict.may_start;
  }

  Result<bool> has_reached(const std::string& name, DependencyCondition condition) {
    if (project_.failures.contains(name)) return Error{Errc::failed, name + " has not started"};
    const wire::ServiceRow* row = project_.find(name);
    if (row == nullptr) return true;
    // A failed run is rolled back to a version whose earlier run may have succeeded.
    const auto& deployment = row->record.deployment;
    if (repeated_.contains(row->record.name) && deployment &&
        deployment->to != intended_version(row->record)) {
      if (condition == DependencyCondition::started) return true;
      return failure_of(name);
    }
    const bool was_cut_off = row->record.instances == 0 &&
                             condition == DependencyCondition::completed &&
                             std::ranges::count(project_.result.changed, name) > 0;
    if (was_cut_off || stop_of_service(row->record))
      return Error{Errc::failed, "somebody has stopped " + name};
    if (meets_condition(*row, condition)) return true;
    if (intended_count(*row).failed > 0) return failure_of(name);
    if (condition == DependencyCondition::healthy) {
      const auto tasks = project_.client.task_api().list({.job = name, .open_only = true}).get();
      if (tasks && std::ranges::any_of(*tasks, is_unhealthy_task))
        return Error{Errc::failed, name + " is unhealthy"};
    }
    const Duration patience = project_.is_interruption()
                                  ? dependency_wait_after_interruption
                                  : intended_settings(*row).deployment.deadline;
    const Time now = project_.call.host().now();
    if (now - awaited_since_.emplace(name, now).first->second < patience) return false;
    return Error{Errc::failed,
                 fmt::format("{} is not {} after {}", name, word_of(condition), to_text(patience))};
  }

  Error failure_of(const std::string& name) const {
    const auto tasks = project_.client.task_api().list({.job = name}).get();
    const TaskInfo* ended = tasks ? last_ended(*tasks) : nullptr;
    return {Errc::failed, name + " has failed" + (ended == nullptr ? "" : cause_suffix(*ended))};
  }

  Result<void> start_service(const wire::ServiceRow& row) {
    const std::string name = plain_service_name(row);
    const auto stop = stop_of_service(row.record);
    if (!must_start(row) || (!stop && is_deploying(row.record))) return {};
    const auto done =
        (stop ? project_.client.service_api().scale(name, stop->instances) : run_again(row)).get();
    if (!done) return done.error();
    project_.result.changed.push_back(name);
    return {};
  }

  // It repeats the last attempt, because an old migration must not run after a new one has failed.
  Op<Deployment> run_again(const wire::ServiceRow& row) {
    const ServiceRecord& service = row.record;
    repeated_.insert(service.name);
    const ServiceVersion* last =
        service.deployment ? find_version(service, service.deployment->to) : nullptr;
    if (last == nullptr || last->number == service.current)
      return project_.client.service_api().restart(service.name);
    const auto spec = start(project_.client, get_service_spec, service.name, last->number).get();
    return spec ? start(project_.client, deploy_service, *spec, {}, last->images)
                : Op<Deployment>::ready(spec.error());
  }

  TransitionRun& project_;
  std::set<std::string> repeated_;  // These exited services run again.
  std::map<std::string, Time> awaited_since_;
};

Result<ProjectTransition> start_project_call(const Call& call, const Client& client,
                                             const std::string& name,
                                             const ProjectTransitionOptions& options) {
  TransitionRun project(call, client, name, options.services, cause_of_transition(options));
  return ProjectStart(project).run();
}

}  // namespace

Result<ProjectTransition> start_for_update(const ApplicationRun& run,
                                           std::vector<std::string> services) {
  if (services.empty()) return ProjectTransition();
  TransitionRun project(run.call, run.client, run.spec.project, std::move(services),
                        ScalingCause::dependency_update);
  return ProjectStart(project).run();
}

Result<void> resume_stopped_schedules(ApplicationRun& run) {
  for (const ApplicationJob& job : run.spec.jobs) {
    const std::string key = stopped_schedule_prefix + job.spec.name;
    if (!run.notes.contains(key) || job.spec.name == run.options.one_time) continue;
    const auto resumed = run.client.schedule_api().resume(job.spec.name).get();
    if (!resumed && resumed.error().code != Errc::not_found) return resumed.error();
    if (auto cleared = run.set_notes({{key, ""}}); !cleared) return cleared;
  }
  return {};
}

}  // namespace cluster::calls

namespace cluster {

Op<ProjectTransition> Client::ProjectApi::start(std::string name,
                                                ProjectTransitionOptions options) const {
  return calls::start_on_thread(
      client_, calls::start_project_call,
      ClientAccess::borrow(client_, client_.options_.cancel).with(client_.options_),
      std::move(name), std::move(options));
}

}  // namespace cluster
