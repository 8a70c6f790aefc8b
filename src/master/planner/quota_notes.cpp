#include "master/planner/quota_notes.hpp"

#include <algorithm>
#include <map>
#include <string>

#include "base/task/spec_rules.hpp"
#include "master/service_rules/instances.hpp"
#include "master/service_rules/rollout.hpp"
#include "master/state/disk_quota.hpp"

namespace cluster::planner {
namespace {

// The limit may be a default that the user's file does not show.
void add_memory_note(const Facts& facts, const JobSpec& job, wire::Explanation& answer) {
  const std::string& project = job.stages.front().settings.project;
  if (project.empty()) return;
  const TaskHistory& history = facts.state.history;
  const auto last = std::find_if(history.rbegin(), history.rend(), [&](const TaskRecord& task) {
    return task.job && task.job->job == job.id;
  });
  if (last == history.rend() || last->status.reason != "memory_limit") return;
  const std::string advice =
      "deploy it with more memory (job file: mem; Compose: mem_limit; docker: --memory or "
      "--limit-memory), or after `cluster projects set " +
      project + " --default-resources mem:SIZE`";
  if (std::ranges::count(answer.changes, advice) == 0) answer.changes.push_back(advice);
}

void add_disk_note(const Facts& facts, const JobSpec& job, wire::Explanation& answer) {
  const std::string role = registry::role_over_disk_limit(facts.state, role_of(job));
  const std::string advice = registry::disk_excess_advice();
  if (role.empty() || std::ranges::count(answer.changes, advice) > 0) return;
  answer.reasons.push_back(registry::disk_excess_text(role) +
                           " (`cluster quota show`): tasks that add data are stopped, and new "
                           "batches with volumes cannot write files over 1 MiB");
  answer.changes.push_back(advice);
}

void add_update_note(const Facts& facts, const JobSpec& job, wire::Explanation& answer) {
  const auto is_own = [&](const wire::TaskRow& row) { return row.job && row.job->job == job.id; };
  if (job.service.empty() || std::ranges::none_of(facts.waiting, is_own)) return;
  const auto service = documents::services.find(facts.state, job.service);
  if (!service || !is_deploying(*service)) return;
  const std::string advice = full_quota_advice(facts.state, *service, job);
  if (!advice.empty()) answer.changes.push_back(advice);
}

// The amounts are in thousandths.
struct UseWithinRole {
  std::int64_t by_service = 0;
  std::int64_t by_others = 0;
};

UseWithinRole use_within(const ClusterView& state, const std::string& role,
                         const std::string& resource, const std::string& service) {
  std::map<JobId, const JobSpec*> specs;
  for (const auto& [id, job] : state.jobs) specs.emplace(id, &job.spec);
  std::map<FrameworkId, std::string> roles;
  for (const auto& [id, framework] : state.frameworks) roles.emplace(id, framework.role);
  UseWithinRole use;
  for (const auto& [key, task] : state.tasks) {
    const JobSpec* job = task.job ? specs[task.job->job] : nullptr;
    const std::string& its = job ? role_of(job->stages[task.job->stage]) : roles[key.framework];
    if (is_terminal(task.status.state) || !rules::is_role_within(its, role)) continue;
    (job && job->service == service ? use.by_service : use.by_others) +=
        task.resources.get().scalar(resource).in_thousandths();
  }
  return use;
}

}  // namespace

void add_quota_notes(const Facts& facts, const JobSpec& job, wire::Explanation& answer) {
  add_memory_note(facts, job, answer);
  add_disk_note(facts, job, answer);
  add_update_note(facts, job, answer);
}

std::string full_quota_advice(const ClusterView& state, const ServiceRecord& service,
                              const JobSpec& next) {
  const ServiceVersion* version = find_version(service, next.version);
  if (version == nullptr || !service.deployment || service.deployment->to != next.version)
    return {};
  const DeploymentSettings& settings = version->settings.deployment;
  const StageSpec& stage = next.stages.front();
  const std::uint32_t wanted = service.instances;
  const bool stops_first = stage.settings.ordered || services::writes_alone(stage.settings) ||
                           services::ready_min(settings, wanted) < wanted;
  if (wanted == 0 || stops_first || settings.kind != DeploymentKind::rolling) return {};
  bool is_full = false;
  for (const auto& [name, role] : state.roles) {
    if (!rules::is_role_within(role_of(stage), name)) continue;
    for (const auto& [resource, limit] : role.limit) {
      const std::int64_t need = stage.resources.scalar(resource).in_thousandths();
      if (need == 0) continue;
      const UseWithinRole use = use_within(state, name, resource, service.name);
      const std::int64_t available = limit.in_thousandths() - use.by_others;
      if (need > available / wanted || use.by_service > available) return {};
      is_full = is_full || use.by_service + need > available;
    }
  }
  if (!is_full) return {};
  return "stop an old instance first, because the quota allows no additional one: deploy it with "
         "deployment.healthy_min = " +
         std::to_string(100 * (wanted - 1) / wanted) +
         (wanted == 1 ? ", which interrupts the service" : "");
}

}  // namespace cluster::planner
