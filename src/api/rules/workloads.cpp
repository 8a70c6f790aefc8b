#include "api/rules/workloads.hpp"

#include <algorithm>
#include <utility>

#include "api/model/service.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/task/spec_rules.hpp"
#include "base/text/base64.hpp"
#include "cluster/project_names.hpp"

namespace cluster::operators {
namespace {

Error unreadable_contents(const std::string& what) {
  return {Errc::unsupported, "this version cannot read " + what +
                                 "; upgrade the client and the target to the source's version"};
}

Result<JobSpec> decode_workload_job(const std::string& name, const std::string& encoded) {
  auto job = wire::decode_job_spec(from_base64(encoded).value_or(""));
  if (!job || job->stages.empty() || job->name != name) return unreadable_contents(name);
  return job;
}

// Returns the first name that does not belong to the project.
std::optional<std::string> foreign_name(const ProjectWorkloads& workloads,
                                        const wire::ProjectContents& contents) {
  const ProjectRecord& project = workloads.project;
  const auto is_own = [&](const std::string& name) { return is_in_project(project.name, name); };
  for (const Workload& one : workloads.all) {
    const auto fits = [&](const StageSpec& stage) {
      return stage.settings.project == project_of_name(one.job.name) &&
             rules::is_role_within(role_of(stage), project.role);
    };
    if (!is_own(one.job.name) || !std::ranges::all_of(one.job.stages, fits)) return one.job.name;
  }
  for (const wire::MigratedSecret& secret : contents.secrets) {
    if (!is_own(secret.name)) return secret.name;
  }
  // The leader would sign the project's backups with it.
  if (const std::string& secret = project.backup.credentials_secret;
      !secret.empty() && !is_own(secret))
    return secret;
  for (const MigratedVolume& volume : contents.volumes) {
    if (!is_own(volume.name)) return volume.name;
    for (const VolumeBinding& binding : volume.bindings) {
      if (binding.kind != VolumeBinding::Kind::group && !is_own(binding.name)) return binding.name;
    }
  }
  return std::nullopt;
}

}  // namespace

Result<ProjectWorkloads> decode_workloads(const std::string& name,
                                          const wire::ProjectContents& contents) {
  auto project = parse_project_record(contents.project);
  if (!project || !project->newer.empty() || project->name != name || !problem_of(*project).empty())
    return unreadable_contents("project " + name);
  ProjectWorkloads workloads{.project = *std::move(project)};
  for (const wire::MigratedService& service : contents.services) {
    const auto record = parse_service_record(service.record);
    if (!record || !record->newer.empty() || record->versions.size() != 1)
      return unreadable_contents(record ? record->name : "a service");
    auto job = decode_workload_job(record->name, service.job);
    if (!job) return job.error();
    if (job->stages.front().commands.empty()) job->stages.front().instances = record->instances;
    workloads.all.push_back({.job = *std::move(job),
                             .settings = record->versions.front().settings,
                             .pins = record->versions.front().images,
                             .instances = record->instances});
  }
  for (const std::string& schedule : contents.schedules) {
    auto record = parse_schedule_record(schedule);
    if (!record || !record->newer.empty())
      return unreadable_contents(record ? record->name : "a schedule");
    auto job = decode_workload_job(record->name, record->job);
    if (!job) return job.error();
    Workload& added = workloads.all.emplace_back(Workload{.job = *std::move(job)});
    added.settings.notes = record->notes;
    added.schedule = *std::move(record);
  }
  if (const auto other = foreign_name(workloads, contents))
    return Error{Errc::invalid_argument, *other + " does not belong to project " + name};
  return workloads;
}

JobSpec with_pinned_images(const Workload& workload) {
  JobSpec job = workload.job;
  apply_pins(job.stages.front().settings, workload.pins,
             {{.name = std::string(feature_image_digests)}});
  return job;
}

std::set<std::string> images_of_job(const JobSpec& job) {
  std::set<std::string> images;
  for (const StageSpec& stage : job.stages) {
    images.insert(stage.settings.image);
    for (const TaskContainer& container : stage.settings.containers) images.insert(container.image);
  }
  images.erase("");
  return images;
}

}  // namespace cluster::operators
