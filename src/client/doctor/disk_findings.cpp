#include "client/doctor/disk_findings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <string>

#include "api/wire/resource_messages.hpp"
#include "base/reasons/sentences.hpp"
#include "client/steps/on_thread.hpp"
#include "client/volumes/protection.hpp"
#include "client/volumes/volume_finder.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

constexpr std::size_t full_agents_max = 5;
constexpr std::size_t large_volumes_max = 3;
constexpr Duration full_agent_timeout = std::chrono::seconds(10);

// It never suggests deleting a volume that a task uses or an instance needs.
Finding largest_volumes(const AgentRecord& agent, const std::vector<wire::VolumeRow>& rows,
                        const std::vector<VolumeUser>& users) {
  Finding finding{.severity = FindingSeverity::broken};
  const std::string& id = agent.id.value();
  std::string sizes;
  bool has_needed = false;
  for (const wire::VolumeRow& row : rows) {
    const VolumeUser* user = find_user(users, row.name, agent.id);
    const bool is_needed =
        user != nullptr && user->is_needed && (user->home.agent == id || is_disputed(user->home));
    sizes += fmt::format("{}{} ({} MiB)", sizes.empty() ? "" : ", ", row.name, row.bytes >> 20);
    has_needed |= is_needed || row.tasks > 0;
    if (is_needed && &row == &rows.front()) {
      finding.todo.push_back(
          fmt::format("If {} grows by mistake, stop its service: `cluster scale --force {} 0`.",
                      row.name, shell_word(user->service)));
    } else if (!is_needed && row.tasks == 0) {
      finding.todo.push_back(fmt::format(
          "{}: `cluster volumes --remove {} --agent {}`.",
          row.is_stale ? "Delete this outdated copy" : "If this unused volume can be deleted",
          shell_word(row.name), id));
    }
  }
  if (has_needed) {
    finding.todo.push_back(
        "To move its tasks with their data to other machines: `cluster agents drain "
        "--move-volumes " +
        id + " --wait`.");
  }
  finding.what =
      fmt::format("The largest volumes on the full disk of {}: {}.", agent.hostname, sizes);
  return finding;
}

Result<std::vector<Finding>> examine_full_disks(const Call& call,
                                                const std::vector<AgentRecord>& agents) {
  const auto users = find_users(call);
  if (!users) return users.error();
  std::vector<Finding> findings;
  for (const AgentRecord& agent : agents) {
    auto volumes = call.ask_agent<wire::VolumeRows>({agent.id, agent.endpoint}, wire::GetVolumes(),
                                                    full_agent_timeout)
                       .get();
    if (!volumes) continue;
    std::vector<wire::VolumeRow>& rows = volumes->rows;
    std::erase_if(rows,
                  [](const auto& row) { return !row.driver.empty() || row.bytes >> 20 == 0; });
    std::ranges::sort(rows, std::greater(), &wire::VolumeRow::bytes);
    rows.resize(std::min(rows.size(), large_volumes_max));
    if (!rows.empty()) findings.push_back(largest_volumes(agent, rows, *users));
  }
  return findings;
}

// Backups need more room than tasks, so they fail before the agent reports a full disk.
bool lacks_room_for_backups(const VolumeProtectionList& list, const AgentId& agent) {
  return std::ranges::any_of(list.volumes, [&](const VolumeProtection& one) {
    return reasons::is_backup_without_room(one.problem, agent.value());
  });
}

}  // namespace

Op<std::vector<Finding>> check_full_disks(Call call) {
  const auto agents = co_await call.ask<wire::AgentRows>(wire::GetAgents());
  if (!agents) co_return agents.error();
  const std::string all;
  const auto backups = co_await get_volume_protection(call, all);
  std::vector<AgentRecord> full;
  for (const wire::AgentRow& row : agents->rows) {
    if (!row.connected || full.size() == full_agents_max) continue;
    if (std::ranges::count(row.problems, std::string("disk"), &AgentProblem::kind) > 0 ||
        (backups && lacks_room_for_backups(*backups, row.record.id)))
      full.push_back(row.record);
  }
  if (full.empty()) co_return std::vector<Finding>();
  const BlockingCall<std::vector<Finding>> work = [&full](const Call& own) {
    return examine_full_disks(own, full);
  };
  co_return co_await run_on_thread(call, work);
}

}  // namespace cluster::calls
