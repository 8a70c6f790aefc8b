// The state machine that moves volumes, for moves of instances, drains and migrations
// (docs/PROTOCOL.md#moves-of-volumes). Pure.
//
// No write is lost, because the last pass begins only when no task runs or can start, and the
// target adopts nothing before all copies are complete. This object holds only the progress within
// the stored phase. All requests can be repeated, so a new one continues any move.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "api/admin/moves/move.hpp"
#include "cluster/result.hpp"

namespace cluster::admin {

inline constexpr Duration move_response_wait = std::chrono::seconds(5);

struct MoveLimits {
  Duration short_pass = std::chrono::seconds(5);  // A pass of unknown size is small within this.
  std::uint32_t passes_max = 4;                   // Counts those while the tasks run.
  Duration retry_interval = std::chrono::seconds(1);
  Duration trouble_max = std::chrono::seconds(30);  // A request fails after errors for so long.
  std::size_t open_requests_max = 8;
};

class MoveMachine {
 public:
  // Takes all steps that are possible now. Returns the time at which a request must be repeated.
  Time advance(MoveOwner&, const MoveLimits&, Time now);

  // Returns false if the request is not one of the present phase. Otherwise call `advance`.
  bool on_response(Time now, const MoveRequest&, const Result<wire::VolumeProgress>&);
  // An owner that carries the data itself reports the size of each pass.
  void on_pass(std::uint64_t changed_bytes) { changed_bytes_ = changed_bytes; }

  // Is set once a request of the present phase has failed for good, or for too long.
  const std::optional<Error>& failure() const { return failure_; }
  Time pass_began() const { return pass_began_; }

 private:
  struct Turn;
  struct Progress {
    MoveRequest request{};
    bool is_open = false;
    bool is_done = false;
    Time retry_at{};
    Time trouble_since = time_never;
  };

  std::string why_over(const Move&) const;
  bool complete_phase(Turn&);
  bool copy_while_running(Turn&);
  bool is_pass_small(Time now) const;
  // Sends the requests that are due. Returns true if this was done with all volumes.
  bool has_done(Turn&, wire::VolumeAction);

  std::optional<std::pair<std::uint64_t, MovePhase>> stored_;
  MoveLimits limits_;
  std::map<std::tuple<wire::VolumeAction, AgentId, std::string>, Progress> requests_;
  std::optional<Error> failure_;
  std::uint32_t passes_ = 1;  // Counts the one that is under way.
  Time pass_began_{};
  std::optional<std::uint64_t> changed_bytes_;
  std::uint64_t changed_before_ = 0;
};

}  // namespace cluster::admin
