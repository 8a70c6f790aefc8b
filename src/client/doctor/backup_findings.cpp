#include "client/doctor/backup_findings.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <map>
#include <set>
#include <string>

#include "base/task/backup_policy.hpp"
#include "client/volumes/protection.hpp"
#include "cluster/project_names.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

constexpr std::size_t unprotected_shown_max = 5;
constexpr Duration backup_delay_max = std::chrono::minutes(10);

Finding unprotected_finding(const std::string& project, const std::set<std::string>& volumes) {
  std::vector<std::string> names(volumes.begin(), volumes.end());
  if (names.size() > unprotected_shown_max) {
    names.resize(unprotected_shown_max);
    names.push_back(fmt::format("and {} more", volumes.size() - unprotected_shown_max));
  }
  return {
      .severity = FindingSeverity::advice,
      .what = fmt::format("No backups are scheduled for {}: {}.",
                          count_of(volumes.size(), "volume"), fmt::join(names, ", ")),
      .todo = {fmt::format("`cluster projects set {} --backup-every 1h` keeps copies on another "
                           "agent. With --no-backups instead, this advice ends.",
                           project.empty() ? default_project : project)}};
}

std::vector<Finding> backup_findings(const VolumeProtectionList& list, WallTime now) {
  std::vector<Finding> findings;
  std::map<std::string, std::set<std::string>> unprotected;  // By project.
  for (const VolumeProtection& one : list.volumes) {
    if (one.agent.empty() || one.policy.disabled) continue;
    if (!takes_backups(one.policy)) {
      unprotected[std::string(project_of_name(one.name))].insert(one.name);
      continue;
    }
    const bool is_recent = now < one.backed_up_at + 2 * one.policy.every + backup_delay_max;
    if (is_recent && one.problem.empty()) continue;
    const std::string state =
        one.backed_up_at == WallTime()
            ? "has no backup on another machine"
            : "was last backed up " + age_text(now - one.backed_up_at) + " ago";
    const bool is_first = one.points.empty() && one.problem.empty();
    findings.push_back(
        {.severity = is_first || is_recent ? FindingSeverity::advice : FindingSeverity::soon,
         .what = fmt::format("Volume {} {}{}{}.", one.name, state, one.problem.empty() ? "" : ": ",
                             one.problem),
         .todo = {"The cluster keeps trying. `cluster volumes protection` shows the result."}});
  }
  for (const auto& [project, volumes] : unprotected)
    findings.push_back(unprotected_finding(project, volumes));
  return findings;
}

}  // namespace

Op<std::vector<Finding>> check_volume_backups(Call call) {
  const std::string all;
  const auto list = co_await get_volume_protection(call, all);
  if (!list) co_return list.error();
  co_return backup_findings(*list, call.host().wall_now());
}

}  // namespace cluster::calls
