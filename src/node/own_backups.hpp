// The backups that each master writes into its own directory while no others are scheduled.
//
// Every master writes them, so that any surviving disk has some. They are not in the replicated
// state, and need neither the leader's disk nor a feature. A file is removed only after a newer one
// is durable. The schedule runs on the monotonic clock, so setting the time skips no backup.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/client/backup_schedule.hpp"
#include "cluster/metrics.hpp"
#include "node/master_surroundings.hpp"
#include "runtime/host.hpp"

namespace cluster::node {

struct OwnBackup {
  std::string path;
  std::uint64_t bytes = 0;
  WallTime written_at{};
};

// Returns the backups in a master's directory, the newest first. Blocks.
std::vector<OwnBackup> list_own_backups(const std::string& directory, WallTime now);

// Lives on the node thread. The surroundings must outlive it.
class OwnBackups {
 public:
  OwnBackups(MasterSurroundings&, const std::string& directory,
             const std::vector<OwnBackup>& found);

  // Returns nothing while the operator's schedule replaces this one.
  std::optional<BackupSchedule> schedule() const;
  Metrics metrics() const;

 private:
  bool is_replaced() const;
  bool keeps_state() const;
  void begin();
  void write();
  void remove_expired(const std::string& newest);
  void fail(const Error&);
  void plan(Duration delay);
  // Runs `work` on another thread, and then `done` with its result.
  template <class Work, class Done>
  void compute(Work work, Done done);
  WallTime wall_time_of(Time) const;

  MasterSurroundings& surroundings_;
  const master::ControllerParts& parts_;
  const Logger logger_;
  const std::string directory_;
  std::optional<OwnBackup> latest_;
  std::optional<std::vector<std::string>> secrets_keys_;  // Known if this process wrote `latest_`.
  std::string problem_;
  std::optional<Time> attempted_at_;
  Time due_{};
  Duration retry_pause_{};
  mutable WallTime clock_zero_{};  // Changes only when the wall clock is set.
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::node
