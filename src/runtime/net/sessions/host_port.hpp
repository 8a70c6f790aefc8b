// One runtime's side of `Connections`: it routes accepted sockets to the transport's listeners, and
// asks the host for dialed ones. Its methods are for the node thread. Destroy it after that thread
// has ended.
#pragma once

#include <functional>
#include <memory>

#include "cluster/connections.hpp"
#include "cluster/op.hpp"
#include "runtime/net/sessions/handed_socket.hpp"
#include "runtime/net/sessions/host_dials.hpp"

namespace cluster::net {

class HostPort {
 public:
  using OnAccept = std::function<void(HandedSocket)>;

  HostPort(std::shared_ptr<Connections>, const std::shared_ptr<Executor>& node);
  ~HostPort();
  HostPort(const HostPort&) = delete;
  HostPort& operator=(const HostPort&) = delete;

  // Calls `on_accept` on the node thread, until `stop_listening`.
  Result<void> listen(const Endpoint&, OnAccept on_accept);
  void stop_listening(const Endpoint&);

  Result<HostDials::Ticket> dial(const Endpoint&, NodeId member, HostDials::OnEnd);
  Duration dial_timeout() const;

 private:
  const std::shared_ptr<Connections> connections_;
  Result<void> attached_;  // An error if another runtime uses `connections_`.
  HostDials dials_;
};

}  // namespace cluster::net
