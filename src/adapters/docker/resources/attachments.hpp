// Converts the networks, mounts and ports of containers and services. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "adapters/docker/common/fields.hpp"
#include "cluster/job_spec.hpp"
#include "cluster/result.hpp"

namespace cluster::docker {

inline constexpr const char* anonymous_volume_label = "com.docker.volume.anonymous";

struct NetworkAttachment {
  std::string id{};
  std::string name{};
  bool is_internal = false;
  std::vector<std::string> aliases{};           // They resolve only within this network.
  std::vector<std::string> headless_aliases{};  // They resolve to the addresses of all tasks.
  bool is_isolated = false;                     // Its members cannot connect to each other.
  std::string binding{};                        // The default address of published ports.
  bool has_subnets =
      false;  // Its creator has asked for addresses, which the agents choose instead.
};

// Sets the network mode, the segments and the aliases of the job's stage. Call it after the ports
// and DNS settings have been read.
Result<void> attach_networks(const std::vector<NetworkAttachment>&, JobSpec&);

// The arguments of /volumes/create for volumes that may not exist yet, by name.
using VolumeDefinitions = std::map<std::string, Json>;

// Reads Binds, Mounts and Tmpfs. Anonymous volumes are named after `owner_id`; if that is empty,
// they are directories of the task's sandbox.
VolumeDefinitions read_mounts(ObjectReader&, const std::string& owner_id, TaskSettings&);
// Mounts an anonymous volume, unless another mount has this target.
void add_anonymous_volume(const std::string& owner_id, const std::string& target, TaskSettings&);
// True if this anonymous volume was made for the owner, and is neither named nor inherited.
bool is_own_volume(const std::string& owner_id, const VolumeMount&);
// Adds a volume or bind mount of another container. It replaces only an own anonymous volume.
void add_inherited_mount(const std::string& owner_id, const VolumeMount&, TaskSettings&);
// Applies the Driver and the Options of a volume to one of its mounts.
Result<void> apply_volume_driver(const Json& volume, VolumeMount&);
Json mounts_json(const TaskSettings&);  // Returns the Mounts of an inspected container.

// A binding such as "8070-8075", for which any one port will do.
struct HostPortRange {
  PublishedPort first{};
  std::uint16_t last = 0;
};
std::optional<PublishedPort> first_unused_port(const HostPortRange&,
                                               const std::vector<PublishedPort>& used);

// Reads ExposedPorts, PortBindings and PublishAllPorts. The settings get `first` of each range.
std::vector<HostPortRange> read_port_bindings(ObjectReader& config, ObjectReader& host_config,
                                              NetworkSettings&);

}  // namespace cluster::docker
