// The calls of `Client::role_api()`. Programs include cluster/client.hpp.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "cluster/client/agent_parts.hpp"
#include "cluster/client/agents.hpp"
#include "cluster/client/groups.hpp"
#include "cluster/client/options.hpp"
#include "cluster/client/roles.hpp"
#include "cluster/op.hpp"

namespace cluster {

// Roles, with their weights, quotas and reservations.
class Client::RoleApi {
 public:
  explicit RoleApi(Client client) : client_(std::move(client)) {}

  // Reserves a part of one agent's resources for a role, in addition to what it has there.
  Op<AgentInfo> reserve_resources(std::string agent, Reservation reservation,
                                  ChangeOptions options = {}) const;
  // Releases all or a part of one of the agent's `reservations`.
  Op<AgentInfo> unreserve_resources(std::string agent, Reservation reservation,
                                    ChangeOptions options = {}) const;
  // Lists the roles that have a weight, a quota, a framework or tasks.
  Op<std::vector<RoleInfo>> list(RoleListOptions filter = {}) const;
  // Yields an entry of `list`, or fails with `not_found`.
  Op<RoleInfo> get(std::string role) const;
  // Sets the role's share relative to other roles, whose default is 1. Yields the role, or only
  // what was set if the caller may not view it.
  Op<RoleInfo> set_weight(std::string role, double weight, ChangeOptions options = {}) const;
  // Changes the role's quota, and yields the role like `set_weight`. With `force`, it may be
  // guaranteed more than the registered agents have.
  Op<RoleInfo> set_quota(std::string role, QuotaChange quota, ChangeOptions options = {}) const;
  // Removes the guarantee and all limits of the role. Its weight stays.
  Op<void> remove_quota(std::string role, ChangeOptions options = {}) const;
  // Removes the role's quota, and then resets its weight. Its jobs and tasks stay.
  Op<void> remove(std::string role, ChangeOptions options = {}) const;
  // Lists the reservations of whole agents.
  Op<std::vector<AgentReservation>> list_reservations(RoleListOptions filter = {}) const;
  // Reserves whole agents for a role. The leader chooses those on which the fewest tasks must end.
  Op<AgentReservation> reserve_agents(AgentReservationSpec spec, ChangeOptions options = {}) const;
  // Releases the agents of an entry of `list_reservations`.
  Op<void> remove_reservation(std::string name, ChangeOptions options = {}) const;

 private:
  Client client_;
};

inline Client::RoleApi Client::role_api() const { return RoleApi(*this); }

}  // namespace cluster
