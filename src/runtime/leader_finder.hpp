// Decides which member of a cluster to ask next, and after which pause. Pure.
//
// Only the leader serves most requests, and every member names it. The finder tries the candidates
// in turn, goes to the leader that one of them names, and returns to it until it fails. The pause
// between attempts doubles after each round of failures. Half of it is random, so that clients that
// lost the same leader do not return at the same moment.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "base/random.hpp"
#include "cluster/types.hpp"

namespace cluster::runtime {

struct LeaderFinderOptions {
  std::vector<Endpoint> candidates;
  Duration pause_min = std::chrono::milliseconds(100);
  Duration pause_max = std::chrono::seconds(2);
  // Redirects that are followed without a pause. During an election, members may redirect to each
  // other.
  std::uint32_t prompt_redirects_max = 4;
  // Leaders that others name become candidates until there are this many, because the members that
  // were configured may be down later.
  std::size_t candidates_max = 16;
  bool follows_redirects = true;  // False: only the candidates are asked.
  bool starts_anywhere = false;   // True: the first candidate is chosen at random.
};

// A follower through which the leader can be reached.
struct Detour {
  Endpoint leader;
  Endpoint follower;
};

class LeaderFinder {
 public:
  LeaderFinder(LeaderFinderOptions, std::uint64_t seed);

  const std::vector<Endpoint>& candidates() const { return options_.candidates; }
  const std::optional<Endpoint>& leader() const { return leader_; }  // None if it is unknown.
  void set_candidates(std::vector<Endpoint> all) { options_.candidates = std::move(all); }

  // Returns the leader, or the next candidate if the leader is unknown. There must be a candidate.
  Endpoint next() { return leader_ ? *leader_ : next_candidate(); }
  Endpoint next_candidate() {
    return next_candidate([](const Endpoint&) { return true; });
  }
  // Skips candidates for which `may_serve` returns false, unless that is all of them.
  template <class F>
  Endpoint next_candidate(F may_serve) {
    for (std::size_t i = 1; i < options_.candidates.size(); ++i) {
      const Endpoint& candidate = take_turn();
      if (may_serve(candidate)) return candidate;
    }
    return take_turn();
  }

  // Does nothing if it is known, or if there are `candidates_max`.
  void add_candidate(const Endpoint&);

  // Returns the follower to dial instead of this member, if that cannot be reached directly.
  std::optional<Endpoint> detour_to(const Endpoint& member) const {
    return detour_ && detour_->leader == member ? std::optional(detour_->follower) : std::nullopt;
  }
  void set_detour(Detour detour) { detour_ = std::move(detour); }
  void forget_detour_to(const Endpoint& member) {
    if (detour_ && detour_->leader == member) detour_.reset();
  }

  // Each attempt ends with one of these calls. The returned time is the pause before the next one.
  void on_served(const Endpoint& by);
  Duration on_redirect(const Endpoint& by, const std::optional<Endpoint>& leader);
  // `at` did not serve: it could not be reached, did not respond, or refused.
  Duration on_failure(const Endpoint& at);

 private:
  const Endpoint& take_turn() { return options_.candidates[turn_++ % options_.candidates.size()]; }

  LeaderFinderOptions options_;
  Random random_;
  std::size_t turn_ = 0;
  std::optional<Endpoint> leader_;
  std::optional<Detour> detour_;
  std::uint32_t redirects_ = 0;  // Followed without a pause since the last one.
  std::size_t failures_ = 0;     // Since a member served.
};

}  // namespace cluster::runtime
