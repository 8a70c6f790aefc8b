// A master as the home of agents: it keeps their connections while leaders change, and carries
// their messages over one uplink. A home that leads has an uplink to itself. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "master/home/home_options.hpp"
#include "master/home/multiplexer.hpp"
#include "runtime/transport.hpp"

namespace cluster::master {

// Performed in the order of the members.
struct HomeEffects {
  bool closes_uplink = false;
  bool dials_uplink = false;  // To the leader of the last view.
  std::vector<std::pair<runtime::SessionId, Bytes>> sends;
  std::vector<runtime::SessionId> closes;
  std::vector<runtime::SessionId> moved;  // The agents of these direct sessions move away.
};

class HomeCore {
 public:
  using SessionId = runtime::SessionId;
  // A master keeps so many agents beyond its share, so that none moves in a small cluster.
  static constexpr std::size_t surplus_max = 64;
  static constexpr std::size_t moves_per_tick = 16;

  explicit HomeCore(const HomeOptions& options) : options_(options) {}

  void on_view(Time now, const MastersView&, HomeEffects&);
  void on_tick(Time now, Time resumed_at, HomeEffects&);  // Not needed while `is_idle`.

  // This master's core serves the session itself. The home takes it over when the core stops.
  void add_direct(Time now, SessionId, const wire::AgentOrigin&, HomeEffects&);
  // Takes a session whose agent wants to register. Returns false if it must be redirected.
  bool adopt(Time now, SessionId, const wire::AgentOrigin&, HomeEffects&);
  void add_standby(Time now, SessionId, const wire::AgentOrigin&, HomeEffects&);
  // Returns false if the message is for this master's core.
  bool on_message(Time now, SessionId, const Bytes&, HomeEffects&);
  void on_close(SessionId);

  void on_uplink_open(Time now);
  void on_uplink_batch(Time now, const wire::UplinkBatch&, HomeEffects&);
  void on_uplink_close(Time now, Errc why, HomeEffects&);
  bool has_output() const { return uplink_.is_heartbeat_due || uplink_.queues.has_output(); }
  wire::UplinkBatch take_batch(Time now);

  bool owns(SessionId) const;  // False for direct and unknown sessions.
  bool is_idle() const { return connections_.empty() && !uplink_.leader; }
  std::size_t agents() const { return connections_.size() - standbys_; }
  std::size_t standbys() const { return standbys_; }

 private:
  enum class State : std::uint8_t { direct, standby, waiting, linked };
  struct Connection {
    State state = State::standby;
    Bytes origin{};
    wire::HomeChannel channel{};  // Set while it waits or is linked, if the uplink is ready.
    Time waits_since{};
    Time sent_at = Time::min();
    Duration patience{};  // That of the last notice.
  };
  struct Uplink {
    NodeId leader{};  // 0: there is no uplink.
    bool is_open = false;
    bool is_heartbeat_due = false;
    std::uint64_t term = 0;  // 0: it is not ready.
    std::uint64_t share = 0;
    Time heard_at{};
    Time sent_at{};
    Time admitting_at{};  // When the term began, or the leader last had many agents to admit.
    Endpoint endpoint{};
    Multiplexer queues{};
    std::unordered_map<wire::HomeChannel, SessionId> sessions{};
  };

  bool can_serve(Time now) const;
  wire::HomeStatus status() const;
  void notify(Time now, SessionId, wire::HomeNotice::Kind, HomeEffects&);
  void on_request(Time now, SessionId, const wire::HomeRequest&, HomeEffects&);
  void on_record(Time now, const wire::UplinkRecord&, HomeEffects&);
  void hold(Time now, SessionId, HomeEffects&);
  void open_channel(SessionId);
  void end_channel(Connection&, wire::UplinkRecord::Kind);
  void close(SessionId, HomeEffects&);
  void dial_if_needed(Time now, HomeEffects&);
  void drop_uplink(Time now, HomeEffects&);
  void dismiss_overdue(Time now, HomeEffects&);
  void shed(Time now, HomeEffects&);

  const HomeOptions options_;
  MastersView view_;
  std::map<SessionId, Connection> connections_;
  std::size_t standbys_ = 0;
  Uplink uplink_;
  std::uint64_t last_channel_ = 0;
  Time failed_at_ = Time::min();      // When the last uplink to this leader failed.
  Time refused_until_ = Time::min();  // The leader has refused the uplink.
  SessionId last_shed_;
};

}  // namespace cluster::master
