// The refusal of a stopped second log: docs/PROTOCOL.md, "A second log".
#pragma once

#include <string>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::replog {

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
