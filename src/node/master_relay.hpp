// Connects the relay (api/admin/relay/hub.hpp) to a master, which invites agents over their own
// connections. Node thread only.
#pragma once

#include "api/admin/relay/hub.hpp"
#include "master/driver.hpp"
#include "master/operator/service.hpp"

namespace cluster::node {

class MasterRelay {
 public:
  MasterRelay(runtime::Host&, runtime::ListenerId, master::MasterDriver&, operators::Service&);

  Metrics metrics() const { return hub_.metrics(); }

 private:
  void invite(const AgentId&, relay::Ticket);

  master::MasterDriver& master_;
  relay::Hub hub_;
  Time leading_since_{};
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::node
