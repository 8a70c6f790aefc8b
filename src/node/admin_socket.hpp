// A Unix socket in the node's directory for the program `cluster`. Only the node's user may open
// it, so no certificates are needed. The node answers GetNode itself and forwards every other
// request in its own name: to `AdminMessage::at` if that is set, otherwise to the leader.
//
// The socket exists from the node's start to its end, even while the directory does not belong to a
// member yet.
//
// The node's user is trusted like the node itself: through a master's socket it may do everything.
// A tool that sends a token has only the rights of that token.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "api/admin/client.hpp"
#include "cluster/metrics.hpp"
#include "cluster/node_status.hpp"
#include "master/operator/request_listener.hpp"
#include "runtime/host.hpp"

namespace cluster::node {

// Returns the path of the socket of a node in `directory`.
std::string socket_in(const std::string& directory);

// Everything except construction happens on the node thread.
class AdminSocket {
 public:
  // Returns the node's current status. Called on the node thread.
  using Status = std::function<NodeStatus()>;

  // The host must deliver on the node thread. `token` is sent to the masters with requests that
  // have none of their own.
  static Result<std::unique_ptr<AdminSocket>> open(runtime::Host&, const std::string& directory,
                                                   Status status, std::string token = {});
  AdminSocket(runtime::Host&, runtime::ListenerId, Status status, std::string token);
  AdminSocket(const AdminSocket&) = delete;
  AdminSocket& operator=(const AdminSocket&) = delete;
  ~AdminSocket();

  // Sets the masters to forward requests to. The first must be this node's own endpoint, where it
  // answers for itself. Empty: there is no master yet.
  void forward_to(std::vector<Endpoint> masters);
  // Replaces the masters of a node that is no member. Open requests continue.
  void set_masters(const std::vector<Endpoint>& masters);
  void set_home(const Endpoint&);  // See `admin::Client`.

  Metrics metrics() const;

 private:
  void handle(const operators::Request&, operators::Reply);

  runtime::Host& host_;
  const runtime::ListenerId id_;
  const Status status_;
  const std::string token_;
  std::vector<Endpoint> masters_;
  std::unique_ptr<admin::Client> client_;  // Null while there is no master to forward to.
  std::unique_ptr<operators::RequestListener> listener_;
};

}  // namespace cluster::node
