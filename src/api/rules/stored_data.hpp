// Sums up and describes what a role stores on agents, and compares it with its disk limit.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/client/roles.hpp"
#include "cluster/result.hpp"

namespace cluster::registry {

std::uint64_t total_bytes(const StoredData&);
// Returns "61 MiB (volumes 60, images 0, sandboxes 1)".
std::string stored_text(const StoredData&);

// Limits are in bytes, and infinite if there is none.
std::string disk_limit_text(double limit);
std::string disk_excess_advice();
Error disk_limit_error(const std::string& role, std::string text);
// Returns the bytes for which tasks are stopped.
double working_bytes(const StoredData&, double limit);

struct DiskBudget {
  std::string role{};
  double limit = 0;
  StoredData stored{};

  Result<void> check_room(std::uint64_t more_bytes) const;
};
// Returns the enforced limits of `role` and of the roles around it.
std::vector<DiskBudget> disk_budgets(const std::vector<RoleInfo>&, const std::string& role);

}  // namespace cluster::registry
