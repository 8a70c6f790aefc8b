// Applies `ApplicationJob::stops_early`, so that old code does not run during a new migration.
#include <algorithm>
#include <utility>

#include "client/applications/rollout_services.hpp"
#include "client/applications/service_states.hpp"

namespace cluster::calls {
namespace {

bool may_stop_early(const ApplicationRun& run, const ApplicationJob& job) {
  return job.stops_early && !job.after.empty() && job.spec.name != run.options.one_time;
}

// Predicts which jobs a rollout replaces. The masters plan each service at most once.
class RolloutForecast {
 public:
  RolloutForecast(const ApplicationRun& run, const DeployedServices& deployed)
      : run_(run), deployed_(deployed) {}

  struct Change {
    std::string kept_job{};       // Empty: a new job takes its place.
    bool follows_change = false;  // A direct or indirect dependency gets a new job.
    bool is_running = false;
  };

  Result<Change> change_of(const ApplicationJob& job) {
    if (const auto known = changes_.find(job.spec.name); known != changes_.end())
      return known->second;
    Change change;
    JobIdsByName ids;
    for (const ApplicationJob& other : run_.spec.jobs) {
      const std::string& name = other.spec.name;
      if (std::ranges::count(job.after, name, &ApplicationDependency::name) == 0) continue;
      const auto its = change_of(other);
      if (!its) return its.error();
      ids[name] = its->kept_job;
      change.follows_change |= its->kept_job.empty() || its->follows_change;
    }
    const JobSpec spec = with_inputs_digest(run_, job, ids);
    auto kept = spec.kind == JobKind::service ? kept_version(job, spec, change.is_running)
                                              : unchanged_batch(run_, job, spec);
    if (!kept) return kept.error();
    change.kept_job = *std::move(kept);
    return changes_[job.spec.name] = change;
  }

 private:
  Result<std::string> kept_version(const ApplicationJob& job, const JobSpec& spec,
                                   bool& is_running) {
    if (!deployed_.contains(spec.name)) return std::string();
    const wire::ServiceRow& row = deployed_.at(spec.name);
    if (job.runs_again && have_all_instances_exited(row)) return std::string();
    const ServiceRecord& service = row.record;
    const ServiceVersion* version = find_version(service, intended_version(service));
    if (version == nullptr) return std::string();
    is_running = intended_count(row).running > 0;
    const auto plan = plan_application_service(run_, job, spec);
    if (!plan && (is_failover(plan.error()) || run_.call.ended())) return plan.error();
    const auto is_new = [&](const PlannedStep& step) {
      return step.job.starts_with(service.name + ".") &&
             std::ranges::count(service.versions, step.job, &ServiceVersion::job) == 0;
    };
    // The masters will refuse the deployment too, which the rollout reports.
    if (!plan) return version->job;
    return std::ranges::any_of(plan->steps, is_new) ? std::string() : version->job;
  }

  const ApplicationRun& run_;
  const DeployedServices& deployed_;
  std::map<std::string, Change> changes_;
};

}  // namespace

Result<void> stop_outdated_services(ApplicationRun& run, const DeployedServices& deployed) {
  RolloutForecast forecast(run, deployed);
  std::vector<std::string> names;
  for (const ApplicationJob& job : run.spec.jobs) {
    if (!may_stop_early(run, job) || !deployed.contains(job.spec.name)) continue;
    const auto change = forecast.change_of(job);
    if (!change) return change.error();
    if (!change->kept_job.empty() || !change->follows_change) continue;
    names.push_back(job.spec.name);
    if (change->is_running)
      run.report({.name = job.spec.name, .text = "stops until its dependencies are updated"});
  }
  const auto done = stop_for_update(run, std::move(names));
  if (done) return {};
  if (is_failover(done.error()) || run.call.ended()) return done.error();
  // An unreachable agent must not keep the application down.
  run.warn("", done.error().context);
  return {};
}

void restore_outdated_services(ApplicationRun& run, const DeployedServices& deployed) {
  std::vector<std::string> names;
  for (const ApplicationJob& job : run.spec.jobs) {
    if (may_stop_early(run, job) && deployed.contains(job.spec.name))
      names.push_back(job.spec.name);
  }
  const auto done = start_for_update(run, std::move(names));
  if (!done) return run.warn("", done.error().context);
  for (const std::string& name : done->changed) run.warn(name, "its previous version runs again");
}

}  // namespace cluster::calls
