// Shows the records of `Client` as the command line does: as tables, and as the JSON of `--json`.
// Scripts parse this JSON, so a field keeps its name and type. `now` is used for ages.
#pragma once

#include <string>
#include <vector>

#include "cluster/client/records.hpp"
#include "cluster/listing.hpp"

namespace cluster {

// Jobs, schedules and services.
Listing list_of(const std::vector<JobInfo>&, WallTime now);  // The newest first.
Listing list_of(const std::vector<JobFailure>&);
Listing list_of(const std::vector<ProjectInfo>&);
Listing list_of(const std::vector<TeamStatus>&);
Listing list_of(const std::vector<ScheduleInfo>&, WallTime now);
Listing list_of(const std::vector<ServiceInfo>&, WallTime now);
Listing versions_of(const ServiceInfo&, WallTime now);
Listing list_of(const std::vector<InstanceInfo>&);
Listing waiting_list(const Demand&);
Listing agent_list(const Demand&);
// Leaves out commands and their environments, which may contain passwords.
std::string to_json(const JobInfo&);
std::string to_json(const std::vector<InstanceInfo>&);
std::string to_json(const Demand&);
std::string to_json(const Explanation&);
std::string to_json(const ChangePlan&);

// Events and diffs.
Listing list_of(const std::vector<RecordedEvent>&);
Listing list_of(const std::vector<SpecChange>&);
std::string changes_text(const std::vector<SpecChange>&);  // One line each: "  ~ mem: 64 -> 128".
std::string to_json(const VersionDiff&);

// Tasks and volumes.
Listing list_of(const std::vector<TaskInfo>&, WallTime now);
Listing list_of(const std::vector<VolumeInfo>&, WallTime now);
std::string to_json(const TaskDescription&);
std::string bytes_text(double bytes);  // As in tables: "640", "12K", "1.5G".

// Agents, roles and permissions.
Listing list_of(const std::vector<AgentInfo>&, WallTime now);
Listing features_of(const std::vector<AgentInfo>&);
// Adds to the `problems` of each reserved agent for whom it is reserved.
void note_reservations(std::vector<AgentInfo>&, const std::vector<AgentReservation>&);
Listing list_of(const std::vector<FrameworkInfo>&, WallTime now);
Listing list_of(const std::vector<RoleInfo>&);
Listing quotas_of(const std::vector<RoleInfo>&);
Listing list_of(const std::vector<AgentReservation>&);
Listing list_of(const std::vector<SecretInfo>&, WallTime now);
Listing list_of(const std::vector<GrantRecord>&, WallTime now);
Listing list_of(const std::vector<TokenInfo>&, WallTime now);
Listing list_of(const std::vector<AuditEntry>&);
std::string findings_text(const std::vector<Finding>&);  // As `cluster doctor` prints them.

Listing list_of(const std::vector<VolumeBackupInfo>&, WallTime now);
Listing list_of(const std::vector<VolumeRestoreInfo>&, WallTime now);
Listing list_of(const std::vector<VolumeProtection>&, WallTime now);
Listing list_of(const std::vector<VolumeBackupSpace>&);
Listing list_of(const std::vector<IngressRouteInfo>&);
std::string route_text(const IngressRouteInfo&);  // "shop.example.org/api", "/api" or "port 5432".

}  // namespace cluster
