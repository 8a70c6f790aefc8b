// Holds what agents have sent, in order, until the master has time for it. Pure.
//
// A registration costs far more than other messages. So the inbox says when enough of them wait,
// and drops those whose agents have stopped waiting.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <set>
#include <unordered_map>

#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster::master {

class AgentInbox {
 public:
  static constexpr std::size_t registrations_max = 64;
  // A session that closes sooner was not given up: its agent may have sent its last words.
  static constexpr Duration abandoned_after = std::chrono::seconds(1);

  // Each of these queues the callback that handles the event.
  void on_open(runtime::SessionId, Callback);
  void on_message(Time now, runtime::SessionId, std::size_t size, Callback);
  void on_close(Time now, runtime::SessionId, Callback);
  void forget(runtime::SessionId id) { silent_.erase(id); }  // The master has closed the session.

  Callback take();  // The inbox must not be empty.

  std::size_t size() const { return inputs_.size(); }
  bool empty() const { return inputs_.empty(); }
  std::size_t bytes() const { return bytes_; }
  bool admits_agents() const { return registering_.size() < registrations_max; }

 private:
  struct Input {
    runtime::SessionId session;
    Callback handle;
    std::size_t size = 0;
    bool is_message = false;
    bool is_close = false;
  };

  std::deque<Input> inputs_;
  std::size_t bytes_ = 0;
  std::set<runtime::SessionId> silent_;  // These have sent no message yet.
  std::unordered_map<runtime::SessionId, Time>
      registering_;  // Their first message waits since then.
  std::set<runtime::SessionId> abandoned_;
};

}  // namespace cluster::master
