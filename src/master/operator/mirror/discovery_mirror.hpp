// Answers agents' discovery at a follower, from a copy of the leader's topics. Pure.
//
// A pass of the mirror is one sync with the leader (mirror_feed.hpp), shared by all requests that
// arrived before it. So each response reflects what the leader had when the request arrived, like
// one from the leader itself. A watch tells when a pass is needed for the polls that wait.
#pragma once

#include <cstddef>
#include <cstdint>
#include <stop_token>
#include <string>
#include <vector>

#include "master/operator/changes/discovery_polls.hpp"
#include "master/operator/mirror/mirror_table.hpp"

namespace cluster::operators {

// A home holds requests for this long without a leader, which covers an election.
inline constexpr Duration home_hold_max = std::chrono::seconds(8);
// It waits this long for a leader that is only slow, because its agents would make that one slower.
inline constexpr Duration slow_leader_max = std::chrono::seconds(30);

class DiscoveryMirror {
 public:
  struct Call {
    std::uint64_t id = 0;
    wire::GetInstances request;
  };
  struct Effects {
    std::vector<Call> calls;  // For the leader. Each must end with `on_response`.
    std::vector<DiscoveryAnswer> answers;
  };

  explicit DiscoveryMirror(Time now, const InstanceLimits& = {});

  // The caller must be allowed to see all topics. A stale mirror responds with `no_leader`.
  void on(Time now, const wire::GetInstances&, std::stop_token cancel, Reply);
  // The leader has changed; 0: none is known. Responses to earlier calls are ignored.
  void on_leader(Time now, std::uint64_t term);
  void on_response(Time now, std::uint64_t call, const Result<wire::AdminBody>&);
  void stop(const wire::AdminBody& response) { polls_.stop(response); }

  // Call it when `deadline` is reached. Each call does a limited amount of work.
  Effects work(Time now);
  Time deadline() const;

  std::size_t waiting() const { return polls_.waiting(); }
  bool is_unused(Time now) const;  // No agent asks any more, so the owner should destroy it.

 private:
  // One call of each kind is open at a time.
  struct Channel {
    std::uint64_t open = 0;
    Time next_at = Time::min();

    Time deadline() const { return open == 0 ? next_at : time_never; }
  };

  Time pass_deadline() const;
  Time stale_at() const;
  void take_sync(Time now, const wire::DiscoveryUpdate&);
  void on_failure(Time now, Channel&, const Error&);

  const InstanceLimits limits_;
  MirrorTable table_;
  DiscoveryPolls polls_;
  std::string cluster_;
  std::uint64_t rows_term_ = 0;
  bool is_held_ = false;

  std::uint64_t term_ = 0;  // The last one that had a leader.
  bool has_leader_ = false;
  std::uint64_t last_call_ = 0;
  Channel sync_;
  Channel watch_;
  std::string heard_cursor_;
  bool is_outdated_ = false;
  bool is_disconnected_ = false;  // A call has lost its connection since `heard_at_`.
  Time heard_at_;
  Time failing_since_ = time_never;  // No sync has succeeded since one failed at this time.
  Time asked_at_;
};

}  // namespace cluster::operators
