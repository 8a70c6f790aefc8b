// A simulated network: sessions between processes, with a plan of faults.
//
// On the log's lane a message may be lost, duplicated or delayed (and so reordered) at random. On
// the other lanes a session behaves like TCP: messages arrive in order, or the session breaks. A
// partition cuts one direction between two processes; cutting both makes a full partition.
// A direction can also be narrow: the messages of logs then leave one after another, from a queue.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "runtime/transport.hpp"
#include "sim/world.hpp"

namespace cluster::sim {

using ProcessId = Id<struct ProcessTag>;

struct NetworkFaults {
  std::uint64_t loss_permille = 0;
  std::uint64_t double_permille = 0;
  Duration delay_min = std::chrono::microseconds(50);
  Duration delay_max = std::chrono::microseconds(500);
  std::uint64_t slow_permille = 0;  // Messages that take up to `slow_max` instead.
  Duration slow_max = std::chrono::milliseconds(400);
  // Messages that break their session, except on the log's lane. Those on their way are lost.
  std::uint64_t break_permille = 0;
};

class SimTransport;

class Network {
 public:
  explicit Network(World& world) : world_(world) {}

  NetworkFaults faults;
  // Called for every message of the log's lane when it is sent; used by checkers.
  std::function<void(ProcessId from, const Bytes&, bool is_doubled)> on_log_message;
  // May change such a message, so that its sender appears to run another release.
  std::function<void(ProcessId from, Bytes&)> rewrite_log_message;

  void cut(ProcessId from, ProcessId to) { cuts_.emplace(from, to); }
  void mend(ProcessId from, ProcessId to) { cuts_.erase({from, to}); }
  void narrow(ProcessId from, ProcessId to, std::uint64_t bytes_per_second) {
    bandwidths_[{from, to}] = bytes_per_second;
  }
  void heal() {
    cuts_.clear();
    bandwidths_.clear();
  }
  bool is_cut(ProcessId from, ProcessId to) const { return cuts_.contains({from, to}); }

  // Delivers nothing to the process until then.
  void pause(ProcessId process, Time until) { paused_[process] = until; }
  // These affect the open sessions between two processes, except those of logs. What is sent on a
  // stalled session arrives only at `until`, and neither end gets an error, as when packets vanish.
  void stall_sessions(ProcessId, ProcessId, Time until);
  void break_sessions(ProcessId, ProcessId);

  // Counts the sessions that the process has opened. With TLS, each would cost a handshake.
  std::uint64_t connections(ProcessId dialer) const;
  std::uint64_t messages() const { return messages_; }
  std::uint64_t narrow_bytes() const { return narrow_bytes_; }  // Were queued for narrow links.
  std::uint64_t lost() const { return lost_; }

 private:
  friend class SimTransport;

  struct Queued {
    Bytes message;
    std::size_t bytes_left = 0;
    Duration delay{};  // The time from the departure of its last byte until its arrival.
  };
  // Each end has its own id, because both may be in one process.
  struct Session {
    ProcessId process[2];  // Dialer, listener.
    runtime::ListenerId listener;
    runtime::SessionHandler* handler[2] = {nullptr, nullptr};
    runtime::Lane lane = runtime::Lane::log;
    bool is_open = false;
    // For lanes that keep order: the last arrival at each end, and what arrives there. The end of
    // the session arrives as no message.
    Time last_arrival[2];
    std::deque<std::optional<Bytes>> arriving[2];
    // These wait for a narrow link to each end.
    std::list<Queued> queue[2];
    std::size_t queued_bytes[2] = {0, 0};
  };

  static int end_of(runtime::SessionId id) { return static_cast<int>(id.value() % 2); }
  static runtime::SessionId other_end(runtime::SessionId id) {
    return runtime::SessionId(id.value() ^ 1);
  }
  Session* find(runtime::SessionId id) {
    auto at = sessions_.find(id.value() / 2);
    return at == sessions_.end() ? nullptr : &at->second;
  }
  void erase(runtime::SessionId id) { sessions_.erase(id.value() / 2); }
  std::vector<runtime::SessionId> sessions_between(ProcessId, ProcessId) const;
  void break_session(runtime::SessionId, Errc code, const char* why);
  // Returns when the process runs again; none if it is not paused.
  std::optional<Time> resumes_at(ProcessId) const;
  // Delivers a message at `at`, or when the process at that end of the session resumes.
  void deliver(Time at, runtime::SessionId to, Bytes message);
  // The same on lanes that keep order: what comes out of a pause never overtakes what was sent
  // before. Without a message, the session ends.
  void deliver_in_order(Time at, runtime::SessionId to, std::optional<Bytes> message);
  void take_next(Time at, runtime::SessionId to);
  // Delivers a message of a log after `delay`, and after its turn on a narrow link.
  void transmit(Duration delay, runtime::SessionId to, Bytes message);
  void transmit_part(runtime::SessionId to);
  void on_transmitted(runtime::SessionId to, std::size_t bytes);

  World& world_;
  std::map<ProcessId, Time> paused_;
  std::map<ProcessId, std::uint64_t> connections_;
  std::set<std::pair<ProcessId, ProcessId>> cuts_;
  std::map<std::pair<ProcessId, ProcessId>, std::uint64_t> bandwidths_;
  std::map<Endpoint, SimTransport*> listeners_;
  std::map<std::uint64_t, Session> sessions_;
  std::uint64_t next_session_ = 1;
  std::uint64_t messages_ = 0;
  std::uint64_t lost_ = 0;
  std::uint64_t narrow_bytes_ = 0;
};

// One process's access to the network. It ends with the process.
class SimTransport final : public runtime::Transport {
 public:
  SimTransport(Network&, ProcessId);
  ~SimTransport() override;

  // Called when the process dies: its ends of sessions vanish, and the other ends are notified
  // after a while. Later calls by the rest of the process do nothing.
  void die();

  Result<runtime::ListenerId> listen(const Endpoint&) override;
  Endpoint endpoint(runtime::ListenerId) const override;
  void serve(runtime::ListenerId, runtime::Lane, runtime::SessionHandler*) override;
  void stop_listening(runtime::ListenerId) override;
  runtime::SessionId dial(const Endpoint&, runtime::Lane, runtime::SessionHandler&,
                          NodeId member) override;
  const runtime::PeerIdentity& peer(runtime::SessionId) const override { return anyone_; }
  bool send(runtime::SessionId, Bytes) override;
  std::size_t queued_bytes(runtime::SessionId) const override;
  void close(runtime::SessionId) override;

 private:
  void connect(runtime::SessionId dialer, const Endpoint& to);

  Network& network_;
  ProcessId process_;
  runtime::PeerIdentity anyone_{.is_authenticated = false, .names = {}, .members = {}};
  struct Listener {
    Endpoint endpoint;
    std::map<runtime::Lane, runtime::SessionHandler*> lanes;
  };
  std::map<runtime::ListenerId, Listener> listeners_;
  std::uint64_t next_listener_ = 1;
  bool is_dead_ = false;
};

}  // namespace cluster::sim
