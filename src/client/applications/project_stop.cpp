// `Client::stop_project` and `start_project`. A stopped service is scaled to 0.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/reasons/reasons.hpp"
#include "client/applications/application_order.hpp"
#include "client/applications/application_run.hpp"
#include "client/applications/rollout_tasks.hpp"
#include "client/applications/service_states.hpp"
#include "client/services/deployments.hpp"
#include "client/start.hpp"
#include "client/steps/call_host.hpp"
#include "client/steps/on_thread.hpp"
#include "client/tasks/stranded_tasks.hpp"
#include "client/teams/service_order.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

constexpr const char* stopped_schedule_prefix = "stopped.schedule.";
constexpr Duration transition_pause_min = std::chrono::milliseconds(100);
constexpr Duration transition_pause_max = std::chrono::seconds(2);
constexpr Duration dependency_wait_after_interruption = std::chrono::seconds(30);

class ProjectSwitch {
 public:
  // Without `names`, it acts on the whole project.
  ProjectSwitch(const Call& call, const Client& client, std::vector<std::string> names,
                ScalingCause cause)
      : call_(call),
        client_(client),
        names_(std::move(names)),
        cause_(cause),
        host_(call),
        steps_(host_) {}

  Result<ProjectTransition> run(bool stops) {
    if (auto selected = select(stops); !selected) return selected.error();
    steps_.set_begun();
    steps_.advise("repeat the command to continue", Outcome::maybe);
    std::vector<OperationStep> steps{
        {.run = [&] { return switch_schedules(stops); }},
        {.round = [&] { return stops ? stop_services() : start_services(); }}};
    if (!stops) std::ranges::reverse(steps);
    if (stops && !is_interruption()) steps.push_back({.run = [&] { return check_stranded(); }});
    if (auto done = steps_.run(steps); !done) return done.error();
    std::string text;
    for (const auto& [name, why] : failures_) text += fmt::format("; {}: {}", name, why);
    if (text.empty()) return result_;
    for (const std::string& warning : result_.warnings) text += "; " + warning;
    return Error{Errc::failed, "project " + call_.project() + " is incomplete" + text};
  }

 private:
  // After an interruption, its services return in any case, as they would after a crash.
  bool is_interruption() const { return cause_ != ScalingCause::project_stop; }

  Result<void> read() {
    const auto project = client_.project(call_.project()).get();
    if (!project) return project.error();
    if (project->state != ProjectState::active) {
      return Error{Errc::conflict,
                   fmt::format("project {} is {}", project->name, word_of(project->state))};
    }
    notes_ = project->notes;
    auto services = services_of_project(call_);
    if (!services) return services.error();
    services_ = *std::move(services);
    std::erase_if(services_, [](const auto& row) { return row.record.is_stopping; });
    return {};
  }

  Result<void> select(bool stops) {
    if (auto known = read(); !known) return known;
    const ServiceOrder order(notes_, services_);
    if (auto warning = unknown_order_warning(notes_); !warning.empty())
      result_.warnings.push_back(std::move(warning));
    for (const std::string& name : names_) {
      if (find(name) == nullptr && cause_ != ScalingCause::dependency_update)
        return reasons::not_found("service", qualified_name(call_.project(), name));
      open_.insert(name);
      if (!stops) open_.merge(order.all_dependencies(name));
    }
    for (const wire::ServiceRow& row : services_) {
      const std::string name = plain_service_name(row);
      if (names_.empty()) open_.insert(name);
      if (open_.contains(name) && !(stops ? must_stop(row, order) : must_start(row)))
        open_.erase(name);
      // Whoever has stopped the project during its update does not want a part of it back.
      if (!stops && cause_ == ScalingCause::dependency_update &&
          has_stopped_dependency(name, order))
        open_.erase(name);
    }
    return {};
  }

  bool has_stopped_dependency(const std::string& service, const ServiceOrder& order) const {
    return std::ranges::any_of(order.all_dependencies(service), [&](const std::string& name) {
      const wire::ServiceRow* row = find(name);
      const auto stop = row == nullptr ? std::nullopt : stop_of_service(row->record);
      return stop && stop->cause == ScalingCause::project_stop;
    });
  }

  bool must_stop(const wire::ServiceRow& row, const ServiceOrder& order) {
    const std::string name = plain_service_name(row);
    const ServiceSettings settings = intended_settings(row);
    if (have_all_instances_exited(row)) return false;
    // Without instances, a deployment would succeed untested.
    if (is_interruption()) {
      return !settings.every_agent && !is_deploying(row.record) &&
             (cause_ == ScalingCause::dependency_update || !order.dependencies(name).empty());
    }
    if (settings.every_agent)
      result_.warnings.push_back(name + " keeps running, because it has every_agent");
    if (!settings.scaling.rules.empty() && settings.scaling.instances_min == 0)
      result_.warnings.push_back(name + " may start again, because its scaling.min is 0");
    return !settings.every_agent;
  }

  bool must_start(const wire::ServiceRow& row) const {
    const auto stop = stop_of_service(row.record);
    if (is_interruption()) return stop && stop->cause == cause_;
    return stop || have_all_instances_exited(row);
  }

  // A schedule that was paused before the stop stays paused.
  Result<void> switch_schedules(bool stops) {
    if (is_interruption() || !names_.empty()) return {};
    const auto schedules = client_.schedules().get();
    if (!schedules) return schedules.error();
    for (const ScheduleInfo& schedule : *schedules) {
      const std::string name(unqualified_name(schedule.name));
      const std::string key = stopped_schedule_prefix + name;
      if (stops ? schedule.is_paused : notes_[key].empty()) continue;
      if (auto noted = set_note(key, "true"); !noted) return noted;
      if (schedule.is_paused != stops) {
        const auto done =
            (stops ? client_.pause_schedule(name) : client_.resume_schedule(name)).get();
        if (!done) return done.error();
        result_.changed.push_back(name);
      }
      if (auto noted = set_note(key, stops ? "true" : ""); !noted) return noted;
    }
    return {};
  }

  Result<bool> stop_services() {
    if (auto known = read(); !known) return known.error();
    std::vector<wire::ServiceRow> remaining;
    for (const wire::ServiceRow& row : services_) {
      const std::string name = plain_service_name(row);
      if (open_.contains(name) && row.record.instances == 0) {
        const auto tasks = client_.tasks({.job = name, .open_only = true}).get();
        if (!tasks) return tasks.error();
        const auto is_late = tasks->empty() ? false : sequence_.is_overdue(call_, row.record);
        if (!is_late) return is_late.error();
        if (*is_late) {
          failures_[name] = fmt::format("task {} has not ended in its grace period; check agent {}",
                                        tasks->front().id, tasks->front().agent);
        }
        if (tasks->empty() || *is_late) open_.erase(name);
      }
      if (open_.contains(name)) remaining.push_back(row);
    }
    if (remaining.empty()) return true;
    const auto needed = sequence_.needed(call_, ServiceOrder(notes_, services_), remaining);
    if (!needed) return needed.error();
    for (const wire::ServiceRow& row : remaining) {
      const std::string name = plain_service_name(row);
      if (row.record.instances == 0 || needed->contains(name)) continue;
      const auto scaled =
          start(client_, change_service, service_stop_request(row.record, cause_), {}).get();
      if (!scaled) return scaled.error();
      result_.changed.push_back(name);
    }
    return pause();
  }

  Result<void> check_stranded() {
    const auto tasks = find_stranded_tasks(client_);
    if (!tasks) return tasks.error();
    for (const TaskInfo& task : *tasks) {
      const std::string name = plain_service_of_task(task);
      const wire::ServiceRow* row = find(name);
      if (row == nullptr || intended_settings(*row).every_agent) continue;
      if (names_.empty() || std::ranges::count(names_, name) > 0)
        failures_.emplace(name, stranded_task_text(task));
    }
    return {};
  }

  // Each round lists the cluster's services, so the pauses grow while nothing changes.
  Result<bool> pause() {
    const Time now = host_.now();
    if (std::exchange(open_before_, open_.size()) != open_.size()) changed_at_ = now;
    return steps_.wait(
        {}, {.interval = std::clamp<Duration>((now - changed_at_) / 5, transition_pause_min,
                                              transition_pause_max)});
  }

  // A service that cannot start holds up only its dependents.
  Result<bool> start_services() {
    if (auto known = read(); !known) return known.error();
    std::erase_if(open_, [&](const std::string& name) { return find(name) == nullptr; });
    const ServiceOrder order(notes_, services_);
    // The rows do not show the changes of this round, so its dependents wait for the next.
    const std::set<std::string> waiting = open_;
    for (const std::string& name : waiting) {
      const Result<bool> may = may_start(order, name, waiting);
      if (may && !*may) continue;
      const Result<void> done = may ? start_service(*find(name)) : may.error();
      if (!done && (is_failover(done.error()) || call_.ended())) return done.error();
      if (!done) failures_[name] = done.error().context;
      open_.erase(name);
    }
    bool is_done = waiting.empty();
    for (const std::string& name : result_.changed) {
      if (cause_ == ScalingCause::shutdown || !is_done) break;
      const Result<bool> runs = has_reached(name, DependencyCondition::started);
      if (!runs) failures_[name] = runs.error().context;
      is_done = !runs || *runs;
    }
    return is_done ? Result<bool>(true) : pause();
  }

  Result<bool> may_start(const ServiceOrder& order, const std::string& service,
                         const std::set<std::string>& waiting) {
    ServiceOrder::Conditions dependencies = order.dependencies(service);
    // A one-time service in between does not run again, so it does not wait for its database.
    if (is_interruption()) {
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
      dependency.is_required &= !is_interruption();
      job.after.push_back(dependency);
    }
    const StartVerdict verdict = start_verdict(job, phases);
    if (!verdict.failed_dependency.empty()) return errors.at(verdict.failed_dependency);
    return verdict.may_start;
  }

  Result<bool> has_reached(const std::string& name, DependencyCondition condition) {
    if (failures_.contains(name)) return Error{Errc::failed, name + " has not started"};
    const wire::ServiceRow* row = find(name);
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
                             std::ranges::count(result_.changed, name) > 0;
    if (was_cut_off || stop_of_service(row->record))
      return Error{Errc::failed, "somebody has stopped " + name};
    if (meets_condition(*row, condition)) return true;
    if (intended_count(*row).failed > 0) return failure_of(name);
    if (condition == DependencyCondition::healthy) {
      const auto tasks = client_.tasks({.job = name, .open_only = true}).get();
      if (tasks && std::ranges::any_of(*tasks, is_unhealthy_task))
        return Error{Errc::failed, name + " is unhealthy"};
    }
    const Duration patience = is_interruption() ? dependency_wait_after_interruption
                                                : intended_settings(*row).deployment.deadline;
    const Time now = call_.host().now();
    if (now - awaited_since_.emplace(name, now).first->second < patience) return false;
    return Error{Errc::failed,
                 fmt::format("{} is not {} after {}", name, word_of(condition), to_text(patience))};
  }

  Error failure_of(const std::string& name) const {
    const auto tasks = client_.tasks({.job = name}).get();
    const TaskInfo* ended = tasks ? last_ended(*tasks) : nullptr;
    return {Errc::failed, name + " has failed" + (ended == nullptr ? "" : cause_suffix(*ended))};
  }

  Result<void> start_service(const wire::ServiceRow& row) {
    const std::string name = plain_service_name(row);
    const auto stop = stop_of_service(row.record);
    if (!must_start(row) || (!stop && is_deploying(row.record))) return {};
    const auto done = (stop ? client_.scale(name, stop->instances) : run_again(row)).get();
    if (!done) return done.error();
    result_.changed.push_back(name);
    return {};
  }

  // It repeats the last attempt, because an old migration must not run after a new one has failed.
  Op<Deployment> run_again(const wire::ServiceRow& row) {
    const ServiceRecord& service = row.record;
    repeated_.insert(service.name);
    const ServiceVersion* last =
        service.deployment ? find_version(service, service.deployment->to) : nullptr;
    if (last == nullptr || last->number == service.current) return client_.restart(service.name);
    const auto spec = start(client_, get_service_spec, service.name, last->number).get();
    return spec ? start(client_, deploy_service, *spec, {}, last->images)
                : Op<Deployment>::ready(spec.error());
  }

  Result<void> set_note(const std::string& key, const std::string& text) {
    if (notes_[key] == text) return {};
    const auto changed = client_.change_project(call_.project(), {.notes = {{key, text}}}).get();
    if (!changed) return changed.error();
    notes_[key] = text;
    return {};
  }

  const wire::ServiceRow* find(const std::string& name) const {
    const auto found = std::ranges::find(services_, name, plain_service_name);
    return found == services_.end() ? nullptr : &*found;
  }

  const Call& call_;
  const Client& client_;
  const std::vector<std::string> names_;
  const ScalingCause cause_;
  CallHost<> host_;
  StepRunner steps_;
  StopSequence sequence_;
  std::map<std::string, std::string> notes_;
  std::vector<wire::ServiceRow> services_;
  std::set<std::string> open_;      // These services have yet to stop or start.
  std::set<std::string> repeated_;  // These exited services run again.
  std::optional<std::size_t> open_before_;
  Time changed_at_{};
  std::map<std::string, Time> awaited_since_;
  std::map<std::string, std::string> failures_;
  ProjectTransition result_;
};

Result<ProjectTransition> switch_project(const Call& unscoped, const Client& client,
                                         const std::string& name,
                                         const ProjectTransitionOptions& options,
                                         const bool& stops) {
  if (!is_project_name(name) || name == default_project)
    return Error{Errc::invalid_argument, "name a project other than the default one"};
  const Call call = unscoped.with_project(name);
  const Client scoped = client.with_project(name);
  const auto cause = options.shutdown ? ScalingCause::shutdown : ScalingCause::project_stop;
  return ProjectSwitch(call, scoped, options.services, cause).run(stops);
}

}  // namespace

Result<ProjectTransition> switch_for_update(const ApplicationRun& run,
                                            std::vector<std::string> services, bool stops) {
  if (services.empty()) return ProjectTransition();
  return ProjectSwitch(run.call, run.client, std::move(services), ScalingCause::dependency_update)
      .run(stops);
}

Result<void> resume_stopped_schedules(ApplicationRun& run) {
  for (const ApplicationJob& job : run.spec.jobs) {
    const std::string key = stopped_schedule_prefix + job.spec.name;
    if (!run.notes.contains(key) || job.spec.name == run.options.one_time) continue;
    const auto resumed = run.client.resume_schedule(job.spec.name).get();
    if (!resumed && resumed.error().code != Errc::not_found) return resumed.error();
    if (auto cleared = run.set_notes({{key, ""}}); !cleared) return cleared;
  }
  return {};
}

}  // namespace cluster::calls

namespace cluster {

Op<ProjectTransition> Client::stop_project(std::string name,
                                           ProjectTransitionOptions options) const {
  return calls::start_on_thread(*this, calls::switch_project,
                                ClientAccess::borrow(*this, options_.cancel).with(options_),
                                std::move(name), std::move(options), true);
}

Op<ProjectTransition> Client::start_project(std::string name,
                                            ProjectTransitionOptions options) const {
  return calls::start_on_thread(*this, calls::switch_project,
                                ClientAccess::borrow(*this, options_.cancel).with(options_),
                                std::move(name), std::move(options), false);
}

}  // namespace cluster
