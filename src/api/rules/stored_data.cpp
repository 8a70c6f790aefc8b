#include "api/rules/stored_data.hpp"

#include <algorithm>
#include <utility>

#include "base/reasons/reasons.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::registry {

std::uint64_t total_bytes(const StoredData& data) {
  return data.volume_bytes + data.image_bytes + data.sandbox_bytes + data.backup_bytes;
}

std::string stored_text(const StoredData& data) {
  const auto mib = [](std::uint64_t bytes) { return std::to_string((bytes + (1 << 19)) >> 20); };
  const auto if_any = [&](const char* label, std::uint64_t bytes) {
    return bytes == 0 ? std::string() : label + mib(bytes);
  };
  return mib(total_bytes(data)) + " MiB (volumes " + mib(data.volume_bytes - data.set_aside_bytes) +
         ", images " + mib(data.image_bytes) + ", sandboxes " + mib(data.sandbox_bytes) +
         if_any(", backups ", data.backup_bytes) + if_any(", set aside ", data.set_aside_bytes) +
         ")";
}

std::string disk_limit_text(double limit) {
  return Scalar::from_double(limit / (1 << 20)).to_string() + " MiB";
}

std::string disk_excess_advice() {
  return "remove volumes or snapshots (`cluster volumes`), images or services, or delete files "
         "with `cluster run --image IMAGE --volume NAME:/v -- rm /v/FILE`";
}

Error disk_limit_error(const std::string& role, std::string text) {
  return reasons::quota_exceeded.of(std::move(text)).with("role", role).as(Errc::permission);
}

double working_bytes(const StoredData& data, double limit) {
  // Restores are refused above the limit, so they never set more than this aside.
  constexpr double set_aside_per_disk_limit = 2;
  return static_cast<double>(total_bytes(data) - data.backup_bytes) -
         std::min(static_cast<double>(data.set_aside_bytes), set_aside_per_disk_limit * limit);
}

Result<void> DiskBudget::check_room(std::uint64_t more_bytes) const {
  if (working_bytes(stored, limit) + static_cast<double>(more_bytes) <= limit) return {};
  return disk_limit_error(role, "another " + std::to_string((more_bytes + (1 << 20) - 1) >> 20) +
                                    " MiB would bring role " + role + " over its disk limit of " +
                                    disk_limit_text(limit) + ": it stores " + stored_text(stored) +
                                    "; " + disk_excess_advice());
}

std::vector<DiskBudget> disk_budgets(const std::vector<RoleInfo>& roles, const std::string& role) {
  std::vector<DiskBudget> budgets;
  for (const RoleInfo& one : roles) {
    const auto limit = one.limit.find("disk");
    if (limit != one.limit.end() && one.stored && one.stored->is_enforced &&
        rules::is_role_within(role, one.name))
      budgets.push_back({one.name, limit->second.to_double() * (1 << 20), *one.stored});
  }
  return budgets;
}

}  // namespace cluster::registry
