// Lets clients' large commands into the log only as fast as it commits them. Pure.
//
// The log is one queue, so a small write or the renewal of a lease waits for everything before it.
// Large commands wait here instead, where the others pass them. The gate keeps as many bytes in the
// log as that has lately committed in a fraction of a second, which is no limit on a fast link.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "cluster/types.hpp"

namespace cluster::registry {

class BulkGate {
 public:
  struct Command {
    std::uint64_t number = 0;
    std::size_t bytes = 0;
    std::uint64_t session = 0;  // The commands of a session keep their order; 0: it has none.
  };
  // Is returned to `on_end` when the command has left the log.
  struct Pass {
    Command command;
    Time at{};
    std::size_t bytes_ahead = 0;  // The large commands in the log then, with this one.
  };
  struct Decisions {
    std::vector<Pass> passed;
    std::vector<std::uint64_t> refused;  // These would wait too long.
  };

  // Each command appears once in the decisions of this call or a later one.
  Decisions on_command(Time now, const Command&);
  Decisions on_end(Time now, const Pass&, bool is_committed);
  bool has_room(const Command&) const;  // True if it would pass at once, unless others wait.

 private:
  struct Waiting {
    Command command;
    Time since;
  };

  void measure(Duration taken, const Pass&);
  bool is_hopeless(const Command&) const;
  Pass pass(Time now, const Command&);

  std::deque<Waiting> waiting_;
  std::map<std::uint64_t, std::size_t> sessions_;  // Counts the waiting commands of each.
  std::size_t waiting_bytes_ = 0;
  std::size_t passed_bytes_ = 0;  // The large commands in the log.
  double bytes_per_second_ = 0;   // 0: no large command has been committed yet.
  Duration idle_latency_{};       // The time of a small command with nothing ahead; 0: not known.
};

}  // namespace cluster::registry
