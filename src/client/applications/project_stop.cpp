// `Client::stop_project` and `start_project`. A stopped service has no instances. Its number is in
// a note of the project from before it is scaled down until after it is scaled up.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/reasons/reasons.hpp"
#include "client/applications/application_run.hpp"
#include "client/steps/call_host.hpp"
#include "client/steps/on_thread.hpp"
#include "client/teams/service_order.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

constexpr const char* stopped_service_prefix = "stopped.service.";
constexpr const char* stopped_schedule_prefix = "stopped.schedule.";
constexpr const char* shutdown_mark = " for a shutdown";
constexpr Duration transition_poll_interval = std::chrono::milliseconds(150);
constexpr Duration dependency_wait_after_shutdown = std::chrono::seconds(30);

VersionCount intended_count(const wire::ServiceRow& row) {
  const auto found =
      std::ranges::find(row.counts, intended_version(row.record), &VersionCount::version);
  return found == row.counts.end() ? VersionCount() : *found;
}

ServiceSettings intended_settings(const wire::ServiceRow& row) {
  const ServiceVersion* version = find_version(row.record, intended_version(row.record));
  return version == nullptr ? ServiceSettings() : version->settings;
}

bool have_all_instances_exited(const wire::ServiceRow& row) {
  const VersionCount count = intended_count(row);
  return row.record.instances > 0 && count.completed + count.failed >= row.record.instances;
}

bool meets_condition(const wire::ServiceRow& row, DependencyCondition condition) {
  const VersionCount count = intended_count(row);
  if (count.completed >= row.record.instances) return true;
  if (condition == DependencyCondition::started)
    return count.running + count.completed + count.failed > 0;
  return condition != DependencyCondition::completed &&
         count.ready + count.completed >= row.record.instances;
}

class ProjectSwitch {
 public:
  ProjectSwitch(const Call& call, const Client& client, const ProjectTransitionOptions& options)
      : call_(call), client_(client), options_(options), host_(call), steps_(host_) {}

  Result<ProjectTransition> run(bool stops) {
    if (auto selected = select(stops); !selected) return selected.error();
    steps_.set_begun();
    steps_.advise("repeat the command to continue", Outcome::maybe);
    std::vector<OperationStep> steps{
        {.run = [&] { return switch_schedules(stops); }},
        {.round = [&] { return stops ? stop_services() : start_services(); }}};
    if (!stops) std::ranges::reverse(steps);
    if (auto done = steps_.run(steps); !done) return done.error();
    std::string text;
    for (const auto& [name, why] : failures_) text += fmt::format("; {}: {}", name, why);
    if (text.empty()) return result_;
    return Error{Errc::failed, "project " + call_.project() + " is incomplete" + text,
                 Outcome::maybe};
  }

 private:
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
    for (const std::string& name : options_.services) {
      if (find(name) == nullptr)
        return reasons::not_found("service", qualified_name(call_.project(), name));
      open_.insert(name);
      if (!stops) open_.merge(order.all_dependencies(name));
    }
    for (const wire::ServiceRow& row : services_) {
      const std::string name = plain_service_name(row);
      if (options_.services.empty()) open_.insert(name);
      if (open_.contains(name) && !(stops ? must_stop(row, order) : must_start(row)))
        open_.erase(name);
    }
    return {};
  }

  bool must_stop(const wire::ServiceRow& row, const ServiceOrder& order) {
    const std::string name = plain_service_name(row);
    const ServiceSettings settings = intended_settings(row);
    if (have_all_instances_exited(row)) return false;
    // Without instances, a deployment would succeed untested.
    if (options_.shutdown)
      return !settings.every_agent && !is_deploying(row.record) &&
             !order.dependencies(name).empty();
    if (settings.every_agent)
      result_.warnings.push_back(name + " keeps running, because it has every_agent");
    if (!settings.scaling.rules.empty() && settings.scaling.instances_min == 0)
      result_.warnings.push_back(name + " may start again, because its scaling.min is 0");
    return !settings.every_agent;
  }

  bool must_start(const wire::ServiceRow& row) {
    const std::string& note = notes_[stopped_service_prefix + plain_service_name(row)];
    if (options_.shutdown) return note.ends_with(shutdown_mark);
    return !note.empty() || have_all_instances_exited(row);
  }

  // A schedule that was paused before the stop stays paused.
  Result<void> switch_schedules(bool stops) {
    if (options_.shutdown || !options_.services.empty()) return {};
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
        if (tasks->empty()) open_.erase(name);
      }
      if (open_.contains(name)) remaining.push_back(row);
    }
    if (remaining.empty()) return true;
    const auto needed = sequence_.needed(call_, ServiceOrder(notes_, services_), remaining);
    if (!needed) return needed.error();
    for (const wire::ServiceRow& row : remaining) {
      const std::string name = plain_service_name(row);
      if (row.record.instances == 0 || needed->contains(name)) continue;
      const std::string note =
          std::to_string(row.record.instances) + (options_.shutdown ? shutdown_mark : "");
      if (auto noted = set_note(stopped_service_prefix + name, note); !noted) return noted.error();
      if (const auto scaled = client_.scale(name, 0).get(); !scaled) return scaled.error();
      result_.changed.push_back(name);
    }
    return steps_.wait({}, {.interval = transition_poll_interval});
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
      if (options_.shutdown || !is_done) break;
      const Result<bool> runs = has_reached(name, DependencyCondition::started);
      if (!runs) failures_[name] = runs.error().context;
      is_done = !runs || *runs;
    }
    return is_done ? Result<bool>(true) : steps_.wait({}, {.interval = transition_poll_interval});
  }

  Result<bool> may_start(const ServiceOrder& order, const std::string& service,
                         const std::set<std::string>& waiting) {
    ServiceOrder::Conditions dependencies = order.dependencies(service);
    // A one-time service in between does not run again, so it does not wait for its database.
    if (options_.shutdown) {
      for (const std::string& name : order.all_dependencies(service))
        dependencies.merge(order.dependencies(name));
    }
    for (const auto& [name, condition] : dependencies) {
      if (waiting.contains(name)) return false;
      Result<bool> is_met = has_reached(name, condition);
      // After a shutdown, a service returns in any case, as it would after a crash.
      if (is_met ? !*is_met : !options_.shutdown) return is_met;
    }
    return true;
  }

  Result<bool> has_reached(const std::string& name, DependencyCondition condition) {
    if (failures_.contains(name)) return Error{Errc::failed, name + " has not started"};
    const wire::ServiceRow* row = find(name);
    if (row == nullptr) return true;
    // A failed run is rolled back to a version whose earlier run may have succeeded.
    const auto& deployment = row->record.deployment;
    if (repeated_.contains(row->record.name) && condition != DependencyCondition::started &&
        deployment && deployment->to != intended_version(row->record))
      return Error{Errc::failed, name + " has failed"};
    if (meets_condition(*row, condition)) return true;
    if (intended_count(*row).failed > 0) return Error{Errc::failed, name + " has failed"};
    const Duration patience = options_.shutdown ? dependency_wait_after_shutdown
                                                : intended_settings(*row).deployment.deadline;
    const Time now = call_.host().now();
    if (now - awaited_since_.emplace(name, now).first->second < patience) return false;
    return Error{Errc::failed,
                 fmt::format("{} is not {} after {}", name, word_of(condition), to_text(patience))};
  }

  Result<void> start_service(const wire::ServiceRow& row) {
    const std::string name = plain_service_name(row);
    const std::string key = stopped_service_prefix + name;
    const auto count =
        parse_whole_number(notes_[key].substr(0, notes_[key].find(' ')), 1, rules::instances_max);
    const bool scales = count && row.record.instances == 0;
    if (scales ||
        (!options_.shutdown && have_all_instances_exited(row) && !is_deploying(row.record))) {
      const auto done =
          (scales ? client_.scale(name, static_cast<std::uint32_t>(*count)) : run_again(row.record))
              .get();
      if (!done) return done.error();
      result_.changed.push_back(name);
    }
    return set_note(key, "");
  }

  // If its first deployment has failed, a service has no version to restart.
  Op<Deployment> run_again(const ServiceRecord& service) {
    repeated_.insert(service.name);
    if (service.current != 0) return client_.restart(service.name);
    const auto spec = client_.service_spec(service.name).get();
    return spec ? client_.deploy(*spec) : Op<Deployment>::ready(spec.error());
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
  const ProjectTransitionOptions& options_;
  CallHost<> host_;
  StepRunner steps_;
  StopSequence sequence_;
  std::map<std::string, std::string> notes_;
  std::vector<wire::ServiceRow> services_;
  std::set<std::string> open_;      // These services have yet to stop or start.
  std::set<std::string> repeated_;  // These exited services run again.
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
  return ProjectSwitch(call, scoped, options).run(stops);
}

}  // namespace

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
