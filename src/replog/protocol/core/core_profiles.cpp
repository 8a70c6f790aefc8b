// What members know about each other besides the configuration.
#include "replog/protocol/core/core.hpp"

namespace cluster::replog {

std::optional<std::uint32_t> Core::version_of(NodeId id) const {
  if (id == options_.self) return log_protocol_version;
  const auto at = senders_.find(id);
  if (at == senders_.end()) return std::nullopt;
  const Member* member = configuration_.find(id);
  if (member != nullptr && member->incarnation != at->second.incarnation) return std::nullopt;
  return at->second.version;
}

}  // namespace cluster::replog
