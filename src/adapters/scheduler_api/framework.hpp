// Reads a framework's description of itself, which determines its offers and statuses.
#pragma once

#include <string>
#include <vector>

#include "api/wire/scheduler_messages.hpp"
#include "schema/mesos/cluster.pb.h"

namespace cluster::gateway {

struct FrameworkTraits {
  std::vector<std::string> roles{};  // It gets offers in these.
  bool is_multi_role = false;
  bool is_partition_aware = false;
  bool knows_killing = false;         // TASK_KILLING
  bool refines_reservations = false;  // Wants the newer form of resources.
  bool takes_gpus = false;
  bool takes_revocable = false;
  bool takes_shared_volumes = false;
};

FrameworkTraits traits_of(const mesos::FrameworkInfo&);

// Returns what is wrong, with Mesos' words; empty if the information is valid.
std::string problem_of(const mesos::FrameworkInfo&);

// Without a role.
wire::Subscribe to_subscribe(const mesos::FrameworkInfo&);

}  // namespace cluster::gateway
