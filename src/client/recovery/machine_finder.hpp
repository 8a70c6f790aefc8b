// Finds the master and the agent that share a machine.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "api/wire/identity_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "cluster/members.hpp"

namespace cluster::calls {

struct KnownMachines {
  wire::AgentRows agents{};
  std::vector<MemberInfo> members{};
  wire::AuthorityAnswer authority{};  // It is empty if the cluster has no CA of its own.
};

struct FoundMachine {
  std::string hostname{};
  std::optional<wire::AgentRow> agent{};
  std::optional<MemberInfo> member{};
};

// `name` is a host name, or the id or endpoint of an agent or a member. Certificates say which
// agent belongs to a master. Without them, the two must be the only ones at their address.
Result<FoundMachine> find_machine(const KnownMachines&, const std::string& name);

}  // namespace cluster::calls
