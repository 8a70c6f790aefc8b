// Makes the directory of a member of a new cluster from another cluster's data. Used by
// `force_new_cluster` (from a survivor), `copy_cluster` (from copies) and `restore_backup`.
//
// The cluster id is new, so that members of the old cluster ignore it. Its terms begin above all
// that the old cluster can have used, so agents and callers that followed an old leader follow the
// new one, and ignore old leaders from then on.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/log.hpp"
#include "replog/storage/snapshot_files.hpp"
#include "replog/storage/store.hpp"

namespace cluster::replog {

struct NewClusterOptions {
  std::string directory;
  ClusterUid cluster;
  NodeId member;      // A voter.
  Endpoint endpoint;  // The member's endpoint.
  StoreKind kind = StoreKind::journal;
  LogContent content = LogContent::unknown;
  std::uint64_t seed = 0;  // Generates the incarnation.
  std::uint64_t store_bytes_max = 0;
};

// The old cluster may have used rounds that are not known here.
inline constexpr std::uint64_t rounds_skipped = 1u << 20;
// Returns the first ballot of a new cluster, if the old one is known to have reached `round`.
Ballot ballot_beyond(std::uint64_t round, NodeId member);

// Returns the first position where a replica may have missed a chosen entry: it has none there, or
// one that does not continue the term before it.
Position first_missed(const std::vector<LogEntry>&, Position at, std::uint64_t term);

// The result of settling the entries that replicas had accepted at or after `first` and did not
// know to be chosen. They are settled as by a candidate that hears only these replicas: gaps are
// filled, and values that an older leader left after a newer leader's entries are dropped. Only a
// quorum proves that nothing was chosen in a gap, so a single replica's values end at the first.
struct Settled {
  Ballot ballot;                  // All entries have this ballot.
  std::vector<LogEntry> entries;  // Begins at `first`, without gaps.
  Position end;
  std::uint64_t term = 0;  // Term of the last entry before `end` that has one.
};
Result<Settled> settle_open(const std::map<NodeId, std::vector<LogEntry>>& accepted, Position first,
                            std::uint64_t term_before, const Ballot&);

// Adds the entry of revision_floor.hpp, if the log has keys.
void append_revision_floor(Settled&, LogContent, WallTime now);

// `settle_rest` does the same with all entries from `first` on in one directory, which no process
// may have open.
struct Inspection;
Result<Settled> settle_rest(const Inspection&, Position first);
// Returns the directory's entries from `first` on without settling them.
Result<std::vector<LogEntry>> read_rest(const Inspection&, Position first);

Error witness_error(const std::string& directory);
// Fails with `invalid_argument` if the replica is a witness, or was one until its removal.
// `has_state` means that the caller has opened its state, and checks that itself.
Result<void> check_not_witness(const std::string& directory, const Store&, const Recovered&,
                               bool has_state = false);
// Fails unless the directory was a member's with entries, and they are all sound.
Result<void> check_source(const std::string& directory, const Store&, const Recovered&,
                          bool has_state = false);
inline bool always_has_state(LogContent content) {
  return content == LogContent::registry || content == LogContent::node;
}
// Returns whether the entries before `kept_from` went into a state that is not in the directory: a
// `DurableState`. Fails with `corrupt` if the log has lost its snapshots instead.
Result<bool> has_state_elsewhere(const std::string& directory, const Store&, const Recovered&);
// Returns what the record says, or else what the directory shows.
Result<StateHome> state_home_of(const std::string& directory, const Store&, const Recovered&);
Result<void> check_has_payload(const LogEntry&);
// Returns the newest snapshot of a member's directory, if there is one. Fails if entries are
// missing between it and `kept_from`.
Result<std::optional<SnapshotOffered>> newest_snapshot(const std::string& directory,
                                                       Position kept_from);
// Opens a snapshot of a member's directory.
Result<std::unique_ptr<SnapshotReader>> open_snapshot(const std::string& directory,
                                                      const SnapshotOffered&);
// Calls `use` with the chosen entries in [first, end), in order. Fails if one is missing.
Result<void> read_chosen(const Store&, Position first, Position end,
                         const std::function<Result<void>(std::vector<LogEntry>)>& use);

class NewCluster {
 public:
  // Fails with `already_exists` if the directory is a member's, and with `invalid_argument` if the
  // cluster id is missing or the old one.
  static Result<NewCluster> begin(const NewClusterOptions&, ClusterUid old);
  // Fills an open, empty store instead of a directory. `files` may be null if no snapshot is put.
  // `check_space` is called with the size of each group of entries.
  static NewCluster in_store(std::shared_ptr<Store>, std::shared_ptr<SnapshotFiles> files,
                             const Endpoint&,
                             std::function<Result<void>(std::uint64_t)> check_space);

  const Identity& identity() const { return identity_; }
  Member self() const;

  void set_state_home(StateHome home) { record_.state = home; }
  // Nothing before `first` is kept; `term` is the term of the last entry there that has one.
  Result<void> set_base(Position first, std::uint64_t term);
  Result<void> put(std::vector<LogEntry> entries);
  Result<void> put_snapshot(const SnapshotOffered&, SnapshotReader&);
  // Copies what another replica has, with the settled entries after its chosen ones, and finishes.
  // `directory` is the replica's.
  Result<void> copy(const std::string& directory, const Store& from, const Recovered&,
                    const Settled&, std::vector<Member> members);
  // Must be the last call: it makes the directory a member's. The entry at `since` sets the
  // members, everything before `end` is chosen, and ids from `ids_end` on were never used.
  Result<void> finish(const Ballot&, Position since, std::vector<Member> members, NodeId ids_end,
                      Position end, std::uint64_t term);

 private:
  NewCluster(const NewClusterOptions& options, Identity identity, std::shared_ptr<Store> store)
      : options_(options), identity_(identity), store_(std::move(store)) {}

  NewClusterOptions options_;
  Identity identity_;
  // The first log of a new cluster precedes all others of its name.
  ReplicaRecord record_{.founding = FoundingId::at(WallTime{}, 0), .state = StateHome::none};
  std::shared_ptr<Store> store_;
  std::shared_ptr<SnapshotFiles> files_;  // Null: those of the directory, not opened yet.
  std::function<Result<void>(std::uint64_t)> check_space_;
};

}  // namespace cluster::replog
