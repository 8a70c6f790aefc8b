// Runs the host's dial function, which may hang, on a thread for each call. Each destination has
// its own limit of threads, so that one cannot delay the others.
#pragma once

#include <functional>
#include <memory>

#include "cluster/connections.hpp"
#include "cluster/op.hpp"
#include "runtime/net/sessions/handed_socket.hpp"

namespace cluster::net {

class HostDials {
 public:
  using OnEnd = std::function<void(Result<HandedSocket>)>;
  using Ticket = std::shared_ptr<void>;  // May outlive this object.

  HostDials(std::shared_ptr<const ConnectionsOptions>, std::shared_ptr<Executor> node);
  ~HostDials();  // Cancels the calls, and waits for at most a second.
  HostDials(const HostDials&) = delete;
  HostDials& operator=(const HostDials&) = delete;

  // Calls `on_end` once, later, on the node thread. Dropping the ticket cancels the dial instead.
  // Node thread only.
  [[nodiscard]] Ticket start(const Endpoint&, NodeId member, OnEnd on_end);

 private:
  struct Call;
  struct Shared;
  std::shared_ptr<Shared> shared_;  // The threads keep it alive.
};

}  // namespace cluster::net
