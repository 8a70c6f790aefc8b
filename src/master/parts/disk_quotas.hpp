// Adds up the data that agents report for roles with a disk limit, and tells them which roles are
// over it (api/wire/disk_messages.hpp). A new leader gets all reports again.
//
// Backups and the copies that are set aside stop no task. Backups give way instead, and further
// copies are refused.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "api/model/access.hpp"
#include "api/model/image_allowance.hpp"
#include "master/live_view.hpp"
#include "master/parts/parts.hpp"

namespace cluster::master {

// Says how the backups of a role must give way to a disk limit.
struct BackupPressure {
  std::string role{};   // It stores more than its limit, including backups. Empty: none does.
  std::string pause{};  // Why no further backups are taken. Empty: they continue.
};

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

  // Replaces the bytes that the backups of volumes with this name take, by role.
  void set_backups(const std::string& volume, std::map<std::string, std::uint64_t> bytes);
  // It assumes that the role stores `more` bytes than it does.
  BackupPressure pressure_on_backups(const std::string& role, std::uint64_t more = 0) const;
  // Fails if a restore must not set another copy of the role aside.
  Result<void> check_set_aside(const std::string& role) const;
  // Fails if another volume of this size would bring the role over a limit. `restoring` has the
  // bytes that the leader's other restores will add, by role.
  Result<void> check_new_volume(const std::string& role, std::uint64_t bytes,
                                const std::map<std::string, std::uint64_t>& restoring = {}) const;
  // True if the role, or one around it, has an enforced limit.
  bool is_limited(const std::string& role) const;
  // Returns the largest disk limit among the teams in which the caller may run jobs.
  ImageAllowance image_allowance(const Caller&) const;

 private:
  using Uses = std::vector<wire::RoleDiskUse>;
  struct Total {
    StoredData data;
    double limit = 0;  // The role's own, in bytes, even if it is not enforced.
  };

  // disk_quotas_list.cpp
  void note_images(const JobId&, const JobRecord*);
  wire::DiskWatchList current_list() const;
  void send_list(const AgentId&, Effects&) const;

  // Updates the totals, and returns the new uses.
  const Uses& replace_uses(const AgentId&, Uses);
  void replace_use(const wire::RoleDiskUse& before, const wire::RoleDiskUse&);
  StoredData& total_of(const std::string& role);
  StoredData stored_by(const std::string& role) const;
  // Fails unless these bytes and the arriving ones fit the role's own limit.
  Result<void> check_room(const std::string& role, std::uint64_t bytes) const;
  // It does not read the state, because each report of each agent asks it for many roles.
  bool is_clearly_within(const std::string& role) const;
  // Returns an empty text unless the role is over an enforced limit of its own.
  std::string excess_of(const std::string& role) const;
  // The same for the copies that are set aside.
  std::string clutter_of(const std::string& role) const;
  // Returns the role's own enforced limit in bytes, or infinity.
  double limit_of(const std::string& role) const;
  void store_standing(Timestamp, const std::string& role, Effects&);

  const Parts& parts_;
  wire::DiskWatchList list_;
  bool is_list_stale_ = false;
  std::map<JobId, std::vector<wire::DiskOwner>> job_images_;  // Only unfinished jobs are here.
  std::map<AgentId, Uses> uses_;
  std::map<std::string, std::map<std::string, std::uint64_t>> backups_;  // By volume and role.
  std::unordered_map<std::string, Total> totals_;  // Each includes the roles within its own.
  std::map<std::string, std::uint64_t> arriving_;  // These do too.
  std::set<std::string> unsettled_;  // These roles are over a limit, or their documents outdated.
  std::set<std::string> storing_;    // A change of their documents is in progress.
  std::set<AgentId> unreported_;     // The totals lack these agents, which an earlier leader knew.
  Time awaits_until_{};
};

}  // namespace cluster::master
