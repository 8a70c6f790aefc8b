// Chooses the addresses of tasks in their agents' subnets. Pure.
//
// Addresses are used in rotation, so that one is reused as late as possible: clients may still have
// cached it for its previous task.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "api/model/agent_network.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

class TaskAddresses {
 public:
  // None: the agent has no subnet, or no free address in it.
  std::optional<SubnetAddress> find_free(const ClusterState&, const AgentRecord&) const;

  // Reserves an address until `review` finds that its launch is not being committed.
  void reserve(const SubnetAddress&, std::function<bool()> is_launching);
  void release(const SubnetAddress& one) { reserved_.erase(one.address); }
  void review();

 private:
  std::map<std::uint32_t, std::function<bool()>> reserved_;
  std::map<std::uint32_t, std::uint32_t> latest_;  // The last reserved address of each subnet.
};

}  // namespace cluster::jobs
