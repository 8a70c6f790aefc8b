// Leads the tasks of an agent to the services of its cluster: `db:5432` is a ready instance of the
// service db, wherever it runs. The same list of instances keeps the configuration files of tasks
// up to date (agentlib/templates).
//
// HAProxy and the names stay when this object or its process ends, because tasks do, too. The next
// one for the directory goes on with them.
#pragma once

#include <string>
#include <vector>

#include "admin/client.hpp"
#include "agentlib/container/route_barrier.hpp"
#include "proxy/instance_worker.hpp"
#include "proxy/local_services.hpp"
#include "runtime/host.hpp"

namespace cluster::proxy {

struct ServiceProxyOptions {
  LocalServicesOptions here{};
  std::vector<Endpoint> masters{};
  std::string token{};
};

// Created on the node thread, where the host must also deliver continuations. Its end may wait for
// HAProxy, so it must not be on the node thread.
class ServiceProxy {
 public:
  ServiceProxy(runtime::Host&, const ServiceProxyOptions&);

  void set_masters(const std::vector<Endpoint>& masters) { client_.set_masters(masters); }
  void stop_following() { worker_.stop_following(); }  // On the node thread before the end.

 private:
  admin::Client client_;
  InstanceWorker worker_;  // HAProxy and the packet filter may take a while.
  agentlib::RouteBarrier barrier_;
};

}  // namespace cluster::proxy
