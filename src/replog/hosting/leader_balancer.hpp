// Spreads the leaders of a host's logs, by means of the beats between hosts. It has no IO.
//
// In each round a host offers logs to one peer that leads at least two fewer. The peer accepts
// those that it is ready to lead, up to half of the difference. So each move lowers the sum of the
// squared counts, and the moves end.
#pragma once

#include <cstdint>
#include <map>

#include "replog/ports.hpp"

namespace cluster::replog {

class LeaderBalancer {
 public:
  explicit LeaderBalancer(Duration round) : round_(round) {}

  void add(LogId log, HostedReplica& replica) { logs_[log] = {.replica = &replica}; }
  void remove(LogId log) { logs_.erase(log); }

  void on_time(Time now);
  void on_beat(Time now, NodeId from, const HostBeat&);
  void on_lost(NodeId peer) { peers_.erase(peer); }
  HostBeat take_beat(NodeId to);  // Returns the next beat, without its `life`.

 private:
  struct Balanced {
    HostedReplica* replica = nullptr;
    Time movable_at = Time::min();
  };
  struct PeerLoad {
    std::uint32_t leaders = 0;
    Time offered_at = Time::min();
    LogId offered_last;  // The next offer continues here, past logs that the peer has declined.
    HostBeat next_beat;
  };

  void count_leaders();
  void offer(Time now, NodeId to, PeerLoad&);
  void accept(Time now, const HostBeat&, PeerLoad&);
  void yield(Time now, NodeId to, const HostBeat&);

  Duration round_;
  std::map<LogId, Balanced> logs_;
  std::map<NodeId, PeerLoad> peers_;  // Those that balance too.
  std::uint32_t leaders_ = 0;
  Time round_at_ = Time::min();
  Time settled_at_ = Time::min();  // Until then the count may lack moves that are in progress.
};

}  // namespace cluster::replog
