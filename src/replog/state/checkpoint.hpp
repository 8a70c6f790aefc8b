// What the log stores with an application's state: in a `StateCheckpoint`, and at the head of a
// snapshot. See docs/PROTOCOL.md, "State on disk".
#pragma once

#include <cstdint>
#include <string>

#include "cluster/log_host.hpp"
#include "replog/protocol/configuration.hpp"

namespace cluster::replog {

// A place in the log, with what a snapshot that ends there must record.
struct StatePlace {
  Position end{1};
  std::uint64_t term = 0;  // Term of the last entry before `end` that has one.
  Configuration configuration;
  friend bool operator==(const StatePlace&, const StatePlace&) = default;
};

// The log that a state belongs to.
struct StateOwner {
  ClusterUid cluster;
  LogId log;  // None for a log that is alone in its directory.
  friend bool operator==(const StateOwner&, const StateOwner&) = default;
};

struct Checkpoint {
  StateOwner owner;
  StatePlace place;
  Bytes sessions;  // An encoded `SessionTable`.
  friend bool operator==(const Checkpoint&, const Checkpoint&) = default;
};

StateCheckpoint encode_checkpoint(const Checkpoint&);
// Fails with `corrupt`, or with `unsupported` for the format of a later release.
Result<Checkpoint> decode_checkpoint(const StateCheckpoint&);

// Precedes the application's bytes in a snapshot.
struct SnapshotHead {
  // These values are stored and sent: never renumber them.
  enum class Content : std::uint8_t {
    none = 0,        // The snapshot has no head, like those of a `StateMachine`.
    sessions = 1,    // `body` is an encoded `SessionTable`.
    checkpoint = 2,  // `body` is the `log_state` of a `DurableState`.
  };
  Content content = Content::none;
  Bytes body;
  friend bool operator==(const SnapshotHead&, const SnapshotHead&) = default;
};

Result<void> write_snapshot_head(SnapshotWriter&, const SnapshotHead&);
// If the snapshot has no head, this has consumed some of the application's bytes.
Result<SnapshotHead> read_snapshot_head(SnapshotReader&);

}  // namespace cluster::replog
