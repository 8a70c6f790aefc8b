// The messages on the agent lane with which stored data counts against the disk limits of roles.
//
//   agent                        master
//               <-------------  DiskWatchList  (after the registration, and when it changes)
//   DiskReport  ------------->                 (only on a session that has had a list)
//               <-------------  DiskVerdict
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/fields.hpp"

namespace cluster::wire {

// Only for 1.1.0: its masters send DiskWatchList only to agents with this feature. Delete it.
inline constexpr const char* feature_disk_reports = "disk_reports";

struct DiskOwner {
  std::string name{};
  std::string role{};
  CLUSTER_FIELDS(name, role)
  friend bool operator==(const DiskOwner&, const DiskOwner&) = default;
};
struct DiskWatchList {
  std::vector<std::string> roles{};     // The agent measures these roles and those within them.
  std::vector<DiskOwner> frameworks{};  // The tasks of frameworks do not name their role.
  std::vector<DiskOwner> images{};      // Projects hold or run the built images with these digests.
  std::vector<DiskOwner> projects{};    // A volume without a role counts for its project.
  CLUSTER_FIELDS(roles, frameworks, images, projects)
  friend bool operator==(const DiskWatchList&, const DiskWatchList&) = default;
};

// The amounts are bytes.
struct RoleDiskUse {
  std::string role{};
  std::string job{};  // If it is set, the amounts count only until this job has ended.
  std::uint64_t volumes = 0;
  std::uint64_t images = 0;
  std::uint64_t sandboxes = 0;  // This includes logs and writable layers.
  std::uint64_t set_aside = 0;  // The part of `volumes` that is stale, or replaced and unused.
  std::uint64_t arriving = 0;   // Restores and copies that are under way will add this.
  CLUSTER_FIELDS(role, job, volumes, images, sandboxes, set_aside, arriving)
  friend bool operator==(const RoleDiskUse&, const RoleDiskUse&) = default;
};
struct DiskReport {
  std::uint64_t number = 0;
  std::vector<RoleDiskUse> uses{};
  CLUSTER_FIELDS(number, uses)
  friend bool operator==(const DiskReport&, const DiskReport&) = default;
};

struct DiskExcess {
  std::string role{};
  std::string message{};
  CLUSTER_FIELDS(role, message)
  friend bool operator==(const DiskExcess&, const DiskExcess&) = default;
};
// Names the roles of a report, or around them, that are over their limits.
struct DiskVerdict {
  std::uint64_t number = 0;  // It repeats the report's.
  std::vector<DiskExcess> exceeded{};
  // So much of these roles is set aside that they get no further copies. Their tasks continue.
  std::vector<DiskExcess> cluttered{};
  std::vector<DiskExcess> overbooked{};  // The arriving data of these roles does not fit.
  CLUSTER_FIELDS(number, exceeded, cluttered, overbooked)
  friend bool operator==(const DiskVerdict&, const DiskVerdict&) = default;
};

}  // namespace cluster::wire
