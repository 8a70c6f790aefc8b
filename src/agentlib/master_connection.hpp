// An agent's connections to its home master and its standby. It drives a `HomeChoice`, and shows
// its owner one session with the leader after another. Node thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "cluster/metrics.hpp"
#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster::agentlib {

class MasterConnection {
 public:
  // None is called inside a method of this class.
  struct Observers {
    // A session begins on this connection, and the agent must register.
    std::function<void(runtime::SessionId, const Endpoint& leader)> on_open;
    std::function<void(Bytes)> on_message;
    // The session has ended, and the next one will begin through `home` without a dial.
    std::function<void(const Endpoint& home, const Error& why)> on_hold;
    std::function<void(const Error& why)> on_close;  // The owner must dial again.
  };

  MasterConnection(runtime::Host&, std::vector<Endpoint> masters, std::uint64_t seed, Observers);
  MasterConnection(const MasterConnection&) = delete;
  MasterConnection& operator=(const MasterConnection&) = delete;
  ~MasterConnection();

  void set_masters(std::vector<Endpoint>);
  void dial(const Endpoint& master);  // Uses the standby instead if that reaches a leader.
  void send(Bytes message);           // Does nothing between two sessions.
  void on_registered();
  void hang_up();  // Keeps the standby.
  void close_all();

  const Endpoint& home() const;
  std::optional<Endpoint> leader() const;  // None if the home leads, or knows no leader.
  bool is_moving() const;                  // See `wire::RegisterAgentRequest`.
  Time trusted_until() const;              // See `HomeChoice`.
  Metrics metrics() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace cluster::agentlib
