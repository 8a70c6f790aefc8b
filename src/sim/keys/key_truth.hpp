// Computes the state that the entries of a simulated registry produce, independent of the members,
// and checks what users saw against it.
//
// Every response has a revision, and revisions are totally ordered. So a history is correct if each
// response matches the state at its revision, and no call returns an older revision than a call
// that had ended before it began.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "cluster/keys.hpp"
#include "registry/keys/keys_state.hpp"

namespace cluster::sim {

class KeyTruth {
 public:
  struct Change {
    Revision at;
    std::string key;
    std::string value;
    std::uint64_t version = 0;  // 0: the key was deleted.
  };
  // A read, or a write that got a response.
  struct Seen {
    Revision at;
    Revision floor;         // The newest revision in any response when this call began.
    bool is_write = false;  // It changed something, so nobody had seen its revision before.
    // For a read, all keys with this prefix; for a write, what it wrote.
    std::string prefix;
    std::vector<std::pair<std::string, std::string>> keys;
    std::string what;  // A description for error messages.
  };

  // Sets the function to call when an entry that ends a lease which nobody renewed is applied for
  // the first time.
  void on_expiry(std::function<void(LeaseId)> f) { on_expiry_ = std::move(f); }
  // Takes entries in the log's order from any member; entries that were seen before are skipped.
  void on_entry(Position, ByteView entry, Time now);
  void on_seen(Seen seen) { seen_.push_back(std::move(seen)); }

  const registry::KeysState& state() const { return state_; }
  const std::vector<Change>& changes() const { return changes_; }
  bool has_value(const std::string& value) const { return values_.contains(value); }
  std::uint64_t leases_ended() const { return leases_ended_; }

  // Returns the first error, or an empty string.
  std::string check();

 private:
  void on_applied(const registry::KeyCommand&, const registry::KeysApplied&, Time now);
  void note_leases(const registry::KeyCommand&, const registry::KeysApplied&, Time now);
  std::string check_order() const;
  std::string check_contents();

  registry::KeysState state_;
  std::vector<Change> changes_;
  std::unordered_map<std::string, int> values_;  // How often each value was written.
  std::vector<Seen> seen_;
  struct Lease {
    Duration ttl;
    Time renewed_at;  // When the renewal was first applied.
  };
  std::map<LeaseId, Lease> leases_;
  std::uint64_t leases_ended_ = 0;
  std::function<void(LeaseId)> on_expiry_;
  std::string violation_;
};

}  // namespace cluster::sim
