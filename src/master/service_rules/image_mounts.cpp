#include "master/service_rules/image_mounts.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "api/model/colocation.hpp"
#include "api/model/image_volumes.hpp"
#include "cluster/project_names.hpp"
#include "formats/service_specs/service_specs.hpp"
#include "master/jobs/colocations.hpp"

namespace cluster::services {
namespace {

constexpr std::size_t image_volumes_max = 100;

std::string image_volume_name(const JobSpec& job, const std::string& path) {
  return qualified_name(job.stages.front().settings.project,
                        anonymous_volume(unqualified_name(job.name), path));
}

std::vector<std::string> anonymous_targets(const JobSpec& job, const TaskSettings* tasks) {
  std::vector<std::string> paths;
  if (tasks == nullptr) return paths;
  for (const VolumeMount& mount : tasks->volumes) {
    if (mount.source == image_volume_name(job, mount.target)) paths.push_back(mount.target);
  }
  return paths;
}

std::set<std::string> image_mount_targets(const wire::DeployRequest& request,
                                          const std::vector<std::string>& before,
                                          const ServiceVolumes& recorded) {
  const TaskSettings& tasks = request.job.stages.front().settings;
  std::vector<std::string> paths = parse_image_volumes(request.image_volumes).value_or(before);
  // An ordered service never gives up a volume.
  if (tasks.ordered) paths.insert(paths.end(), before.begin(), before.end());
  const auto exists = [&](const std::string& path) {
    return std::ranges::count(before, path) > 0 ||
           find_home(recorded, 0, image_volume_name(request.job, path)) != nullptr;
  };
  std::set<std::string> targets = unmounted_volumes(paths, tasks);
  jobs::keep_earlier_image_mounts(tasks, exists, targets);
  return targets;
}

}  // namespace

Result<JobSpec> with_image_mounts(const wire::DeployRequest& request,
                                  const ServiceVolumes& recorded, const TaskSettings* latest) {
  JobSpec job = request.job;
  TaskSettings& tasks = job.stages.front().settings;
  if (!tasks.image_volumes || tasks.image.empty()) return job;
  const std::vector<std::string> before = anonymous_targets(job, latest);
  const std::set<std::string> targets = image_mount_targets(request, before, recorded);
  if (targets.empty()) return job;
  if (targets.size() > image_volumes_max)
    return Error{Errc::invalid_argument,
                 "the image declares over 100 volumes; leave out image_volumes"};
  const bool is_everywhere = request.settings.every_agent;
  for (const std::string& path : targets) {
    VolumeMount mount{.kind = VolumeKind::persistent,
                      .source = image_volume_name(job, path),
                      .target = path,
                      .shared = is_everywhere,
                      .per_instance = !is_everywhere};
    if (!tasks.containers.empty()) mount.containers = {"."};
    const auto child = std::ranges::find_if(
        tasks.volumes, [&](const VolumeMount& one) { return is_mounted_within(one.target, path); });
    tasks.volumes.insert(child, std::move(mount));
  }
  if (is_everywhere || tasks.ordered) return job;
  if (tasks.unreachable_max == Duration()) tasks.unreachable_max = pinned_unreachable_max;
  // A single instance starts beside the project's other volumes, so that it can share them later.
  const bool joins_group = latest == nullptr || before.empty()
                               ? job.stages.front().instances <= 1 && !tasks.project.empty()
                               : latest->colocate == application_group;
  if (joins_group && tasks.colocate.empty() && tasks.placement.empty() &&
      !patience_for_volumes(request.settings))
    tasks.colocate = application_group;
  return job;
}

Result<void> check_common_agent(const ClusterState& state, const JobSpec& job,
                                const ServiceVolumes& recorded, const TaskSettings* latest) {
  const VolumeHome* first = nullptr;
  for (const VolumeHome& home : recorded.homes) {
    if (home.instance >= job.stages.front().instances || home.agent.empty() ||
        find_mount(job, home) == nullptr)
      continue;
    if (first == nullptr) first = &home;
    if (first->agent == home.agent) continue;
    return Error{Errc::invalid_argument,
                 "the instances of " + job.name + " must share an agent, but the volume " +
                     first->volume + " is on agent " + first->agent + " and " + home.volume +
                     " on agent " + home.agent +
                     "; scale the service down, and remove the volumes of the stopped instances"};
  }
  if (first == nullptr || latest == nullptr) return {};
  for (const VolumeMount& mount : job.stages.front().settings.volumes) {
    if (!jobs::is_on_agent_disk(mount) || find_home(recorded, 0, mount.source) != nullptr ||
        std::ranges::count(latest->volumes, mount.source, &VolumeMount::source) > 0)
      continue;
    const AgentId agent = jobs::find_volume_agent(state, mount.source);
    if (agent.empty() || agent.value() == first->agent) continue;
    return Error{Errc::invalid_argument,
                 job.name + " cannot mount " + mount.source + ", which is on agent " +
                     agent.value() + ", because its volume " + first->volume + " is on agent " +
                     first->agent + "; restore a backup of one into a volume with a new name"};
  }
  return {};
}

}  // namespace cluster::services
