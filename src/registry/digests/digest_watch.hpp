// Compares the replicas of a state while they run, and stops this one if its state is wrong. Used
// by masters and by members of an embedded registry.
//
// The leader periodically appends an entry that requests a comparison. Each replica appends the
// digest of its state at that entry, and evaluates the reports of all (digest_check.hpp). A view of
// the state at that entry is kept until all agree, which costs almost nothing in the normal case.
// If this replica is wrong, it reads the state at that entry from a correct replica, writes the
// first differing row to `digest-mismatch-POSITION.txt` in its directory, and stops its log
// permanently. After that it no longer votes, reports that it is not ready, and says why.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/admin/client.hpp"
#include "api/wire/admin_body.hpp"
#include "api/wire/member_messages.hpp"
#include "cluster/log.hpp"
#include "cluster/metrics.hpp"
#include "cluster/state_machine.hpp"
#include "registry/digests/digest_check.hpp"
#include "runtime/host.hpp"

namespace cluster::registry {

// Returns the snapshot id under which the state compared at `at` can be read.
inline std::uint64_t compared_state_id(Position at) {
  return at.value() | (std::uint64_t{1} << 63);
}

struct DigestWatchOptions {
  // 0: this replica never starts a comparison, but responds to others.
  Duration interval = std::chrono::seconds(60);
  std::string directory;           // The directory for difference files.
  std::string replica = "member";  // The word for a replica in messages.
  // Returns true if the state has changed since a position. An unchanged state is not compared,
  // because the comparison's own entries would make an idle log grow.
  std::function<bool(Position since)> has_news;
  // Returns true if something waits for the next comparison, which then happens sooner: a new
  // leader begins it at once. Empty: nothing does.
  std::function<bool()> is_urgent = {};
  // Returns the first row that differs between two snapshots, or "".
  std::function<Result<std::string>(SnapshotReader& here, SnapshotReader& there)> difference;
};

// Lives on the node thread; the log must outlive it.
class DigestWatch {
 public:
  DigestWatch(runtime::Host&, Log&, DigestWatchOptions);
  DigestWatch(const DigestWatch&) = delete;
  DigestWatch& operator=(const DigestWatch&) = delete;
  ~DigestWatch() = default;

  // Handles an entry that requests a comparison, with the state at that entry. Returns false if it
  // was already evaluated before a restart.
  bool on_compare(Position at, const Digest&, SnapshotJob view);
  void on_report(const ReportDigest&);

  // Reads a part of the state at the latest compared position; fails with `not_found` for another
  // one. `done` is called on the node thread.
  void read_state(const wire::ReadSnapshot&, std::function<void(Result<Bytes>)> done);

  Metrics metrics() const;

 private:
  using Done = std::function<void(Result<Bytes>)>;
  // The state at the compared position. Its snapshot is written when it is first read.
  struct View {
    Position at;
    SnapshotJob job;
    std::shared_ptr<const std::string> bytes;
  };

  void ask();
  Duration next_pause();
  void append(const DigestNote&);
  std::vector<NodeId> judges() const;
  void begin_stop();
  void fetch_right_state(std::size_t from);
  Result<std::string> difference() const;
  void stop(const std::string& difference);
  std::string write_difference(const std::string& difference) const;

  runtime::Host& host_;
  Log& log_;
  const DigestWatchOptions options_;
  const Logger logger_;
  DigestCheck check_;
  admin::Client others_;
  const Position known_end_;  // Comparisons before this position were finished before the start.
  std::optional<View> view_;
  std::string right_state_;  // The part that has arrived so far.
  bool is_stopping_ = false;
  Duration pause_{};  // The latest pause, while comparisons are urgent.
  std::uint64_t checks_ = 0;
  std::uint64_t agreed_ = 0;
  std::uint64_t differences_ = 0;
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::registry
