// Docker calls the volume `data` of the project `shop` "shop_data", and a Compose file may use
// either name. Here these are two volumes, so a deployment picks the one that has the data.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/applications/application_run.hpp"

namespace cluster::calls {
namespace {

using VolumeNameSet = std::set<std::string>;

void add_named_volumes(const JobSpec& job, VolumeNameSet& names) {
  for (const VolumeMount& mount : job.stages.front().settings.volumes) {
    if (mount.kind == VolumeKind::persistent && !mount.per_instance)
      names.emplace(unqualified_name(mount.source));
  }
}

bool is_docker_spelling(const ApplicationRun& run, std::string name, const std::string& key) {
  if (name.size() <= key.size() + 1 || !name.ends_with("_" + key)) return false;
  name.resize(name.size() - key.size() - 1);
  std::ranges::replace(name, '_', '-');
  return name == run.spec.project || name == run.spec.name || name == run.application;
}

// Finds the application's volumes. It asks the agents only if its services lack a wanted one.
Result<VolumeNameSet> present_volumes(ApplicationRun& run, const VolumeNameSet& wanted) {
  VolumeNameSet present;
  std::set<std::string> jobs;
  for (const ApplicationJob& job : run.spec.jobs) {
    jobs.insert(job.spec.name);
    const auto service = run.client.service_api().spec(job.spec.name).get();
    if (!service && service.error().code != Errc::not_found) return service.error();
    if (service) add_named_volumes(*service, present);
  }
  if (std::ranges::includes(present, wanted)) return present;
  const auto list = project_volumes(run);
  if (!list) return list.error();
  if (*list == nullptr) return present;
  for (const VolumeInfo& volume : (*list)->volumes) {
    const std::string name(unqualified_name(volume.name));
    if (!run.shares_project || wanted.contains(name) ||
        jobs.contains(std::string(unqualified_name(volume.creator))))
      present.insert(name);
  }
  return present;
}

void respell_volume(ApplicationSpec& spec, const std::string& from, const std::string& to) {
  for (ApplicationJob& job : spec.jobs) {
    TaskSettings& settings = job.spec.stages.front().settings;
    if (settings.colocate == from) settings.colocate = to;
    for (VolumeMount& mount : settings.volumes) {
      if (mount.kind == VolumeKind::persistent && mount.source == from) mount.source = to;
    }
  }
}

}  // namespace

Result<void> keep_volume_spellings(ApplicationRun& run) {
  const bool follows_docker = std::ranges::any_of(run.spec.jobs, &ApplicationJob::runs_again);
  VolumeNameSet wanted;
  for (const ApplicationJob& job : run.spec.jobs) add_named_volumes(job.spec, wanted);
  if (!follows_docker || run.is_new_project || wanted.empty()) return {};
  const auto present = present_volumes(run, wanted);
  if (!present) return present.error();
  for (const std::string& name : wanted) {
    const auto other = std::ranges::find_if(*present, [&](const std::string& one) {
      return !wanted.contains(one) &&
             (is_docker_spelling(run, name, one) || is_docker_spelling(run, one, name));
    });
    if (present->contains(name)) continue;
    if (other == present->end()) {
      if (auto known = check_volumes_known(run, name); !known) return known;
      continue;
    }
    run.report({.text = fmt::format("volume {} keeps its data in {}", name, run.key(*other))});
    respell_volume(run.spec, name, *other);
  }
  return {};
}

}  // namespace cluster::calls
