// Finds the jobs that mount a volume, and the policy of backups that follows from them. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/model/volume_backups.hpp"
#include "master/state/cluster_state.hpp"
#include "master/volume_reports.hpp"

namespace cluster::protection {

struct VolumeUse {
  const JobRecord* job = nullptr;
  std::size_t stage = 0;
  std::uint32_t instance = 0;  // The first one that mounts a volume of this name.
  const VolumeMount* mount = nullptr;
};

// True unless the job is a version that its service has left, or is leaving.
bool is_intended(const ClusterState&, const JobRecord&);
// Returns the uses by jobs that may mount a volume of this role, the newest first.
std::vector<VolumeUse> uses_of(const ClusterState&, const std::string& volume,
                               const std::string& role);

// Returns the volumes of one task to which a policy may apply.
std::set<std::string> scheduled_volumes_of(const ClusterState&, const JobSpec&, std::size_t stage,
                                           std::uint32_t instance);
// The same for all tasks of a project, or of all projects.
std::set<std::string> scheduled_volumes_in(const ClusterState&,
                                           const std::optional<std::string>& project);

struct AppliedPolicy {
  VolumeBackupPolicy settings{};
  bool is_confined = false;  // Its author may lack the permission `host`.
  friend bool operator==(const AppliedPolicy&, const AppliedPolicy&) = default;
};
AppliedPolicy policy_of(const ClusterState&, const std::vector<VolumeUse>&);

// The current copy of a volume, on a connected agent.
struct LiveVolume {
  std::string name{};
  AgentId agent{};
  VolumeIdentity identity{};
  std::string service{};
  std::optional<std::uint32_t> instance{};
  std::vector<VolumeUse> uses{};
  AppliedPolicy policy{};

  std::string key() const { return key_of_backups(name, identity.id); }
};
std::vector<LiveVolume> live_volumes(const ClusterState&, const master::VolumeReports&,
                                     const std::string& name);
// Returns the volume and those that share its snapshot, because the same tasks mount them with the
// same policy. They are ordered by name.
std::vector<LiveVolume> with_companions(const ClusterState&, const master::VolumeReports&,
                                        const LiveVolume&);

}  // namespace cluster::protection
