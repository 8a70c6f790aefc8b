// Finds the persistent volumes of a cluster, and those that a user means.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client.hpp"
#include "model/service_volumes.hpp"
#include "tasks/agent_questions.hpp"
#include "wire/monitor_messages.hpp"

namespace cluster::app {

// Measuring the size of many files takes a while.
inline constexpr Duration measuring_max = std::chrono::minutes(2);

// The options that `cluster volumes` shares with its subcommands.
struct VolumeScope {
  ConnectOptions client;
  std::string agent;  // An id or host name; empty: all agents.
};

// An instance of a service that uses a volume, or has used it.
struct VolumeUser {
  std::string service;
  VolumeHome home;
  bool is_needed = false;  // The instance returns to `home`.
};

// Returns the users of the volumes that the masters know, first those that need them.
Result<std::vector<VolumeUser>> find_users(CliClient&);
// Returns null if nobody is known. Other agents may have an earlier volume of the same instance.
const VolumeUser* find_user(const std::vector<VolumeUser>&, const std::string& volume,
                            const AgentId&);
// Returns the first user of a volume with this name on any agent, or null.
const VolumeUser* find_user(const std::vector<VolumeUser>&, const std::string& volume);

using VolumesOfAgents = std::vector<AnswerOfAgent<wire::VolumeRows>>;
Result<VolumesOfAgents> ask_for_volumes(CliClient&, const std::string& agent);

// The volumes of all agents, and their users. Agents measure their volumes to answer, so a command
// asks only once.
struct KnownVolumes {
  VolumesOfAgents answers;
  std::vector<VolumeUser> users;
};
Result<KnownVolumes> learn_volumes(CliClient&);
// `wanted` is an id or a host name; empty: any agent.
bool is_wanted_agent(const AgentRecord&, const std::string& wanted);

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

// Fails for an external volume, whose files no agent keeps.
Result<void> check_local(const VolumePlace&);

Result<void> remove_at(CliClient&, const AgentRecord&, const std::string& volume);

}  // namespace cluster::app
