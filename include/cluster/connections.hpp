// Lets a runtime share its host's port and authentication. The host accepts and dials all
// connections, performs its own handshake, and hands the sockets over. The runtime opens no port.
//
//   auto connections = Connections::create({.dial = dial_and_log_in}).value();
//   auto runtime = Runtime::threads({.security = Insecure{}, .connections = connections});
//   auto taken = connections->accept({.socket = socket, .peer = NodeId(2)});
//
// `RuntimeOptions::security` still applies: `Tls` adds the library's handshake to the host's. A
// host with its own TLS hands over one end of a socket pair, and copies the bytes. Endpoints that
// name Unix sockets, and the HTTP and DNS servers of a `Node`, do not go through the host.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <variant>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

namespace net {
class HostPort;
}  // namespace net

struct AuthenticatedClient {};

// Whom the host has authenticated. A member may send messages only in its own name, and may also be
// a `LogClient`. A client may only be a `LogClient`. With neither, the peer's certificate decides,
// or with `Insecure` its own claims. With `Tls`, a member also needs that member's certificate.
using AuthenticatedPeer = std::variant<std::monostate, AuthenticatedClient, NodeId>;

struct HostConnection {
  // A connected stream socket. The library owns it from the handover on, and closes it on every
  // error. Remove it from your event loop before, and do not use duplicates of it afterwards.
  int socket = -1;
  std::string received{};  // The bytes that the host has read beyond its own handshake.
  AuthenticatedPeer peer{};
  Endpoint address{};  // Names the peer in log lines. Default: the dialed or the socket's address.
};

struct DialRequest {
  Endpoint endpoint{};  // As the members or the client's options name it; it is not resolved.
  NodeId member{};      // The member that is expected there. None: any member will do.
  Duration timeout{};   // The time that is left for this call.
  // Triggered after the timeout, when the connection is no longer needed, or when the runtime ends.
  std::stop_token cancel{};
};

struct ConnectionsOptions {
  // Connects and performs the host's handshake; must not throw. After an error or the timeout, the
  // library dials again. It closes a connection that comes too late or leads to another member.
  //
  // Each call has its own thread, and may block. Up to 32 calls run for one endpoint and member;
  // further ones wait for them. The runtime's end cancels the calls and waits for at most a second.
  // A call that takes longer outlives the runtime, so the function should own what it uses.
  std::function<Result<HostConnection>(const DialRequest&)> dial{};
  Duration dial_timeout = std::chrono::seconds(3);  // At most an hour.
};

// Serves one runtime at a time, and may outlive it. On a second runtime, listening and dialing fail
// with `invalid_argument`.
class Connections {
 public:
  // Fails with `invalid_argument` without `dial` or a positive timeout.
  static Result<std::shared_ptr<Connections>> create(ConnectionsOptions);

  Connections(const Connections&) = delete;
  Connections& operator=(const Connections&) = delete;
  ~Connections();

  // Hands over an accepted connection, from any thread and without blocking. If the runtime has
  // several `Log`s or `LogHost`s, `listen` selects one by the endpoint on which it would listen.
  //
  // Fails with `not_found` while no such log is open, `closed` after the runtime's end,
  // `unsupported` in a forked child, or `invalid_argument`. The socket is then closed, and the peer
  // dials again.
  Result<void> accept(HostConnection, const Endpoint& listen = {});

 private:
  friend class net::HostPort;
  struct Impl;
  explicit Connections(ConnectionsOptions);
  std::unique_ptr<Impl> impl_;
};

}  // namespace cluster
