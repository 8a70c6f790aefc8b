#include "master/state/quota_rules.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/reasons/reasons.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/usual_resources.hpp"
#include "master/state/projects.hpp"

namespace cluster::registry {
namespace {

std::string unlimited_request_text(const RoleRecord& role, const std::string& resource) {
  return "role " + role.name + " is limited to " + resource + ":" +
         role.limit.at(resource).to_string() + ", so its tasks must request " + resource;
}

std::optional<Scalar> lowest_limit(const ClusterState& state, std::string_view role,
                                   const std::string& resource) {
  std::optional<Scalar> lowest;
  for (; !role.empty(); role = rules::role_around(role)) {
    const RoleRecord* record = state.roles().get(std::string(role));
    if (record == nullptr || !record->limit.contains(resource)) continue;
    const Scalar limit = record->limit.at(resource);
    lowest = std::min(lowest.value_or(limit), limit);
  }
  return lowest;
}

// A database starts in 128 MiB, and an eighth leaves room for the rest of an application.
Scalar default_within(Scalar limit, const std::string& resource, bool is_helper) {
  if (resource == "cpus") return std::min(usual_resources().cpus(), limit);
  if (is_helper) return std::min(Scalar::whole(16), limit);
  const Scalar eighth = Scalar::whole(limit.in_thousandths() / 8000);
  return std::min(std::clamp(eighth, Scalar::whole(128), Scalar::whole(512)),
                  Scalar::thousandths(limit.in_thousandths() / 2));
}

Scalar default_amount(const ClusterState& state, const StageSpec& stage,
                      const Resources& of_project, const std::string& resource) {
  const bool is_helper = stage.settings.builtin != BuiltinCommand::none;
  if (!is_helper && of_project.scalar(resource) > Scalar()) return of_project.scalar(resource);
  if (is_assumed(stage, resource)) return stage.resources.scalar(resource);
  const auto limit = lowest_limit(state, role_of(stage), resource);
  return limit ? default_within(*limit, resource, is_helper) : Scalar();
}

// A quota counts reservations, so its tasks reserve all that they may use. A mere request becomes
// the limit there, and must not be lower than that of a task without one.
void reserve_memory_limit(StageSpec& stage, const ClusterState& state,
                          const Resources& of_project) {
  const TaskSettings& settings = stage.settings;
  if (settings.mem_max <= 0 && !settings.mem_burst) return;
  if (!settings.executor.empty() || !has_memory_limit(state, role_of(stage))) return;
  const Scalar limit = settings.mem_max > 0 ? Scalar::from_double(settings.mem_max)
                                            : default_amount(state, stage, of_project, "mem");
  stage.resources.set("mem", std::max(stage.resources.mem(), limit));
}

Resources default_resources_of(const ClusterState& state, const std::string& project) {
  const auto record = find_project(state.tables(), project);
  if (!record) return {};
  const auto resources = Resources::parse(record->default_resources);
  return resources ? *resources : Resources();
}

}  // namespace

void assign_default_resources(JobSpec& job, const ClusterState& state) {
  if (job.stages.empty()) return;
  const Resources of_project = default_resources_of(state, job.stages.front().settings.project);
  for (StageSpec& stage : job.stages) {
    for (const std::string name : {"cpus", "mem"}) {
      const bool is_requested =
          (stage.resources.values().contains(name) && !is_assumed(stage, name)) ||
          stage.resources.values().contains("revocable_" + name);
      if (is_requested || !stage.settings.executor.empty()) continue;
      Scalar amount = default_amount(state, stage, of_project, name);
      if (name == "cpus" && stage.settings.cpus_max > 0 && amount > stage.resources.cpus())
        amount = std::min(amount, Scalar::from_double(stage.settings.cpus_max));
      if (name == "mem" && stage.settings.mem_max > 0)
        amount = std::min(amount, Scalar::from_double(stage.settings.mem_max));
      stage.resources.set(name, amount);
    }
    reserve_memory_limit(stage, state, of_project);
    stage.assumed_resources = {};
  }
}

std::string problem_of_quota(const ClusterState& state, std::string_view role,
                             const Resources& resources) {
  for (const char* resource : {"cpus", "mem"}) {
    if (resources.scalar(resource) > Scalar()) continue;
    for (std::string_view name = role; !name.empty(); name = rules::role_around(name)) {
      const RoleRecord* record = state.roles().get(std::string(name));
      if (record != nullptr && record->limit.contains(resource))
        return unlimited_request_text(*record, resource);
    }
  }
  return {};
}

Error role_limit_error(const JobSpec& job, std::string problem) {
  return reasons::over_role_limit.of(std::move(problem))
      .with("role", role_of(job))
      .as(Errc::permission);
}

std::string problem_of_quota(const ClusterState& state, const JobSpec& job) {
  for (const StageSpec& stage : job.stages) {
    if (!stage.settings.executor.empty()) continue;  // It runs within the limits of its executor.
    std::string problem = problem_of_quota(state, role_of(stage), stage.resources);
    if (problem.empty() &&
        bypasses_memory_limit(state, role_of(stage), stage.settings, stage.resources))
      problem = "its role has a limit for mem, so mem must be as high as mem_max";
    if (problem.empty()) continue;
    problem += "; if the job is older than the limit, deploy it again, which gives it defaults";
    return job.stages.size() == 1 ? problem : "stage " + stage.name + ": " + problem;
  }
  return {};
}

bool bypasses_memory_limit(const ClusterState& state, std::string_view role,
                           const TaskSettings& settings, const Resources& resources) {
  return settings.mem_max > 0 && Scalar::from_double(settings.mem_max) > resources.mem() &&
         has_memory_limit(state, role);
}

bool has_memory_limit(const ClusterState& state, std::string_view role) {
  return lowest_limit(state, role, "mem").has_value();
}

}  // namespace cluster::registry
