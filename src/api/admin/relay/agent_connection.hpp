// A client's connection to one agent, by the first route that works. Node thread only.
//
// The direct route has a head start; then it races a tunnel through the leading master. Nothing is
// sent before the race is decided, so no request arrives twice, or at another agent that has the
// same address.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "api/admin/agent_target.hpp"
#include "api/admin/relay/tunnel.hpp"

namespace cluster::relay {

// The connections of one client share this. It must outlive them.
struct ClientContext {
  runtime::Host& host;
  runtime::LeaderFinder& finder;
  runtime::SessionHandler& handler;           // Its `on_close` must destroy the connection.
  std::function<bool(SessionId)> is_awaited;  // True if a request is open on this connection.
  std::set<AgentId> relayed{};                // Their direct route gets no head start.
  std::size_t connecting = 0;
  std::size_t tunnels = 0;
};

class AgentConnection final : private runtime::SessionHandler, private Tunnel::Observer {
 public:
  AgentConnection(ClientContext&, admin::AgentTarget);
  AgentConnection(const AgentConnection&) = delete;
  AgentConnection& operator=(const AgentConnection&) = delete;
  ~AgentConnection() override;

  SessionId id() const { return id_; }  // The handler is called with it.
  // Only after `on_open`. A request that is not read-only may start work that ends with the
  // connection.
  void send(Bytes message, bool is_read_only);

 private:
  enum class Route { undecided, direct, relayed };

  void on_open(SessionId, const Endpoint&) override;
  void on_message(SessionId, Bytes message) override;
  void on_close(SessionId, const Error& why) override;
  void on_tunnel_open() override;
  void on_tunnel_message(Bytes) override;
  void on_tunnel_close(const Error& why) override;
  void on_alarm();
  void try_next_route();
  void choose(Route);
  void close_if_idle();

  ClientContext& context_;
  const admin::AgentTarget agent_;
  const SessionId id_;
  Route route_ = Route::undecided;
  SessionId direct_;
  std::string direct_problem_;
  std::unique_ptr<Tunnel> tunnel_;
  std::optional<std::string> tunnel_problem_;  // Set once no tunnel is to be tried.
  Time used_at_{};
  bool is_stateful_ = false;
  std::unique_ptr<runtime::Alarm> alarm_;
};

}  // namespace cluster::relay
