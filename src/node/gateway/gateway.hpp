// A node uses its gateway through this interface. Programs that have none need not link one.
#pragma once

#include <functional>

#include "api/model/task_key.hpp"
#include "cluster/agent.hpp"
#include "cluster/log.hpp"
#include "cluster/metrics.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"
#include "master/control/http.hpp"
#include "runtime/host.hpp"

namespace cluster::registry {
class RegistryDriver;
}
namespace cluster::master {
class MasterDriver;
}
namespace cluster::operators {
class Service;
}

namespace cluster {

namespace gateway {

// The parts of a master that the gateway uses, on the node thread only.
struct MasterParts {
  runtime::Host& host;
  Log& log;
  registry::RegistryDriver& registry;
  master::MasterDriver& master;
  operators::Service& operators;
  std::function<Metrics()> metrics;  // Returns the metrics of the process.
  services::HttpClient http{};       // Empty: this process sends no HTTP requests.
  // The host of the user's runtime, for work that may outlast the master. Null: that is `host`.
  runtime::Host* runtime_host = nullptr;
};

}  // namespace gateway

class Gateway {
 public:
  virtual ~Gateway() = default;

  // Starts listening; clients are told to try again until `serve`. `member` is the address
  // at which others reach this master, as far as it is known.
  virtual Result<void> open(runtime::Host&, const Endpoint& member) = 0;
  virtual Endpoint endpoint() const = 0;
  virtual Metrics metrics() const = 0;
  // Serves the master until `leave` returns. Node thread only.
  virtual void serve(const gateway::MasterParts&) = 0;
  // An agent has reported this status of a living task. Node thread only.
  virtual void on_report(const TaskKey&, const TaskStatus&) = 0;
  virtual void leave() = 0;
  // Closes all connections. Not on the node thread.
  virtual void close() = 0;
};

// The same for a node that runs tasks.
class AgentGateway {
 public:
  virtual ~AgentGateway() = default;

  virtual Result<void> open(runtime::Host&) = 0;
  // The address for others. Port 0: it does not serve, because the port is taken. A wildcard stands
  // for the host that the agent advertises.
  virtual Endpoint endpoint() const = 0;
  // Adds the attributes that tell this address to the options of the agent.
  virtual void announce(AgentOptions&) const = 0;
  virtual Metrics metrics() const = 0;
  // Serves the agent until `leave` returns. Node thread only.
  virtual void serve(Agent&, const AgentOptions&) = 0;
  virtual void leave() = 0;
  virtual void close() = 0;  // Not on the node thread.
};

}  // namespace cluster
