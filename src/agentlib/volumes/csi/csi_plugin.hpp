// The calls of the Container Storage Interface, version 1, to the plug-in of one machine.
//
// Each method makes one call and blocks. Errors are those of grpc_call.hpp, and name the call.
#pragma once

#include <cstdint>
#include <stop_token>
#include <string>
#include <string_view>

#include "agentlib/storage/volume_record.hpp"
#include "agentlib/volumes/csi/csi_responses.hpp"
#include "cluster/result.hpp"
#include "cluster/task_settings.hpp"
#include "cluster/types.hpp"

namespace cluster::agentlib {

// A plug-in describes itself with this.
struct CsiInfo {
  std::string name{};
  CsiNode node{};
  bool has_topology = false;
  // These are capabilities of its controller.
  bool creates = false;
  bool attaches = false;
  bool attaches_read_only = false;
  bool takes_snapshots = false;
  bool expands = false;
  // These are capabilities of its node.
  bool stages = false;
  bool measures = false;
  bool expands_on_node = false;
};

// The directories in which a plug-in mounts a volume.
struct MountPlaces {
  std::string staging;
  std::string target;
};

class CsiPlugin {
 public:
  // Asks the plug-in what it is. `closing` interrupts this and all later calls.
  static Result<CsiPlugin> open(std::string socket, std::stop_token closing);

  const CsiInfo& info() const { return info_; }

  // `bytes` may be 0: the plug-in chooses.
  Result<CsiVolume> create(const std::string& name, const VolumeRecord& volume,
                           const ExternalVolume& settings, std::uint64_t bytes) const;
  Result<void> remove(const VolumeRecord& volume) const;
  Result<CsiExpansion> expand(const VolumeRecord& volume, std::uint64_t bytes) const;
  Result<CsiSnapshot> snapshot(const VolumeRecord& volume, const std::string& name) const;

  // Returns the context for `stage` and `publish`.
  Result<TextMap> attach(const VolumeRecord& volume) const;
  // An empty `node` stands for all machines.
  Result<void> detach(const VolumeRecord& volume, const std::string& node) const;
  Result<void> stage(const VolumeRecord& volume, const MountPlaces&, const TextMap& context) const;
  Result<void> unstage(const VolumeRecord& volume, const MountPlaces&) const;
  Result<void> publish(const VolumeRecord& volume, const MountPlaces&,
                       const TextMap& context) const;
  Result<void> unpublish(const VolumeRecord& volume, const MountPlaces&) const;
  Result<void> expand_on_node(const VolumeRecord& volume, const MountPlaces&) const;
  Result<CsiUsage> measure(const VolumeRecord& volume, const MountPlaces&) const;

 private:
  CsiPlugin(std::string socket, std::stop_token closing);

  Result<void> ask_info();
  // `method` is "Node/NodeGetInfo", and `read` decodes the response.
  template <class T>
  Result<T> call(std::string_view method, const ProtoWriter& request,
                 Result<T> (*read)(std::string_view), Duration time_max) const;
  std::string_view staging_of(const MountPlaces& places) const;

  std::string socket_;
  std::stop_token closing_;
  CsiInfo info_;
};

}  // namespace cluster::agentlib
