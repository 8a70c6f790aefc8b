// Leads the tasks of an agent to the services of its cluster: `db:5432` is a ready instance of the
// service db, wherever it runs. The same list of instances keeps the configuration files of tasks
// up to date (agentlib/templates).
//
// HAProxy and the names stay when this object or its process ends, because tasks do, too. The next
// one for the directory goes on with them.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agentlib/network/proxy/instance_worker.hpp"
#include "agentlib/network/proxy/local_services.hpp"
#include "agentlib/network/proxy/network/task_network.hpp"
#include "agentlib/network/route_barrier.hpp"
#include "agentlib/network/template_updater.hpp"
#include "api/admin/client.hpp"
#include "runtime/host.hpp"

namespace cluster::proxy {

struct ServiceProxyOptions {
  LocalServicesOptions here{};
  std::vector<Endpoint> masters{};
  std::string token{};
  TaskNetwork* network = nullptr;  // Gets the same lists. Must outlive the proxy; may be null.
  std::string agent{};             // The masters send what the tasks of this agent need.
};

// Created on the node thread, where the host must also deliver continuations. Its end may wait for
// HAProxy, so it must not be on the node thread.
class ServiceProxy {
 public:
  ServiceProxy(runtime::Host&, const ServiceProxyOptions&);

  void set_masters(const std::vector<Endpoint>& masters) { client_.set_masters(masters); }
  void set_home(const Endpoint& home) { client_.set_home(home); }
  void stop_following() { worker_.stop_following(); }  // On the node thread before the end.

 private:
  LocalServices& services();
  bool apply(const wire::InstanceRows&);

  const ServiceProxyOptions options_;
  const Logger logger_;
  // The worker's thread makes and uses these, because they read files.
  std::optional<LocalServices> services_;
  std::optional<agentlib::TemplateUpdater> templates_;
  admin::Client client_;
  InstanceWorker worker_;  // HAProxy and the packet filter may take a while.
  agentlib::RouteBarrier barrier_;
};

}  // namespace cluster::proxy
