// The input of a diagnosis: the answers of masters and agents, and the directories of nodes.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "api/model/service_volumes.hpp"
#include "api/wire/agent_problem.hpp"
#include "api/wire/job_file_messages.hpp"
#include "api/wire/migration_messages.hpp"
#include "api/wire/monitor_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "cluster/client/backup_schedule.hpp"
#include "cluster/client/monitoring.hpp"
#include "cluster/client/restores.hpp"
#include "cluster/client/volume_protection.hpp"
#include "cluster/members.hpp"
#include "cluster/node_status.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::calls {

// The content of a directory on this machine.
struct SeenDirectory {
  std::string path;
  std::optional<Error> problem;    // Why no node can start from it.
  bool is_in_use = false;          // A process has it open.
  std::optional<NodeStatus> node;  // The status that the running node reported.
  // This field and those below describe the content. None: the directory is new.
  ClusterUid cluster;
  NodeId member;
  Position chosen_end;  // Everything before this position was decided.
  Position end;         // Entries up to here may have been decided.
  std::vector<MemberInfo> members;
  std::optional<std::uint64_t> bytes_free{};  // Free space on the directory's disk, if known.
  bool is_joined = false;                     // `cluster create` or `join` has set it up.
  std::string checkpoint{};  // The path of its agent's checkpoint. Empty: it has no agent.
  bool is_checkpoint_damaged = false;
};

struct SeenMember {
  NodeId id;
  Endpoint endpoint;
  MemberRole role = MemberRole::voter;
  bool is_up = false;
  std::string problem;  // Why the member does not answer.
  std::string version;
  bool is_cut_off = false;   // It answers this program, but has no contact with the leader.
  std::uint64_t behind = 0;  // The entries that it lacks, although it had time to get them.
  std::vector<std::string> missing_keys{};  // Stored secrets need these keys.
  std::uint64_t log_end = 0;
  std::vector<std::string> needed_features{};
  std::string failure{};  // Why its replica has stopped, although it answers.
  bool is_disk_full = false;
  std::optional<Duration> clock_offset{};  // Its clock is this far ahead of this program's.
  std::string moved_to{};                  // It runs here instead of at `endpoint`.
  std::string agent{};                     // The agent on its machine, if that is known.
  bool is_outdated = false;                // It reads fewer formats than this program.
  std::string forwarder{};                 // This program reaches it only through that master.
  bool is_unreached_leader = false;        // Its followers reach it, but this program does not.
  std::string disk_problem{};              // Its disk hangs or has failed, although it answers.
};

struct SeenAgentProblem {
  std::string agent;
  wire::AgentProblem problem;
};

struct SeenService {
  std::string name;
  std::uint32_t ready = 0;
  std::uint32_t wanted = 0;
  std::string message;  // Why its latest deployment is as it is.
};

struct SeenCertificate {
  std::string owner;  // "member 1", "agent web-7" or "this client".
  CertificateExpiry expiry;
};

struct Evidence {
  std::vector<SeenDirectory> directories;
  std::vector<SeenMember> members;  // The members according to the best source.
  NodeId leader;                    // None: no member leads.
  std::vector<std::string> silent_agents;
  std::map<std::string, std::size_t> unreachable_agents;  // With the numbers of their open tasks.
  std::vector<SeenAgentProblem> agent_problems;
  // Agents that are out of service or lost, with the outputs that later tasks need from them.
  std::map<std::string, std::string> outputs_at_risk;
  std::vector<wire::JobFileHolder> job_files;  // These agents are drained or belong to a pool.
  std::size_t agents = 0;                      // Registered agents.
  std::size_t active_agents = 0;               // Agents that get new tasks.
  std::vector<SeenService> unready_services;
  std::vector<ServiceVolumes> volumes;  // Those of deployed services.
  std::vector<VolumeHome> unassigned_volumes;
  std::map<std::string, std::string> leaving_volumes;  // See `wire::ServiceRows`.
  // Why the person who asks may not see all of this; empty: they may.
  std::string refusal;
  // True if a member reported that too few others are running. This program alone may just be
  // unable to reach them.
  bool is_loss_confirmed = false;
  std::optional<Error> unreachable;  // Why the named cluster cannot be asked.
  std::string interruption{};        // Why the evidence is incomplete, although a master responded.
  std::vector<SeenCertificate> certificates{};
  WallTime now{};          // By the leader's clock, if that is known.
  bool is_joined = false;  // The cluster issues its own certificates, so machines join with tokens.
  std::map<std::string, std::vector<std::string>> agents_by_host{};
  std::string why_no_images{};  // Empty unless all connected agents lack this feature.
  std::map<std::string, std::string> crash_loops{};  // Their descriptions, by service.
  wire::AgentRows agent_list{};
  std::set<std::string> connected_agents{};
  std::map<std::string, std::uint32_t> wanted_instances{};  // By service.
  std::optional<BackupSchedule> master_backups{};
  std::optional<VolumeProtectionList> protection{};  // None: the request has failed.
  VolumeRestoreList restores{};
  bool is_partial = false;  // The lists may omit other teams' objects.
  std::map<std::string, std::vector<wire::VolumeRow>> volumes_on_full_disks{};  // By agent.
  std::map<std::string, Error> failed_checks{};  // By their subject, such as "the pools".
};

// These add the leader's answers, in this order. `GetServices` must ask for the volumes.
void add_answer(Evidence&, const wire::AgentRows&);
void add_answer(Evidence&, const wire::ServiceRows&);
void add_answer(Evidence&, const wire::MigrationRows&);

std::span<const VolumeProtection> protected_volumes(const Evidence&);
bool is_agent_connected(const Evidence&, const std::string& agent);
// True if the agent is not connected, but may return.
bool is_agent_away(const Evidence&, const std::string& agent);
// True if its instance has changed to another volume of this name.
bool is_abandoned_volume(const Evidence&, const VolumeProtection&);

}  // namespace cluster::calls
