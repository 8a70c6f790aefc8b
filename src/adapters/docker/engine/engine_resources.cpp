#include "adapters/docker/engine/engine_resources.hpp"

#include <algorithm>
#include <functional>

#include "adapters/docker/engine/container_json.hpp"
#include "adapters/docker/engine/container_store.hpp"
#include "adapters/docker/engine/images.hpp"
#include "adapters/docker/resources/resources.hpp"

namespace cluster::docker {

bool enforces_limits(const AgentInfo& agent) { return !agent.isolation.starts_with("none"); }

void warn_about_limits(const Scope& scope, const StageSpec& stage,
                       std::vector<std::string>& warnings) {
  const TaskSettings& settings = stage.settings;
  if (settings.cpu_burst && settings.cpus_max <= 0 && stage.resources.mem() == Scalar()) return;
  const auto agents = scope.client.agent_api().list().get();
  if (!agents) return;
  for (const AgentInfo& agent : *agents) {
    if (agent.state != AgentPresence::registered || enforces_limits(agent)) continue;
    return warnings.push_back("memory and CPU limits are not enforced on " + agent.hostname +
                              ", whose isolation is " + agent.isolation);
  }
}

std::map<std::string, std::uint64_t> volume_sizes(const Scope& scope) {
  std::map<std::string, std::uint64_t> sizes;
  if (const auto list = scope.client.volume_api().list().get()) {
    for (const VolumeInfo& volume : list->volumes)
      sizes[std::string(unqualified_name(volume.name))] += volume.bytes;
  }
  return sizes;
}

void add_container_sizes(const Container& container,
                         const std::map<std::string, std::uint64_t>& sizes,
                         const ImagesByDigest& images, Json& row) {
  const auto layer = sizes.find(container.layer());
  const auto image = images.find(container.image_id);
  const auto written = static_cast<std::int64_t>(layer == sizes.end() ? 0 : layer->second);
  row["SizeRw"] = written;
  row["SizeRootFs"] =
      written + (image == images.end() ? 0 : number_in(image->second.back(), "size"));
}

Result<Reply> get_disk_usage(Request& request) {
  auto containers = list_containers(request);
  if (!containers) return containers.error();
  std::ranges::sort(*containers, std::greater(), &Container::created);
  const auto images = stored_images(request);
  if (!images) return images.error();
  const auto volumes = list_objects(request, "volume");
  if (!volumes) return volumes.error();
  auto sizes = volume_sizes(request);
  std::map<std::string, int> users;
  Json usage = {{"LayersSize", 0}};
  for (const char* list : {"Images", "Containers", "Volumes", "BuildCache"})
    usage[list] = Json::array();
  for (const Container& one : *containers) {
    Json& row = usage["Containers"].emplace_back(container_summary(one, wall_now()));
    add_container_sizes(one, sizes, *images, row);
    ++users[one.image_id];
    for (const VolumeMount& mount : one.mounts) ++users[mount.source];
  }
  for (const std::vector<Json>& names : newest_images_first(*images)) {
    Json& row = usage["Images"].emplace_back(image_summary(names));
    row.update({{"Containers", users[text_in(row, "Id")]}, {"SharedSize", 0}});
    usage["LayersSize"] = number_in(usage, "LayersSize") + number_in(row, "Size");
  }
  for (const StoredObject& one : *volumes) {
    usage["Volumes"].emplace_back(one.json)["UsageData"] = {
        {"Size", sizes.contains(one.name) ? Json(sizes[one.name]) : Json(-1)},
        {"RefCount", users[one.name]}};
  }
  return json_reply(usage);
}

}  // namespace cluster::docker
