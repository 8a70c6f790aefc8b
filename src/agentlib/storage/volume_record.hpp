// An agent stores the state of an external volume in <agent's directory>/csi/<volume>/record.
//
// A step is stored before the plug-in is asked for it, and taken back after the plug-in has undone
// it. So the next agent knows all that may have to be undone.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agentlib/storage/protobuf.hpp"
#include "api/model/volume_identity.hpp"

namespace cluster::agentlib {

// The values are those of CSI's access modes.
enum class VolumeAccess : std::uint8_t { one_writer = 1, readers = 3, writers = 5 };

enum class AttachStep : std::uint8_t {
  detached = 0,
  attached = 1,   // ControllerPublishVolume
  staged = 2,     // NodeStageVolume
  published = 3,  // NodePublishVolume
};

struct VolumeRecord {
  std::string driver{};
  std::string id{};       // Empty: the plug-in has not created it yet.
  bool is_given = false;  // A task has named the id, so the volume is not the cluster's to delete.
  TextMap context{};      // The plug-in wants it back in later calls.
  std::uint64_t bytes = 0;            // Its capacity; 0: not known.
  bool needs_node_expansion = false;  // It has grown, and its file system has not.
  VolumeAccess access = VolumeAccess::one_writer;
  std::string file_system{};
  std::vector<std::string> mount_options{};
  std::string node{};  // The plug-in's id of the machine to which it is attached.
  AttachStep step = AttachStep::detached;
  std::uint64_t used_at_ms = 0;     // Since 1970.
  std::vector<TextMap> topology{};  // Where it is accessible. Empty: everywhere, or not known.
  friend bool operator==(const VolumeRecord&, const VolumeRecord&) = default;
};

std::string encode(const VolumeRecord& record);
std::optional<VolumeRecord> decode_volume_record(std::string_view bytes);
Result<std::vector<TextMap>> read_csi_topologies(const ProtoMessage&, int field);

inline constexpr const char* volume_record_file = "record";
std::string csi_directory(const std::string& agent_directory);

// The keys are the names of volumes. A damaged record has no value.
using StoredVolumeRecords = std::map<std::string, std::optional<VolumeRecord>>;
StoredVolumeRecords read_volume_records(const std::string& agent_directory);

// Returns nothing unless the cluster has created the volume.
std::optional<CsiHandle> reported_handle(const VolumeRecord& record);

}  // namespace cluster::agentlib
