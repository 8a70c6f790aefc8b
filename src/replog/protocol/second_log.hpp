// The mark of a founder that has found its log to be a second one: docs/PROTOCOL.md, "A second
// log".
#pragma once

#include <cstdint>
#include <string>

#include "cluster/result.hpp"
#include "replog/protocol/configuration.hpp"

namespace cluster::replog {

// Stored as the founder's join secret. Other members that have joined have none.
inline constexpr std::uint64_t second_log_mark = 2;

inline bool is_second_log(const Configuration& stored, NodeId member, std::uint64_t incarnation) {
  const Member* self = stored.find(member);
  return self != nullptr && self->incarnation == incarnation &&
         self->join_secret == second_log_mark;
}

// Explains why the directory of a second log does not stand for its cluster.
inline Error second_log_error(const std::string& directory, NodeId member) {
  const std::string id = std::to_string(member.value());
  return Error{Errc::wrong_cluster,
               directory + " holds a second log, not the cluster's data: member " + id +
                   " founded it after the loss of its disk, and it has stopped for good. Use "
                   "another member's directory. Replace member " +
                   id + ": remove it, and add a new member with an empty directory"};
}

}  // namespace cluster::replog
