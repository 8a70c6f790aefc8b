// Decides whose log goes next when the logs of ended tasks exceed their space. It does no IO.
//
// The shares are max-min fair: space is taken from the role that uses most, and there from the job
// family that uses most. Within a family, the oldest log goes first.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "api/model/task_key.hpp"
#include "base/share_tree.hpp"
#include "cluster/types.hpp"

namespace cluster::agentlib {

struct ArchivedLog {
  TaskKey key{};
  std::string role{};  // See `TaskSpec::job_role`.
  WallTime ended_at{};
  std::uint64_t bytes = 0;
  bool has_failed = false;
  bool is_tail = false;  // Only the last lines of a failed task are left.
  friend bool operator==(const ArchivedLog&, const ArchivedLog&) = default;
};

// Returns the name that all versions, runs or submissions of a job have in common: "web" for
// "web.3" and "web-1f0c9a3b".
std::string job_family(std::string_view job);

// Its pointers are valid until that log is replaced or erased. Null: there is no such log.
class LogShares {
 public:
  void put(const ArchivedLog&);
  void erase(const TaskKey&);

  std::uint64_t bytes() const { return bytes_; }
  const std::map<TaskKey, ArchivedLog>& all() const { return logs_; }
  const ArchivedLog* find(const TaskKey&) const;
  const ArchivedLog* oldest(bool is_tail) const;
  // Tails go after whole logs, unless they take more than half of their family's space.
  const ArchivedLog* next_victim() const;

 private:
  struct Queue {
    std::set<std::pair<WallTime, TaskKey>> logs;
    std::uint64_t bytes = 0;
  };
  using Queues = std::array<Queue, 2>;  // Whole logs, and tails.
  // The largest family is last, and among equal ones that with the oldest victim.
  using Rank = std::tuple<std::uint64_t, WallTime::duration, std::string>;
  struct Role {
    std::map<std::string, Queues> families;
    std::set<Rank> ranks;
    std::uint64_t bytes = 0;
  };

  static const Queue& victims_of(const Queues&);
  void account(const ArchivedLog&, bool is_added);

  std::map<TaskKey, ArchivedLog> logs_;
  std::map<std::string, Role> roles_;
  ShareTree<std::string> role_shares_;
  Queues all_;
  std::uint64_t bytes_ = 0;
};

}  // namespace cluster::agentlib
