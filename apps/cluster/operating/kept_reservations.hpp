// Tells which resources stay reserved after the removal of a project or a team.
#pragma once

#include <string>

#include "cluster/client.hpp"
#include "cluster/rules.hpp"
#include "text.hpp"

namespace cluster::app {

// Reservations belong to the role, which other projects may share.
inline void report_kept_reservations(const Client& client, const std::string& role) {
  if (role == "*") return;
  const auto agents = client.agent_api().list().get();
  if (!agents) return;
  for (const AgentInfo& agent : *agents) {
    for (const Reservation& one : agent.reservations) {
      if (one.holders.back().is_static || !rules::is_role_within(one.holders.back().role, role))
        continue;
      complain("role " + role + " keeps " + one.resources.to_string() + " reserved on " +
               agent.hostname + "; Mesos' /unreserve frees that");
    }
  }
}

}  // namespace cluster::app
