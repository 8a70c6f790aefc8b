// Decides which master is an agent's home and which its standby, and when they change places. Pure.
//
// `MasterLink` finds the first master. If that one sends no notices, as a single master does, its
// connection is the only one and carries one session.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "api/wire/home_messages.hpp"
#include "base/random.hpp"
#include "runtime/transport.hpp"

namespace cluster::agentlib {

// Performed in the order of the members. The last four are `MasterConnection::Observers`.
struct ChoiceEffects {
  std::vector<std::pair<runtime::SessionId, wire::HomeRequest>> sends;
  std::vector<runtime::SessionId> closes;
  std::optional<Endpoint> candidate;  // Dial it, and call `on_candidate_dialed`.
  std::optional<Error> held;
  bool is_opened = false;
  std::optional<Bytes> message;
  std::optional<Error> closed;
};

class HomeChoice {
 public:
  using SessionId = runtime::SessionId;
  struct Connection {
    SessionId session{};  // 0: there is none.
    Endpoint master{};    // As it was dialed.
    Endpoint peer{};
    wire::HomeStatus status{};  // Its `master` is 0 before the first notice.
    Time heard_at{};
    Time term_since{};
    // It was open while the agent was registered, which no connection of a cloned machine is.
    bool is_proven = false;
  };

  HomeChoice(std::vector<Endpoint> masters, std::uint64_t seed);

  void set_masters(Time now, std::vector<Endpoint>);
  // Makes a ready standby the home, in place of a dial. Returns false if there is none.
  bool use_standby(Time now, ChoiceEffects&);
  void on_dialed(SessionId, const Endpoint& master);
  void on_candidate_dialed(Time now, SessionId, const Endpoint& master);
  void on_registered();
  void hang_up(ChoiceEffects&);  // Keeps the standby.
  void close_all(ChoiceEffects&);

  void on_open(SessionId, const Endpoint& peer, ChoiceEffects&);
  void on_message(Time now, SessionId, Bytes, ChoiceEffects&);
  void on_close(Time now, SessionId, const Error& why, ChoiceEffects&);
  void on_time(Time now, Time resumed_at, ChoiceEffects&);
  Time deadline() const;
  // The agent should not hang up before then. While the home is heard, it watches the leader, and
  // the leader ends stuck sessions; a new connection would only add to a slow leader's work.
  Time trusted_until() const;

  bool is_linked() const { return state_ == State::linked || state_ == State::registered; }
  const Connection& home() const { return home_; }
  const Connection& standby() const { return standby_; }

 private:
  enum class State : std::uint8_t { dialing, held, linked, registered };

  Connection* find(SessionId);
  void on_home_notice(Time now, const wire::HomeNotice&, ChoiceEffects&);
  void consider_candidate(Time now, ChoiceEffects&);
  void switch_home(Time now, Error why, ChoiceEffects&);
  void search(Time now, ChoiceEffects&);
  void search_within(Time now, Duration pause);  // Waits for at least a third of it.

  Time home_silent_at() const;
  Time standby_silent_at() const;
  Time candidate_silent_at() const;
  Time switch_at() const;
  Time search_at() const;

  std::vector<Endpoint> masters_;
  std::map<Endpoint, NodeId> ids_;  // A master may have several addresses.
  Random random_;
  std::uint64_t turn_;
  State state_ = State::dialing;
  Connection home_;
  Connection standby_;
  Connection candidate_;  // It replaces the standby if it turns out to be better.
  Duration silence_max_{};
  bool should_move_ = false;
  std::size_t searches_ = 0;  // Since the last one that found a standby.
  Time searched_at_ = Time::min();
  Time next_search_ = time_never;
};

}  // namespace cluster::agentlib
