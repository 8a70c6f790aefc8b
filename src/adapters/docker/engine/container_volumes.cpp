#include "adapters/docker/engine/container_volumes.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "adapters/docker/engine/container_store.hpp"
#include "adapters/docker/resources/resources.hpp"
#include "api/model/colocation.hpp"
#include "base/text/parse.hpp"

namespace cluster::docker {
namespace {

bool is_named_volume(const VolumeMount& mount) {
  return mount.kind == VolumeKind::persistent && !is_anonymous_name(mount.source);
}

// Containers that are connected by named volumes get the same group. Compose creates all before it
// starts any, so two volumes that a third container mounts begin on one agent.
Result<std::string> group_of_volume_users(const Scope& scope, const Container& start) {
  std::string first = start.short_id();
  if (!start.agent.empty() || std::ranges::none_of(start.mounts, is_named_volume))
    return volume_group_prefix + first;
  const auto stored = scope.records.list(container_key(""));
  if (!stored) return stored.error();
  std::vector<Container> all;
  std::multimap<std::string, std::size_t> users;  // By volume.
  for (const hosting::Record& record : stored->records) {
    auto one = decode_container(record.value, record.revision);
    if (!one) continue;
    for (const VolumeMount& mount : one->mounts) {
      if (is_named_volume(mount)) users.emplace(mount.source, all.size());
    }
    all.push_back(*std::move(one));
  }
  for (std::vector<const Container*> open{&start}; !open.empty();) {
    const Container& one = *open.back();
    open.pop_back();
    first = std::min(first, one.short_id());
    for (const VolumeMount& mount : one.mounts) {
      while (const auto user = users.extract(mount.source)) open.push_back(&all[user.mapped()]);
    }
  }
  return volume_group_prefix + first;
}

}  // namespace

Result<void> inherit_volumes(const Scope& scope, const Json& host_config, const std::string& id,
                             TaskSettings& settings) {
  const std::string driver = text_in(host_config, "VolumeDriver");
  for (VolumeMount& mount : settings.volumes) {
    if (driver.empty() || mount.kind != VolumeKind::persistent) continue;
    if (auto applied = apply_volume_driver({{"Driver", driver}}, mount); !applied) return applied;
  }
  std::vector<std::string> sources = texts_in(host_config, "VolumesFrom");
  std::ranges::reverse(sources);  // The last one wins.
  for (const std::string& text : sources) {
    const std::vector<std::string> parts = split<std::string>(text, ":");
    const std::string mode = parts.size() == 1 ? "rw" : parts[1];
    if (parts.size() > 2 || !has_word("ro rw z Z ro,z ro,Z rw,z rw,Z", mode))
      return Error{Errc::invalid_argument,
                   "HostConfig.VolumesFrom has '" + text + "'; write CONTAINER[:ro]"};
    auto source = find_any_container(scope, parts.front());
    // Docker's CLI would take the status 404 for a missing image.
    if (!source && source.error().code == Errc::not_found)
      return Error{Errc::invalid_argument, "HostConfig.VolumesFrom: " + source.error().context};
    if (!source) return source.error();
    for (VolumeMount& mount : source->mounts) {
      mount.read_only = mount.read_only || mode.starts_with("ro");
      add_inherited_mount(id, mount, settings);
    }
  }
  return {};
}

Result<void> mount_container_volumes(const Scope& scope, const Container& owner,
                                     TaskSettings& settings) {
  for (const VolumeMount& mount : owner.mounts) add_inherited_mount(owner.id, mount, settings);
  const auto group = group_of_volume_users(scope, owner);
  if (!group) return group.error();
  return create_mounted_volumes(scope, settings, {}, *group);
}

}  // namespace cluster::docker
