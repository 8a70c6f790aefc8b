// Passes the relay sessions of agents that reach only their home master on to the leader, unread.
// Node thread only.
#pragma once

#include <cstddef>
#include <map>

#include "api/admin/relay/messages.hpp"
#include "runtime/transport.hpp"

namespace cluster::relay {

// Only a sender that ignores the window exceeds this, even with the headers of small messages.
inline constexpr std::size_t hub_queue_max = 2 * window_size;

class Forwarder final : public runtime::SessionHandler {
 public:
  Forwarder(runtime::Transport& transport, std::size_t connections_max)
      : transport_(transport), connections_max_(connections_max) {}
  Forwarder(const Forwarder&) = delete;
  Forwarder& operator=(const Forwarder&) = delete;
  ~Forwarder() override;

  // The caller passes the further events of `agent` to this object, while it `has` the session.
  void attach(runtime::SessionId agent, Ticket, const Endpoint& leader);
  bool has(runtime::SessionId id) const { return ends_.contains(id); }

  void on_open(runtime::SessionId, const Endpoint& peer) override;
  void on_message(runtime::SessionId, Bytes message) override;
  void on_close(runtime::SessionId, const Error& why) override;

 private:
  struct End {
    runtime::SessionId partner;
    Ticket ticket;  // 0: it was shown to the leader.
  };

  void close_both(runtime::SessionId);

  runtime::Transport& transport_;
  const std::size_t connections_max_;
  std::map<runtime::SessionId, End> ends_;
};

}  // namespace cluster::relay
