#include "client/volumes/external_volumes.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "api/wire/service_messages.hpp"
#include "base/reasons/reasons.hpp"

namespace cluster::calls {
namespace {

bool is_same_external(const wire::VolumeRow& one, const wire::VolumeRow& other) {
  return !one.driver.empty() && one.name == other.name && one.driver == other.driver &&
         one.id == other.id;
}

// Returns null if the agent has not answered, or does not list such a volume.
const wire::VolumeRow* find_row_at(const VolumesOfAgents& answers, const std::string& agent,
                                   const std::string& volume) {
  for (const auto& [record, volumes] : answers) {
    const auto row = std::ranges::find(volumes.rows, volume, &wire::VolumeRow::name);
    if (record.id.value() == agent && row != volumes.rows.end()) return &*row;
  }
  return nullptr;
}

// Returns null unless all rows of this name at the wanted agents are those of one external volume.
const wire::VolumeRow* find_meant_external(const VolumesOfAgents& answers,
                                           const std::string& wanted, const std::string& name) {
  const wire::VolumeRow* meant = nullptr;
  for (const auto& [agent, volumes] : answers) {
    const auto row = std::ranges::find(volumes.rows, name, &wire::VolumeRow::name);
    if (!is_wanted_agent(agent, wanted) || row == volumes.rows.end()) continue;
    if (!is_same_external(*row, meant == nullptr ? *row : *meant)) return nullptr;
    meant = &*row;
  }
  return meant;
}

}  // namespace

void hide_moved_volumes(VolumesOfAgents& answers, const std::vector<VolumeUser>& users) {
  for (auto& answer : answers) {
    std::erase_if(answer.answer.rows, [&](const wire::VolumeRow& row) {
      if (row.driver.empty() || row.tasks > 0) return false;
      const VolumeUser* user = find_user(users, row.name);
      if (user == nullptr || user->home.agent == answer.agent.id.value()) return false;
      const wire::VolumeRow* at_home = find_row_at(answers, user->home.agent, row.name);
      return at_home == nullptr || is_same_external(row, *at_home);
    });
  }
}

Result<std::vector<VolumeRef>> remove_external_volume(const Call& call, const KnownVolumes& known,
                                                      const std::string& wanted,
                                                      const std::string& name) {
  const wire::VolumeRow* meant = find_meant_external(known.answers, wanted, name);
  std::vector<VolumeRef> copies;
  if (meant == nullptr) return copies;
  std::vector<AgentRecord> holders;
  for (const auto& answer : known.answers) {
    const wire::VolumeRow* row = find_row_at(known.answers, answer.agent.id.value(), name);
    if (row == nullptr || !is_same_external(*row, *meant)) continue;
    holders.push_back(answer.agent);
    if (row->tasks == 0) continue;
    return reasons::volume_in_use
        .of(fmt::format("a task on {} uses the volume {}; end it first", answer.agent.hostname,
                        name))
        .with("volume", name)
        .as(Errc::permission);
  }
  if (const VolumeUser* user = find_user(known.users, name)) {
    // The masters refuse this while the instance needs the volume. It is the instance's, unless
    // that is known to have another one.
    const wire::VolumeRow* at_home = find_row_at(known.answers, user->home.agent, name);
    if (at_home == nullptr || is_same_external(*at_home, *meant)) {
      const auto forgotten =
          call.change<void>(wire::ChangeServiceRequest{.name = user->service,
                                                       .action = wire::ServiceAction::forget_volume,
                                                       .volume = user->home},
                            {})
              .get();
      if (!forgotten) return forgotten.error();
    }
  }
  for (const AgentRecord& agent : holders) {
    if (auto removed = remove_at(call, agent, name); !removed) return removed.error();
    copies.push_back(ref_of({.row = *meant, .agent = agent}));
  }
  return copies;
}

}  // namespace cluster::calls
