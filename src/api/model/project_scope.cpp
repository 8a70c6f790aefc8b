#include "api/model/project_scope.hpp"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <string_view>
#include <utility>

#include "api/model/failure_hook.hpp"
#include "api/model/project.hpp"
#include "cluster/project_names.hpp"
#include "cluster/text.hpp"

namespace cluster {
namespace {

using RenameReference = std::function<std::string(std::string_view)>;

// Renames the schedules in "after extract, load", and keeps the spaces.
void rename_followed(std::string& times, const RenameReference& rename) {
  constexpr std::string_view word = "after ";
  constexpr std::string_view gaps = ", \t";
  if (!without_spaces(times).starts_with(word)) return;
  std::size_t at = times.find_first_not_of(gaps, times.find(word) + word.size());
  while (at != std::string::npos) {
    const std::size_t size = times.find_first_of(gaps, at) - at;
    const std::string name = rename(times.substr(at, size));
    times.replace(at, size, name);
    at = times.find_first_not_of(gaps, at + name.size());
  }
}

// This lists every field of a spec that names another object. Agents resolve those in templates.
void rename_references(JobSpec& job, const RenameReference& rename) {
  for (std::string& name : job.settings.after_jobs) name = rename(name);
  for (std::string& name : job.service_settings.depends_on) name = rename(name);
  rename_followed(job.schedule.times, rename);
  for (StageSpec& stage : job.stages) {
    TaskSettings& settings = stage.settings;
    for (std::string& name : settings.allow_from) name = rename(name);
    for (SecretUse& secret : settings.secrets) secret.name = rename(secret.name);
    for (VolumeMount& volume : settings.volumes) {
      if (volume.kind == VolumeKind::persistent) volume.source = rename(volume.source);
      if (std::string& secret = volume.backup.credentials_secret; !secret.empty())
        secret = rename(secret);
    }
    for (PlacementRule& rule : settings.placement) {
      if (rule.rule == PlacementOperator::near || rule.rule == PlacementOperator::apart)
        rule.value = rename(rule.value);
    }
  }
}

Result<std::string> chosen_project(const JobSpec& job, const std::string& scope) {
  std::string own = job.project;
  if (own.empty()) own = project_of(job);
  if (own.empty()) own = scope;
  if (!scope.empty() && own != scope) {
    return Error{Errc::invalid_argument, "the job names the project " + own + ", but " + scope +
                                             " is selected; leave out one of them"};
  }
  if (own.empty() || own == default_project) return std::string();
  if (!is_project_name(own)) return Error{Errc::invalid_argument, problem_of_project_name(own)};
  return own;
}

bool joins_project_network(const JobSpec& job, const StageSpec& stage) {
  const NetworkMode mode = stage.settings.network.mode;
  if (mode != NetworkMode::host) return mode == NetworkMode::bridge;
  if (!stage.settings.executor.empty()) return false;  // It runs within its executor.
  const auto& listed = job.host_network_stages;
  // The failure hook has the network that all other stages have chosen.
  if (stage.name == failure_hook_stage && !listed.empty() && listed.size() + 1 == job.stages.size())
    return false;
  return std::ranges::count(listed, stage.name.empty() ? "main" : stage.name) == 0;
}

}  // namespace

Result<JobSpec> qualified(JobSpec job, const std::string& scope) {
  const auto project = chosen_project(job, scope);
  if (!project) return project.error();
  rename_references(job, [&](std::string_view name) { return qualified_name(*project, name); });
  for (StageSpec& stage : job.stages) {
    stage.settings.project = *project;
    if (!project->empty() && joins_project_network(job, stage))
      stage.settings.network.mode = NetworkMode::cluster;
  }
  job.project.clear();
  if (project->empty()) return job;
  job.host_network_stages.clear();
  const auto with_prefix = [&](const std::string& name) {
    return name.empty() || is_in_project(*project, name) ? name
                                                         : *project + project_separator + name;
  };
  job.name = with_prefix(job.name);
  if (!job.id.empty()) job.id = JobId(with_prefix(job.id.value()));
  return job;
}

JobSpec unqualified(JobSpec job) {
  const std::string project = project_of(job);
  if (project.empty()) return job;
  const auto plain = [&](std::string_view name) {
    if (name.empty() || is_in_project(project, name)) return std::string(unqualified_name(name));
    if (!project_of_name(name).empty()) return std::string(name);
    return std::string(default_project) + project_separator + std::string(name);
  };
  rename_references(job, plain);
  job.name = plain(job.name);
  if (!job.id.empty()) job.id = JobId(plain(job.id.value()));
  job.project = project;
  for (StageSpec& stage : job.stages) {
    stage.settings.project.clear();
    if (stage.settings.network.mode == NetworkMode::host && stage.settings.executor.empty())
      job.host_network_stages.push_back(stage.name);
  }
  return job;
}

std::string project_of(const JobSpec& stored) {
  return stored.stages.empty() ? "" : stored.stages.front().settings.project;
}

const std::string& lookup_name_of(const JobSpec& stored) {
  const std::string& id = stored.id.value();
  return !stored.name.empty() && project_of_name(stored.name) == project_of_name(id) ? stored.name
                                                                                     : id;
}

}  // namespace cluster
