// An agent and its supervisors exchange these records about `allow_from`. Pure.
//
//   <agent>/guard/setup          `GuardSetup`; written when the agent starts
//   <agent>/guard/gates          `GuardPlaces`: the addresses of services that have `allow_from`
//   <agent>/guard/clients/NAME   `GuardPlaces`: where tasks of this name may connect
//   <task>/guard_machines        `GuardPlaces`: the machines that may connect to this instance
//   <task>/run/guard             `GuardedTask`; removed when the task has ended
//
// Supervisors of earlier versions go on reading these files, so fields can only be added.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "agentlib/container/network_plugins.hpp"

namespace cluster::agentlib {

inline constexpr const char* guarded_task_file = "guard";
inline constexpr const char* guard_machines_file = "guard_machines";

// The group of the agent's HAProxy, by which the rules know it. Debian gives it to nobody else.
inline constexpr unsigned proxy_group = 65533;

// Paths of cgroups are those of cgroup v2.
struct GuardSetup {
  std::string nft{};    // The program.
  std::string mount{};  // The root of the cgroups.
  std::string tasks{};  // The cgroup around all tasks.
  std::string agent{};  // That of the agent, and so of health checks.
  std::string bridge_range = task_subnet;
};

struct GuardedTask {
  std::string name{};    // That of its service or job; empty: it has neither.
  std::string cgroup{};  // Tells its connections from others; empty: it has a network of its own.
  // With cgroup v1, the group that has its processes. `cgroup` then exists only if it is needed.
  std::string cgroup_v1{};
  std::set<std::string> allow_from{};  // With its own name; empty: everybody may connect.
  std::set<std::uint16_t> ports{};     // Holds its machine ports if it has `allow_from`.
};

// Addresses are numeric, of IPv4 or IPv6.
struct GuardPlaces {
  std::set<std::string> addresses{};  // With all their ports.
  std::set<std::pair<std::string, std::uint16_t>> ports{};

  bool empty() const { return addresses.empty() && ports.empty(); }
};

std::string encode(const GuardSetup&);
std::string encode(const GuardedTask&);
std::string encode(const GuardPlaces&);
// These leave out what is damaged.
GuardSetup decode_guard_setup(std::string_view);
GuardedTask decode_guarded_task(std::string_view);
GuardPlaces decode_guard_places(std::string_view);

}  // namespace cluster::agentlib
