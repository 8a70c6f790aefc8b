// Finds and holds the router of rootless agents: a network namespace that connects their tasks
// (docs/adr/0049-rootless-router.md).
//
// No process lives there. Agents and supervisors keep it alive with a descriptor, and each of them
// announces that by an empty file "router-holder.NAME.INODE.PID.FD" in the router's directory.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/files/owned_file.hpp"

namespace cluster::agentlib {

// Each task has such a device in the router, behind which its slirp4netns runs.
inline constexpr const char* uplink_device_prefix = "cls";
inline constexpr std::uint32_t uplink_mtu = 65520;

// Returns an id that differs for a copy of the directory, on another machine and after a reboot.
std::string router_site(const std::string& directory);

class RouterHandle {
 public:
  // Returns null if nobody holds a router of this directory.
  static std::unique_ptr<RouterHandle> find(const std::string& directory);

  // `name` begins with the directory's site, has no dot, and was never used for another namespace.
  RouterHandle(const std::string& directory, std::string name, OwnedFile network);
  RouterHandle(const RouterHandle&) = delete;
  ~RouterHandle();

  const std::string& name() const { return name_; }
  int network() const { return network_.get(); }
  std::string path() const;  // Other processes of this user can open the namespace there.
  bool is_announced() const { return !announcement_.empty(); }

 private:
  const std::string name_;
  const OwnedFile network_;
  std::string announcement_;
};

}  // namespace cluster::agentlib
