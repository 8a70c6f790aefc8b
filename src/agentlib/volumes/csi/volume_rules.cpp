#include "agentlib/volumes/csi/volume_rules.hpp"

#include <algorithm>
#include <utility>

#include "base/bytes/sha256.hpp"
#include "base/task/external_volumes.hpp"

namespace cluster::agentlib {

namespace {

VolumeAccess access_of(const VolumeMount& mount) {
  if (mount.shared) return VolumeAccess::writers;
  return mount.read_only ? VolumeAccess::readers : VolumeAccess::one_writer;
}

}  // namespace

std::string storage_name(std::string_view scope, std::string_view name) {
  constexpr std::size_t readable_max = 35;
  constexpr std::size_t hash_digits = 24;
  std::string readable(name.substr(0, readable_max));
  for (char& c : readable) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    if ((c < 'a' || c > 'z') && (c < '0' || c > '9')) c = '-';
  }
  const std::string hash = sha256_hex(std::string(scope).append("/").append(name));
  return "lc-" + readable + "-" + hash.substr(0, hash_digits);
}

std::vector<VolumeMount> external_volumes_of(const TaskSettings& settings) {
  std::vector<VolumeMount> all;
  for (const VolumeMount& mount : settings.volumes) {
    if (!is_external(mount)) continue;
    const auto same = std::ranges::find(all, mount.source, &VolumeMount::source);
    if (same == all.end()) {
      all.push_back(mount);
      continue;
    }
    same->read_only = same->read_only && mount.read_only;
    same->size_max = std::max(same->size_max, mount.size_max);
  }
  return all;
}

Result<void> check_instance(const TaskSpec& task, const VolumeMount& mount) {
  if (!has_one_writer(mount) || mount.csi.id.empty() || !task.job || task.job->index == 0)
    return {};
  return Error{Errc::invalid_argument,
               "csi.id names one volume, which belongs to instance 0; "
               "scale the service to one instance"};
}

Result<VolumeRecord> record_for(const VolumeMount& mount, VolumeRecord known,
                                bool has_other_users) {
  const ExternalVolume& wanted = mount.csi;
  const VolumeAccess access = access_of(mount);
  const bool is_mounted = known.step != AttachStep::detached;
  const bool is_same = known.driver == wanted.driver &&
                       (wanted.id.empty() ? !known.is_given : wanted.id == known.id);
  // The cluster would lose track of a volume that it has created.
  if (!is_same && !known.driver.empty() && (is_mounted || !known.is_given)) {
    return Error{Errc::already_exists,
                 "that is the volume " + known.id + " of the plug-in " + known.driver +
                     "; choose another name, or delete it with `cluster volumes remove`"};
  }
  if (has_other_users && access == VolumeAccess::one_writer) {
    return Error{Errc::permission, "another task uses it, and it is not shared"};
  }
  if (is_mounted && known.access != access) {
    return Error{Errc::permission,
                 "other tasks of this machine use it in another way; let all have the same "
                 "`shared` and `read_only`"};
  }
  if (is_mounted) return known;
  if (!is_same) {
    known = {.driver = wanted.driver, .id = wanted.id, .is_given = !wanted.id.empty()};
  }
  if (known.is_given) known.context = wanted.parameters;
  known.access = access;
  known.file_system = wanted.file_system;
  known.mount_options = wanted.mount_options;
  return known;
}

Result<void> apply_handle(const CsiHandle& handle, const TextMap& node_topology,
                          VolumeRecord& record) {
  if (handle.driver != record.driver || record.is_given) return {};
  if (record.id != handle.id) {
    // An agent stays with a shared volume that it has, because the masters record none.
    if (!record.id.empty() && record.access != VolumeAccess::one_writer) return {};
    if (record.step != AttachStep::detached) {
      return Error{Errc::already_exists, "the masters know it as " + handle.id + ", but " +
                                             record.id + " is attached here"};
    }
    const auto has_node = [&](const TextMap& place) {
      return std::ranges::includes(node_topology, place);
    };
    if (!handle.topology.empty() && std::ranges::none_of(handle.topology, has_node)) {
      return Error{Errc::permission,
                   "this node is outside the topology of " + handle.id +
                       "; add a placement rule for the agents that can attach it"};
    }
    record.id = handle.id;
    record.context = handle.context;
    record.topology = handle.topology;
    record.bytes = 0;
  }
  record.bytes = std::max(record.bytes, handle.bytes);
  return {};
}

}  // namespace cluster::agentlib
