// Adds up the data that agents report for roles with a disk limit, and tells them which roles are
// over it (api/wire/disk_messages.hpp). A new leader gets all reports again.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "master/live_view.hpp"
#include "master/parts/parts.hpp"

namespace cluster::master {

class DiskQuotas {
 public:
  explicit DiskQuotas(const Parts& parts) : parts_(parts) {}

  void start(Timestamp);
  void on_registered(const AgentId&, Effects&) const;
  void on(Timestamp, const AgentId&, const wire::DiskReport&, Effects&);
  void on(const ClusterEvent&);
  // Sends a changed watch list, and stores which roles have crossed their limits.
  void check(Timestamp, Effects&);
  void add_to(LiveView&) const;

 private:
  void note_images(const JobId&);
  wire::DiskWatchList current_list() const;
  void send_list(const AgentId&, Effects&) const;
  void replace_uses(const AgentId&, std::vector<wire::RoleDiskUse>);
  StoredData stored_by(const std::string& role) const;
  // Returns an empty text unless the role is over an enforced limit of its own.
  std::string excess_of(const std::string& role) const;
  void store_standing(Timestamp, const std::string& role, Effects&);

  const Parts& parts_;
  wire::DiskWatchList list_;
  bool is_list_stale_ = false;
  std::map<JobId, std::vector<wire::DiskOwner>> job_images_;  // Only unfinished jobs are here.
  std::map<AgentId, std::vector<wire::RoleDiskUse>> uses_;
  std::map<std::string, StoredData> totals_;  // Each includes the roles within its own.
  std::set<std::string> unsettled_;           // The documents of these roles may be outdated.
  std::set<std::string> storing_;             // A change of their documents is in progress.
  std::set<AgentId> unreported_;  // The totals lack these agents, which an earlier leader knew.
  Time awaits_until_{};
};

}  // namespace cluster::master
