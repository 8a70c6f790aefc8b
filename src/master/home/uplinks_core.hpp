// The leader's end of the uplinks: makes a session of each channel that a home opens. Pure.
//
// A session is opened before its agent is invited to register. So an agent's later registration is
// always on a later session, however long a home delays the earlier one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <unordered_map>
#include <utility>
#include <vector>

#include "master/home/home_options.hpp"
#include "master/home/multiplexer.hpp"
#include "runtime/transport.hpp"

namespace cluster::master {

// Sessions that homes carry have ids above this one, which no transport gives out.
inline constexpr std::uint64_t first_carried_session = std::uint64_t{1} << 62;
inline bool is_carried(runtime::SessionId id) { return id.value() > first_carried_session; }

struct UplinkEffects {
  struct Event {
    enum class Kind : std::uint8_t { open, message, close };
    Kind kind = Kind::close;
    runtime::SessionId session{};
    wire::AgentOrigin origin{};
    Bytes message{};
  };
  std::vector<Event> events;               // These are for the master's core.
  std::vector<runtime::SessionId> closes;  // These are uplinks.
};

class UplinksCore {
 public:
  using SessionId = runtime::SessionId;
  static constexpr std::size_t invitations_max = 256;  // So many may be unanswered.
  // While more agents than this have yet to register, no home asks its agents to move.
  static constexpr std::size_t arrivals_max = 16;
  static constexpr std::size_t uplinks_max = 64;

  explicit UplinksCore(const HomeOptions& options) : options_(options) {}

  void on_view(Time now, const MastersView&, UplinkEffects&);
  void on_tick(Time now, Time resumed_at, UplinkEffects&);  // Not needed while `is_idle`.

  void on_open(Time now, SessionId uplink, runtime::PeerIdentity, bool is_private, UplinkEffects&);
  void on_batch(Time now, SessionId uplink, const wire::UplinkBatch&, UplinkEffects&);
  void drop(Time now, SessionId uplink, UplinkEffects&);  // Also for one that the peer has closed.
  bool has_output() const;
  std::vector<SessionId> with_output() const;
  // `own_agents` is the number of agents whose home is this master.
  wire::UplinkBatch take_batch(Time now, SessionId uplink, std::size_t own_agents);

  void invite(Time now, UplinkEffects&);  // Call it whenever there is time for registrations.
  // These two ignore sessions that have ended.
  void send(SessionId, Bytes message, UplinkEffects&);
  void close(SessionId);
  // Reports the session's end a little later. If its agent registers through another master before
  // that, it has never been away.
  void close_later(Time now, SessionId);

  bool is_idle() const { return uplinks_.empty() && closing_.empty(); }
  std::size_t followers() const;  // Counts the uplinks of other masters.

 private:
  struct Channel {
    wire::AgentOrigin origin{};
    SessionId session{};           // 0: it waits for its invitation.
    Time invited_at = time_never;  // Set until the agent answers.
  };
  struct Uplink {
    runtime::PeerIdentity peer{};
    bool is_private = false;
    NodeId home{};  // 0: it has sent nothing yet.
    bool is_heartbeat_due = false;
    Time heard_at{};
    Time sent_at{};
    Multiplexer queues{};
    std::map<wire::HomeChannel, Channel> channels{};
    wire::HomeChannel last_invited{};  // A home opens its channels in ascending order.

    bool has_output() const { return is_heartbeat_due || queues.has_output(); }
  };
  struct Route {
    SessionId uplink;
    wire::HomeChannel channel;
  };

  void on_record(Time now, Uplink&, const wire::UplinkRecord&, UplinkEffects&);
  void open_channel(Uplink&, const wire::UplinkRecord&) const;
  SessionId forget(Uplink&, wire::HomeChannel);  // Returns its session, if it has one.
  std::size_t arrivals() const;  // Counts the agents that await or have not answered an invitation.
  void abort(Uplink&, wire::HomeChannel, UplinkEffects&);

  const HomeOptions options_;
  MastersView view_;
  std::map<SessionId, Uplink> uplinks_;
  std::unordered_map<SessionId, Route> routes_;
  std::map<SessionId, Time> invited_;  // These have not answered since then.
  Duration answer_time_{};             // How long the last answer to an invitation took.
  std::deque<std::pair<Time, SessionId>> closing_;
  std::uint64_t last_session_ = first_carried_session;
};

}  // namespace cluster::master
