#include "api/rules/volume_growth.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "api/model/image_pins.hpp"
#include "base/task/task_disk.hpp"

namespace cluster::services {

Result<wire::DeployRequest> deployment_to_grow(const ServiceRecord& service,
                                               const JobRecord* current,
                                               const wire::ChangeServiceRequest& request) {
  const ServiceVersion* version = find_version(service, service.current);
  if (current == nullptr || version == nullptr || is_deploying(service)) {
    return Error{Errc::invalid_argument, "service " + service.name +
                                             " is not completely deployed; wait for its "
                                             "deployment, or change the size in its job file"};
  }
  StageSpec stage = current->spec.stages.front();
  const auto mounts = mounts_of(stage.settings, service.name, request.volume.instance);
  const auto found = std::ranges::find(mounts, request.volume.volume, &VolumeMount::source);
  if (found == mounts.end() || found->kind != VolumeKind::persistent) {
    return Error{Errc::not_found, "service " + service.name + " does not use the volume any more"};
  }
  if (request.size < found->size_max) {
    return Error{
        Errc::invalid_argument,
        fmt::format("the volume has a size of {} MiB, and can only grow", found->size_max >> 20)};
  }
  const std::uint64_t before = disk_of_volumes(stage.settings);
  stage.settings.volumes[static_cast<std::size_t>(found - mounts.begin())].size_max = request.size;
  const auto more = static_cast<std::int64_t>(disk_of_volumes(stage.settings) - before);
  if (more > 0) stage.resources.set("disk", stage.resources.scalar("disk") + Scalar::whole(more));
  stage.instances = service.instances;
  wire::DeployRequest deployment;
  deployment.job.name = service.name;
  deployment.job.kind = JobKind::service;
  deployment.settings = version->settings;
  deployment.images = kept_images(stage.settings, version->images);
  deployment.job.stages.push_back(std::move(stage));
  return deployment;
}

}  // namespace cluster::services
