#include "base/task/backup_policy.hpp"

#include <algorithm>
#include <chrono>

#include "base/task/spec_rules.hpp"
#include "cluster/text.hpp"

namespace cluster {

std::string problem_of_backup_policy(const std::string& place, const VolumeBackupPolicy& policy) {
  constexpr std::uint32_t keep_max = 100;
  constexpr std::size_t address_size_max = 500;
  if (!has_backup_setting(policy) || policy == VolumeBackupPolicy{.disabled = true}) return {};
  if (policy.every < std::chrono::seconds(1) || policy.every > std::chrono::days(366))
    return place + ".every must be a time between a second and a year, such as \"1h\"";
  if (policy.keep == 0 || policy.keep > keep_max) return place + ".keep must be 1 to 100";
  const std::string& to = policy.to;
  const bool is_s3 = backs_up_to_s3(policy);
  const bool is_valid =
      is_s3 ? to.size() <= address_size_max && to != "s3://" && !to.starts_with("s3:///") &&
                  std::ranges::all_of(to, [](char c) { return c > ' ' && c <= '~'; })
            : to.empty() || rules::is_scoped_id(to);
  if (!is_valid) return place + ".to must be s3://BUCKET/PATH/, or the id or host name of an agent";
  if (is_s3 != policy.credentials_secret.empty()) return {};
  return place + ".credentials_secret " +
         (is_s3 ? "must name a secret that sets AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
                : "is only used with S3; set `to`, or leave it out");
}

std::string backup_policy_text(const VolumeBackupPolicy& policy) {
  if (!takes_backups(policy)) return policy.disabled ? "disabled" : "-";
  return "every " + to_text(policy.every) + ", keep " + std::to_string(policy.keep) +
         (policy.to.empty() ? "" : ", to " + policy.to);
}

}  // namespace cluster
