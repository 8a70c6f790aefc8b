#include "cluster/node_status.hpp"

namespace cluster {

std::string_view to_string(NodeState state) {
  switch (state) {
    case NodeState::forming: return "forming";
    case NodeState::joining: return "joining";
    case NodeState::serving: return "serving";
    case NodeState::electing: return "electing";
    case NodeState::no_quorum: return "no_quorum";
    case NodeState::failed: return "failed";
    case NodeState::closed: return "closed";
  }
  return "unknown";
}

}  // namespace cluster
