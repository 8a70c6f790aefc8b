// The state of the users' keys, a pure function of the log's entries. cluster/keys.hpp describes it
// for users.
//
// The newest version of each key is in the `live` tree of its namespace. The history is a list of
// changes, oldest first. Each change refers to the record that it replaced, so older versions are
// found by following the changes back from the newest one. A deleted key is in `dead` until its
// deletion is removed from the history. History is removed gradually: each command removes a few
// more changes than it adds, so that no command takes long.
//
// Everything here determines the effect of log entries. A change of behaviour is therefore a change
// of the format.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "cluster/keys.hpp"
#include "cluster/state_machine.hpp"
#include "registry/keys/key_history.hpp"
#include "registry/keys/key_tree.hpp"
#include "registry/keys/keys_command.hpp"

namespace cluster::registry {

// The responses that a session stores for retries.
struct KeySession {
  std::uint64_t acknowledged_below = 1;
  std::map<std::uint64_t, std::shared_ptr<const Result<KeyAnswer>>> answers;
};

struct KeyLease {
  LeaseId id;
  Duration ttl{};
  std::uint64_t renewals = 0;  // Grows with each keep-alive.
  std::set<std::pair<SpaceId, std::string>> keys;
  std::unique_ptr<KeySession> session;  // Created with the session's first command.
};

struct KeySpace {
  SpaceId id;
  std::string name;
  KeyQuota quota;
  std::uint64_t bytes = 0;    // Size of the live keys and values.
  std::uint64_t changes = 0;  // Number of stored changes.
  bool is_removed = false;    // Only the namespace's changes still exist.
  KeyTree live;
  KeyTree dead;
};

// The result of one command. Its changes are [first_change, end_change) of the history.
struct KeysApplied {
  Result<KeyAnswer> answer;
  std::uint64_t first_change = 0;
  std::uint64_t end_change = 0;
};

class KeysState {
 public:
  explicit KeysState(KeyLimits limits = {});
  KeysState(KeysState&&) noexcept = default;
  KeysState& operator=(KeysState&&) noexcept = default;

  // Positions must grow; only commands of one entry share a position.
  KeysApplied apply(Position at, const KeyCommand&);
  // Applies the commands of one entry in their order, and calls `each(command, KeysApplied)` after
  // each.
  template <class Each>
  void apply(Position at, const std::vector<KeyCommand>& commands, Each each) {
    constexpr std::size_t ahead = 4;
    for (std::size_t i = 0; i < commands.size(); ++i) {
      if (i + ahead < commands.size()) fetch_ahead(commands[i + ahead]);
      each(commands[i], apply(at, commands[i]));
    }
  }

  // Applies the first entry after a restore or recovery. The revision rises to `floor`, or by a
  // large step if it is there already. Older revisions become unreadable, because callers may know
  // others by the same numbers.
  void raise_revision(Position at, Revision floor);

  Position applied() const { return applied_; }
  Revision revision() const { return revision_; }
  // Returns the oldest readable revision. Watches can start from the next one.
  Revision compacted() const { return compacted_; }
  const KeyLimits& limits() const { return limits_; }
  const HistoryPolicy& history_policy() const { return policy_; }
  const KeyHistory& history() const { return history_; }
  // Returns true if released changes still use memory; the next commands remove them.
  bool has_garbage() const;

  // Fails with `truncated` for a revision that is no longer kept, `invalid_argument` for a future
  // one, or `not_found` if the namespace does not exist.
  Result<RangeResult> range(std::string_view space, const KeyRange&,
                            const RangeOptions& = {}) const;
  // Returns the newest version of one key, if it exists.
  Result<std::optional<KeyValue>> get(std::string_view space, ByteView key) const;
  // `read` returns what applying a read-only transaction now would return.
  static bool is_read_only(const Transaction&);
  Result<KeyAnswer> read(std::string_view space, const Transaction&) const;

  const KeySpace* find_space(std::string_view name) const;
  const KeySpace* find_space(SpaceId) const;
  std::vector<NamespaceInfo> namespaces() const;
  // Visits all namespaces, oldest first, including removed ones whose changes are still kept.
  template <class Visit>
  void each_space(Visit visit) const {
    for (const auto& [id, space] : spaces_) visit(space);
  }
  const KeyLease* find_lease(LeaseId) const;
  const std::unordered_map<LeaseId, KeyLease>& leases() const { return leases_; }

  // Digest of everything that can affect commands, and of released changes that still exist.
  Digest digest() const;
  const Digest& tables_digest() const { return tables_; }

  // Returns a job that writes this state from another thread. The call is cheap, however large the
  // state is.
  SnapshotJob begin_snapshot() const;
  // Restores a snapshot. Fails with `corrupt` if the state's digest differs from the snapshot's.
  static Result<KeysState> restore(SnapshotReader&, KeyLimits limits = {});

 private:
  friend struct KeysApply;
  friend struct KeysRead;
  friend struct KeysSnapshot;

  KeySpace* space_named(std::string_view name);
  void fetch_ahead(const KeyCommand&) const;  // Prefetches the memory that the command will need.

  KeyLimits limits_;
  HistoryPolicy policy_;
  Position applied_;
  Revision revision_;
  Revision compacted_;
  std::uint64_t spaces_made_ = 1;
  Digest tables_{};  // The sum of the rows' hashes; `digest()` adds the fields outside of tables.
  KeyHistory history_;
  std::uint64_t history_bytes_ = 0;
  std::map<SpaceId, KeySpace> spaces_;
  std::map<std::string, SpaceId, std::less<>> space_names_;
  std::unordered_map<LeaseId, KeyLease> leases_;
};

Error no_space(std::string_view name);

// Digest rows other than those of records.
Digest change_row_of(std::uint64_t number, const KeyRecord& now);
Digest row_of(const KeyLease&);
Digest session_row_of(LeaseId, std::uint64_t acknowledged_below);
Digest answer_row_of(LeaseId, std::uint64_t sequence, const Result<KeyAnswer>&);
Digest row_of(const KeySpace&);

// Computes the digest from scratch, for tests and for restored states.
Digest recompute_tables_digest(const KeysState&);

}  // namespace cluster::registry
