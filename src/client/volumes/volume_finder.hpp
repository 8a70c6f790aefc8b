// Finds the persistent volumes of a cluster, and those that a user means. Functions that take a
// `Call` block (on_thread.hpp).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/model/service_volumes.hpp"
#include "api/wire/monitor_messages.hpp"
#include "client/call.hpp"
#include "client/tasks/agent_poll.hpp"
#include "cluster/client/volumes.hpp"

namespace cluster::calls {

// Measuring the size of many files takes a while.
inline constexpr Duration measuring_max = std::chrono::minutes(2);

// An instance of a service that uses a volume, or has used it.
struct VolumeUser {
  std::string service;
  VolumeHome home;
  bool is_needed = false;  // The instance returns to `home`.
};

std::string instance_name(const VolumeUser&);  // "db.0"

// Returns the users of the volumes that the masters know, first those that need them.
Result<std::vector<VolumeUser>> find_users(const Call&);
// Returns null if nobody is known. Other agents may have an earlier volume of the same instance.
const VolumeUser* find_user(const std::vector<VolumeUser>&, const std::string& volume,
                            const AgentId&);
// Returns the first user of a volume with this name on any agent, or null.
const VolumeUser* find_user(const std::vector<VolumeUser>&, const std::string& volume);

struct VolumesOfAgent {
  AgentRecord agent;
  wire::VolumeRows answer;
};
using VolumesOfAgents = std::vector<VolumesOfAgent>;

// The volumes of all agents, and their users. Agents measure their volumes to answer, so a call
// asks only once.
struct KnownVolumes {
  VolumesOfAgents answers{};
  std::vector<VolumeUser> users{};
  std::vector<SkippedAgent> skipped{};
  std::vector<SkippedAgent> absent{};  // As in `AgentPoll`.
  std::optional<Error> failure{};      // Is set if no agent has responded.
};
Result<KnownVolumes> learn_volumes(const Call&);
// Leaves out the users. `agent` is an id or a host name; empty: all agents.
Result<KnownVolumes> ask_for_volumes(const Call&, const std::string& agent);

struct VolumePlace {
  wire::VolumeRow row{};
  AgentRecord agent{};               // The agent that has it.
  std::optional<VolumeUser> user{};  // Its instance, if this agent is that one's home.
};

// Returns the volume with this name at `agent`, or anywhere if that is empty. Fails if several
// agents have one, unless `prefers_home` and one of them is the home of its instance.
Result<VolumePlace> find_volume(const KnownVolumes&, const std::string& agent,
                                const std::string& name, bool prefers_home = true);
// The same, but `name` may also stand for all volumes of a service ("db") or an instance ("db.0").
Result<std::vector<VolumePlace>> find_volumes(const KnownVolumes&, const std::string& agent,
                                              const std::string& name);

VolumeRef ref_of(const VolumePlace&);
Result<AgentRecord> find_target_agent(const Call&, const std::string& name);

// Fails for an external volume, whose files no agent keeps.
Result<void> check_local(const VolumePlace&);

Result<void> remove_at(const Call&, const AgentRecord&, const std::string& volume);

}  // namespace cluster::calls
