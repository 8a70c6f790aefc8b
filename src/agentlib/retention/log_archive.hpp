// Keeps the logs of ended tasks after their sandboxes are removed, limited by bytes and age
// (ADR 0081). A failed task's log is first cut to its tail, which stays for longer.
//
// A held log has no age limit. Held logs give way to others only beyond half of the space.
//
// Used only on the launcher's thread. Other threads read the files (archive_files.hpp).
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "agentlib/retention/log_gaps.hpp"
#include "agentlib/retention/log_shares.hpp"

namespace cluster::agentlib {

struct LogLimits {
  std::uint64_t bytes_max = 1 << 30;
  Duration age_max = std::chrono::hours(7 * 24);
  bool holds_jobs = false;  // The logs of jobs' tasks are held until `release`.
};

class LogArchive {
 public:
  // Each log counts as at least this much, which limits the number of files that a search opens.
  static constexpr std::uint64_t log_bytes_min = 64 << 10;

  // Removes a file or directory: nothing is at `path` on return. Its space may be freed later.
  using Remove = std::function<void(const std::string& path)>;

  // The existing logs are read on first use.
  LogArchive(std::string agent_directory, LogLimits, Duration tail_age_max, Remove);

  // Takes the output from the task's directory, which the caller then removes. If that fails, it
  // records a gap. The limits apply at the next `collect`.
  void add(const TaskKey&, WallTime ended_at, bool has_failed);
  void drop(const TaskKey&);  // The id is in use again.
  void collect(WallTime now);
  // Deletes logs until `has_room` returns true.
  void make_room(const std::function<bool()>& has_room, bool spares_held_tails = true);

  const std::map<TaskKey, ArchivedLog>& held();
  void release(const TaskKey&);

 private:
  void load();
  void put_new(const ArchivedLog&);
  LogShares& shares_of(const TaskKey& key) { return held_.find(key) ? held_ : shares_; }
  bool store_record(ArchivedLog&, const std::string& directory) const;
  // Cuts the log to its tail, or appends it to `evicted`.
  void evict(ArchivedLog, std::vector<TaskKey>& evicted);
  void remove_logs(const std::vector<TaskKey>&, const Remove&) const;
  void add_gap(const ArchivedLog&);
  void store_gaps();

  const std::string directory_;
  const LogLimits limits_;
  const Duration tail_age_max_;
  const Remove remove_;
  LogShares shares_;  // Has the logs that are not held.
  LogShares held_;
  LogGaps gaps_;
  bool is_loaded_ = false;
  bool has_unstored_gaps_ = false;
};

}  // namespace cluster::agentlib
