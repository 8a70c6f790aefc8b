// A founder remembers outside of its directory that its log exists. If it loses the directory and
// is started with the same options, it would otherwise begin a second log, deny what the first one
// holds, and acknowledge writes that are lost when the two meet.
//
// The note is an empty file: `founded-CLUSTER-MEMBER` in `LogOptions::founding_note_directory`, or
// `DIRECTORY.founded-CLUSTER-MEMBER` beside the directory.
#pragma once

#include <string>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::replog {

struct FoundingNote {
  std::string directory;       // The member's.
  std::string note_directory;  // May be empty.
  ClusterUid cluster;          // For `check_absent` only, 0 stands for any cluster and member.
  NodeId member;

  // Returns when the note is durable. It goes beside the directory if `note_directory` is empty or
  // cannot be written.
  Result<void> write() const;
  // Fails with `already_exists` if the note exists although the directory belongs to no member.
  Result<void> check_absent() const;
};

}  // namespace cluster::replog
