// Finds and keeps the link to the leading master, and gives up on silent ones. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agentlib/model.hpp"
#include "runtime/leader_finder.hpp"

namespace cluster::agentlib {

struct LinkOptions {
  std::vector<Endpoint> masters;  // None: it never dials.
  Duration retry_min = std::chrono::milliseconds(100);
  Duration retry_max = std::chrono::seconds(2);
  Duration register_timeout = std::chrono::seconds(10);
  std::uint64_t seed = 1;
};

class MasterLink {
 public:
  MasterLink(LinkOptions options, Time now);

  // These ignore links that have ended. `on_open` returns true if the agent should register now.
  bool on_open(Time now, LinkId);
  void on_close(Time now, LinkId, const Error& why);
  // Replaces the link with one that `home` will open without a dial.
  void on_hold(Time now, LinkId, const Endpoint& home);
  void on_registered(Time now, Duration ping_interval);
  void on_redirect(Time now, const wire::AgentRedirect&, Effects&);
  void on_refused(Time now, std::string why, Effects&);
  // The master leads an earlier term than one that this agent has served.
  void on_outdated(Time now, Effects&);
  void on_heard(Time now);  // Called for every message from the master.
  // Keeps an open link at least until then, however slow the leader is.
  void keep_until(Time);
  void on_time(Time now, Effects&);
  void quit(Effects&);  // Ends the link for good.
  void set_masters(const std::vector<Endpoint>& masters) { finder_.set_candidates(masters); }

  Time deadline() const { return deadline_; }
  bool is_registered() const { return state_ == State::registered; }
  LinkId link() const { return link_; }  // The current link; 0 if there is none.
  const Endpoint& master() const { return target_; }
  const std::string& problem() const { return problem_; }  // Empty when registered.
  // Returns the leader that a master has named, if the last attempt to connect to it has failed.
  const std::optional<Endpoint>& unreached_leader() const { return unreached_leader_; }

 private:
  enum class State { waiting, dialing, held, registering, registered, over };

  void retry(Time now, Duration pause, Effects&);  // Closes the link first.
  void wait(Time now, Duration pause);

  LinkOptions options_;
  runtime::LeaderFinder finder_;
  State state_ = State::waiting;
  Time deadline_;  // When the current state ends: to dial, or to give up.
  LinkId link_;
  std::uint64_t links_ = 0;
  Endpoint target_;                       // The home, or the master that was dialed last.
  std::optional<Endpoint> named_leader_;  // By the last redirect since a registration.
  std::optional<Endpoint> unreached_leader_;
  std::optional<Endpoint> silent_home_;  // The next dial avoids it.
  Duration silence_max_{};
  std::string problem_;
};

}  // namespace cluster::agentlib
