// Reads the responses of CSI plug-ins. Each function fails with `protocol` if the response is
// damaged or lacks what the specification requires.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "agentlib/storage/protobuf.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

struct CsiNode {
  std::string id;
  TextMap topology{};  // Where the machine is: "zone" -> "a".
};

struct CsiVolume {
  std::string id;
  std::uint64_t bytes = 0;  // 0: not known.
  TextMap context{};
  std::vector<TextMap> topology{};  // Where it is accessible. Empty: everywhere.
};

struct CsiExpansion {
  std::uint64_t bytes = 0;
  bool needs_node = false;  // NodeExpandVolume must follow.
};

struct CsiSnapshot {
  std::string id;
  bool is_ready = false;
};

Result<std::string> read_plugin_name(std::string_view response);
// For the plug-in's services, and the capabilities of its controller or node.
Result<std::set<std::uint64_t>> read_csi_capabilities(std::string_view response);
Result<CsiNode> read_csi_node(std::string_view response);
Result<CsiVolume> read_csi_volume(std::string_view response);
Result<TextMap> read_publish_context(std::string_view response);
Result<CsiExpansion> read_csi_expansion(std::string_view response);
Result<CsiSnapshot> read_csi_snapshot(std::string_view response);

struct CsiUsage {
  std::uint64_t bytes = 0;
  bool is_full = false;  // No byte or no further file fits.
};
Result<CsiUsage> read_csi_usage(std::string_view response);

}  // namespace cluster::agentlib
