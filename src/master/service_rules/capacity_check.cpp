#include "master/service_rules/capacity_check.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "api/model/importance.hpp"
#include "api/model/job_reserves.hpp"
#include "base/check.hpp"
#include "base/task/spec_rules.hpp"
#include "master/jobs/bookings/bookings.hpp"
#include "master/jobs/fit/filters.hpp"
#include "master/jobs/held/volume_reservations.hpp"
#include "master/service_rules/rollout.hpp"
#include "master/state/document_index.hpp"
#include "master/state/team_importance.hpp"

namespace cluster::services {
namespace {

struct ReplacedInstance {
  std::uint32_t index = 0;
  const JobSpec* job = nullptr;
  const AgentRecord* agent = nullptr;
};

// The result is sorted by the instances' numbers.
std::vector<ReplacedInstance> running_instances(const ClusterState& state,
                                                const ServiceRecord& service) {
  std::vector<ReplacedInstance> running;
  for (const ServiceVersion& version : service.versions) {
    const JobRecord* job = state.find(JobId(version.job));
    if (job == nullptr) continue;
    const JobTasks& tasks = job->tasks.front();
    for (std::uint32_t index = 0; index < tasks.size(); ++index) {
      if (tasks[index].state != JobTask::State::launched) continue;
      const TaskRecord* task = state.find(TaskKey{jobs_framework(), tasks[index].task});
      const AgentRecord* agent = task == nullptr ? nullptr : state.find(task->agent);
      if (agent != nullptr) running.push_back({index, &job->spec, agent});
    }
  }
  std::ranges::stable_sort(running, {}, &ReplacedInstance::index);
  return running;
}

bool is_stateful(const JobSpec& job) {
  const TaskSettings& settings = job.stages.front().settings;
  return settings.ordered || std::ranges::any_of(settings.volumes, is_lone);
}

void subtract_if_compatible(Resources& from, const Resources& part) {
  if (from.compatible(part)) from -= part;
}

IndexTerms volume_place_terms(const ServiceVolumes& volumes) {
  IndexTerms terms;
  for (const VolumeHome& home : volumes.homes) terms.push_back(home.agent);
  for (const VolumeMove& move : volumes.moves) terms.push_back(move.to);
  return terms;
}
constexpr DocumentIndex<documents::volumes, volume_place_terms> volumes_by_place{
    "volumes by present or next agent"};

// Places the successors of running instances in what the service could use of each agent.
class CapacityCheck {
 public:
  CapacityCheck(const ClusterState& state, const FeaturesByAgent& features, const JobSpec& next,
                std::vector<ReplacedInstance> running, std::uint32_t wanted, WallTime now)
      : state_(state),
        features_(features),
        next_(next),
        stage_(next.stages.front()),
        record_{.spec = next},
        ledger_(jobs::ledger_of_bookings(state)),
        filters_(next, 0),
        running_(std::move(running)),
        replaced_(std::min<std::size_t>(running_.size(), wanted)) {
    filters_.respect(ledger_, record_, now);
  }

  std::string problem() {
    if (std::ranges::all_of(running_, [&](const auto& one) { return fits_in_place(one); }))
      return {};
    if (std::string why = exceeded_limit(); !why.empty()) return why;
    std::size_t movable = 0;
    for (std::size_t i = 0; i < replaced_; ++i) {
      const ReplacedInstance& one = running_[i];
      const bool has_data =
          !volumes_of(*one.job, one.index).empty() && !volumes_of(next_, one.index).empty();
      if (!has_data || !jobs::must_return(one.agent)) {
        ++movable;
        continue;
      }
      if (const std::string why = obstacle_on(*one.agent); !why.empty() && !fits_in_place(one)) {
        return fmt::format("instance {} has its volumes on {}, and {}", one.index,
                           one.agent->hostname, why);
      }
      subtract_if_compatible(available_on(*one.agent), stage_.resources);
    }
    return place_anywhere(movable);
  }

 private:
  bool fits_in_place(const ReplacedInstance& one) const {
    const StageSpec& before = one.job->stages.front();
    return before.resources.contains(stage_.resources) && role_of(before) == role_of(stage_) &&
           before.settings.reserved == stage_.settings.reserved && judge(*one.agent).fits();
  }

  std::string place_anywhere(std::size_t wanted) {
    std::size_t capacity = 0;
    std::string example;
    for (const auto& [id, agent] : state_.agents()) {
      if (capacity >= wanted) break;
      if (agent.state != AgentRecord::State::registered ||
          agent.service != AgentRecord::Service::active)
        continue;
      const std::string why = obstacle_on(agent);
      if (why.empty()) {
        capacity += jobs::capacity_for(stage_, available_on(agent));
      } else if (example.empty()) {
        example = fmt::format(" ({}: {})", agent.hostname, why);
      }
    }
    if (capacity >= wanted) return {};
    return fmt::format("the agents have capacity for {} of {} instances{}", capacity, wanted,
                       example);
  }

  // An agent that is away keeps the instances with volumes, and `available_on` tells its size.
  jobs::Verdict judge(const AgentRecord& agent) const {
    using enum jobs::Obstacle;
    const auto known = features_.find(agent.id);
    return filters_.judge({agent, known == features_.end() ? nullptr : &known->second.get()},
                          {away, out_of_service, size});
  }

  std::string obstacle_on(const AgentRecord& agent) {
    if (jobs::Verdict verdict = judge(agent); !verdict.fits()) return std::move(verdict.why);
    const Resources& available = available_on(agent);
    if (jobs::has_room_for(stage_, available)) return {};
    Resources missing = stage_.resources;
    subtract_if_compatible(missing, available);
    return "that agent lacks " + (missing.empty() ? "the ports" : missing.to_string());
  }

  // Stopped instances of other services keep their room.
  void subtract_reservations(Resources& available, const AgentId& agent) const {
    const jobs::Homes homes(state_);
    for (const auto& volumes : volumes_by_place.lookup(state_, agent.value())) {
      if (volumes.key() == next_.service) continue;
      for (const auto& one : jobs::reservations_of(state_, homes, volumes.key())) {
        if (one.agent == agent) subtract_if_compatible(available, one.resources);
      }
    }
  }

  // True if the task ends for the new version: it is replaced or can be preempted.
  bool gives_way(const TaskRecord& task) const {
    const JobRecord* job = task.job ? state_.find(task.job->job) : nullptr;
    if (job == nullptr) return false;
    return job->spec.service == next_.service ||
           registry::may_preempt_in(state_, next_, 0,
                                    importance_of_running(job->spec, task.job->stage),
                                    role_of(job->spec.stages[task.job->stage]));
  }

  Resources& available_on(const AgentRecord& agent) {
    const auto [entry, is_new] = available_.try_emplace(agent.id);
    Resources& available = entry->second;
    if (is_new) available = usable_total(stage_, agent);
    if (!is_new || !available.contains(stage_.resources)) return available;
    if (!uses_only_reserved(stage_)) subtract_reservations(available, agent.id);
    const TasksOfAgent* tasks = state_.tasks_of(agent.id);
    if (tasks == nullptr || tasks_read_ > tasks_read_max) return available;
    tasks_read_ += tasks->keys.size();
    std::vector<const TaskRecord*> staying;
    for (const TaskKey& key : tasks->keys) {
      const TaskRecord& task = *state_.find(key);
      if (!is_terminal(task.status.state) && !gives_way(task)) staying.push_back(&task);
    }
    subtract_if_compatible(
        available, usable_total(stage_, agent) - usable_by(stage_, free_for_jobs(agent, staying)));
    return available;
  }

  std::string exceeded_limit() const {
    if (uses_only_reserved(stage_)) return {};
    for (std::string_view name = role_of(stage_); !name.empty(); name = rules::role_around(name)) {
      const RoleRecord* role = state_.roles().get(std::string(name));
      if (role == nullptr) continue;
      for (const auto& [resource, limit] : role->limit) {
        const double needed =
            stage_.resources.scalar(resource).to_double() * static_cast<double>(replaced_);
        Scalar own;
        for (const ReplacedInstance& one : running_) {
          const StageSpec& before = one.job->stages.front();
          if (is_best_effort(before) && preempts_by_default(next_, 0)) continue;  // See `usage_of`.
          if (rules::is_role_within(role_of(before), name))
            own = own + before.resources.scalar(resource);
        }
        // A version that may preempt could free what other tasks of the role use.
        const Scalar others =
            may_evict(stage_) ? Scalar() : std::max(usage_of(name, resource), own) - own;
        if (needed == 0 || needed <= limit.to_double() - others.to_double() + rounding_max)
          continue;
        return fmt::format(
            "role {} is limited to {}:{}, the instances need {:g}, and other tasks use {}", name,
            resource, limit.to_string(), needed, others.to_string());
      }
    }
    return {};
  }

  Scalar usage_of(std::string_view role, const std::string& resource) const {
    std::int64_t thousandths = 0;
    for (const auto& [id, agent] : state_.agents()) {
      const TasksOfAgent* tasks = state_.tasks_of(id);
      if (tasks == nullptr) continue;
      for (const HeldResources& held : tasks->held) {
        if (!rules::is_role_within(held.account.role, role)) continue;
        if (held.account.is_best_effort && preempts_by_default(next_, 0)) continue;
        thousandths += held.resources.get().scalar(resource).in_thousandths() * held.tasks;
      }
    }
    return Scalar::thousandths(thousandths);
  }

  static constexpr std::size_t tasks_read_max = 20'000;  // Further agents count as empty.
  static constexpr double rounding_max = 0.0005;

  const ClusterState& state_;
  const FeaturesByAgent& features_;
  const JobSpec& next_;
  const StageSpec& stage_;
  const JobRecord record_;
  const jobs::Ledger ledger_;  // Other holds of whole agents end by themselves.
  jobs::Filters filters_;
  const std::vector<ReplacedInstance> running_;
  const std::size_t replaced_;  // This many of the running instances get a successor.
  std::map<AgentId, Resources> available_;
  std::size_t tasks_read_ = 0;
};

}  // namespace

const JobSpec* target_job(const ClusterState& state, const ChangedService& changed) {
  if (!changed.jobs.empty()) return &changed.jobs.back();
  const ServiceRecord& service = changed.record;
  const bool advances =
      is_deploying(service) && service.deployment->state != DeploymentState::rolling_back;
  const ServiceVersion* version =
      find_version(service, advances ? service.deployment->to : service.current);
  const JobRecord* job = version == nullptr ? nullptr : state.find(JobId(version->job));
  return job == nullptr ? nullptr : &job->spec;
}

std::string problem_of_capacity(const ClusterState& state, const FeaturesByAgent& features,
                                const ServiceRecord& before, const ChangedService& changed) {
  const ServiceRecord& service = changed.record;
  if (!is_deploying(service) || service.deployment->state == DeploymentState::rolling_back)
    return {};
  if (is_deploying(before) && before.deployment->to == service.deployment->to &&
      before.deployment->state != DeploymentState::rolling_back)
    return {};
  const JobSpec* next = target_job(state, changed);
  const ServiceVersion* version = find_version(service, service.deployment->to);
  CLUSTER_CHECK(version != nullptr, "a new deployment has a version", service.name);
  if (next == nullptr) return {};
  const DeploymentSettings& settings = version->settings.deployment;
  const bool stops_first =
      is_stateful(*next) ||
      (settings.kind == DeploymentKind::rolling &&
       ready_min(settings, service.instances) < service.instances) ||
      std::ranges::any_of(before.versions, [&](const ServiceVersion& old) {
        const JobRecord* job = state.find(JobId(old.job));
        return old.number == before.current && job != nullptr && is_stateful(job->spec);
      });
  if (!stops_first) return {};
  const std::string why = CapacityCheck(state, features, *next, running_instances(state, before),
                                        service.instances, service.deployment->started_at)
                              .problem();
  if (why.empty()) return {};
  return fmt::format(
      "this version of {} does not fit, so its running instances are not stopped: {}; request "
      "less, add capacity, or deploy it with --force",
      service.name, why);
}

}  // namespace cluster::services
