// Finds where a log's state continues after a start: at a snapshot, or at its own checkpoint.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "cluster/log.hpp"
#include "replog/sessions/session_table.hpp"
#include "replog/state/checkpoint.hpp"
#include "replog/storage/snapshot_files.hpp"
#include "replog/storage/store.hpp"

namespace cluster::replog {

class TransferDirectory;

struct DriverSnapshots {
  std::shared_ptr<SnapshotFiles> files;
  std::vector<SnapshotOffered> sound;             // Newest first.
  std::optional<Checkpoint> checkpoint;           // Set for a `DurableState` that is not new.
  SessionTable sessions = SessionTable();         // They belong to the checkpoint.
  std::shared_ptr<TransferDirectory> transfer{};  // Set for a state with `StateFiles`.
};

// Fails with `wrong_cluster` if the state belongs to another log, and with `corrupt` if it is
// damaged or cannot be brought up to the log's first entry.
Result<DriverSnapshots> recover_state(const LogOptions&, const Identity&, LogId, const Recovered&,
                                      std::shared_ptr<SnapshotFiles>);

}  // namespace cluster::replog
