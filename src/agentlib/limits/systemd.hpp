// Finds the instance of systemd that manages this process's cgroups, and asks it for units. It runs
// systemd's own tools, so programs do not link libsystemd.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agentlib/limits/cgroup_place.hpp"
#include "base/files/subprocess.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

struct Systemd {
  bool is_user = false;  // A user's own instance: `systemd --user`.
  std::string group{};   // The cgroup directory that contains all its units.
  std::string unit{};    // Its service or scope that contains this process; empty: none.

  // Addresses a call of systemctl, systemd-run or busctl to this instance.
  SubprocessOptions command(std::vector<std::string> arguments) const;
  // Runs such a call to its end. It must print little.
  Result<void> run(std::vector<std::string> arguments) const;
};

// Returns the instance that can delegate cgroups to this process: the system's for root, and for
// other users their own if this process is in one of its units. None without cgroup v2.
std::optional<Systemd> find_systemd(const std::vector<CgroupPlace>& places);

// Moves this process from a user's login session, whose cgroup belongs to root, into a new scope
// of that user's systemd. Does nothing for root, without systemd, or outside of a login session.
Result<void> leave_login_session(const std::string& scope);

// Returns what a user whose agent cannot write cgroups should do, or "" if systemd cannot help.
std::string delegation_advice(const std::vector<CgroupPlace>& places);

}  // namespace cluster::agentlib
