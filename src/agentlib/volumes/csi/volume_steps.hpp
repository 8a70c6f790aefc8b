// Takes one external volume through the life cycle that CSI prescribes, and back:
//
//   CreateVolume, ControllerExpandVolume, ControllerPublishVolume, NodeStageVolume,
//   NodePublishVolume, NodeExpandVolume
//   NodeUnpublishVolume, NodeUnstageVolume, ControllerUnpublishVolume
//
// Calls that the plug-in lacks are left out. Each call is idempotent, so after a failure the caller
// begins again. The methods block.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "agentlib/storage/volume_record.hpp"
#include "agentlib/volumes/csi/csi_plugin.hpp"
#include "cluster/result.hpp"
#include "cluster/task_settings.hpp"

namespace cluster::agentlib {

struct AttachOrder {
  std::string name;  // That in the storage system.
  ExternalVolume settings;
  std::uint64_t bytes = 0;  // 0: any size.
  // Asked right before the volume is taken away from other machines.
  std::function<bool()> may_fence;
  std::string last_node{};  // The masters know that the volume may still be attached to this node.
};

class VolumeSteps {
 public:
  // Makes the record durable.
  using Save = std::function<Result<void>(const VolumeRecord&)>;

  // `directory` is the volume's own. The plug-in must outlive this.
  VolumeSteps(const CsiPlugin& plugin, const std::string& directory, VolumeRecord record,
              Save save);

  static MountPlaces places_in(const std::string& directory);

  // Ends with the volume mounted at its target. While another machine keeps it, the error is
  // `overloaded`.
  Result<void> attach(const AttachOrder& order);
  // Ends with nothing of the volume left on this machine.
  Result<void> detach();

 private:
  Result<void> create(const AttachOrder& order);
  Result<void> fence_last_node(const AttachOrder& order);
  Result<void> expand(const AttachOrder& order);
  Result<void> mount(const TextMap& context);
  // Makes the call, and again after the fence if another machine has the volume.
  template <class Call>
  auto as_only_machine(const AttachOrder& order, Call call) -> decltype(call());
  // Stores the step, and then makes the call.
  template <class Call>
  auto advance(AttachStep step, Call call) -> decltype(call());
  Result<void> go_back(AttachStep step, Result<void> undone, const std::string& place);

  const CsiPlugin& plugin_;
  const CsiInfo& can_;
  const MountPlaces places_;
  VolumeRecord record_;
  const Save save_;
};

}  // namespace cluster::agentlib
