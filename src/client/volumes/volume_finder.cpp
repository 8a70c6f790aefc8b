#include "client/volumes/volume_finder.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "api/wire/service_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "client/agents/agent_finder.hpp"
#include "client/lookups/feature_objects.hpp"
#include "client/lookups/missing_feature.hpp"

namespace cluster::calls {
namespace {

constexpr auto release_pause = std::chrono::milliseconds(50);
constexpr int release_attempts_max = 100;

// Returns the volumes with this name on the wanted agents.
std::vector<VolumePlace> places_named(const KnownVolumes& known, const std::string& wanted,
                                      const std::string& name) {
  std::vector<VolumePlace> places;
  for (const auto& [agent, volumes] : known.answers) {
    const auto row = std::ranges::find(volumes.rows, name, &wire::VolumeRow::name);
    if (row == volumes.rows.end() || !is_wanted_agent(agent, wanted)) continue;
    VolumePlace& place = places.emplace_back(VolumePlace{.row = *row, .agent = agent});
    const VolumeUser* user = find_user(known.users, name, agent.id);
    if (user != nullptr && user->home.agent == agent.id.value()) place.user = *user;
  }
  return places;
}

}  // namespace

Result<std::vector<VolumeUser>> find_users(const Call& call) {
  const auto services = select_services(call, wire::GetServices{.volumes = true}).get();
  if (!services) return services.error();
  std::vector<VolumeUser> users;
  for (const ServiceVolumes& volumes : services->volumes) {
    const auto is_its = [&](const wire::ServiceRow& row) {
      return row.record.name == volumes.service;
    };
    const auto row = std::ranges::find_if(services->rows, is_its);
    const bool runs = row != services->rows.end() && !row->record.is_stopping;
    for (const VolumeHome& home : volumes.homes) {
      users.push_back({volumes.service, home, runs && home.instance < row->record.instances});
    }
  }
  // Several services may have used a volume.
  std::ranges::stable_sort(users, std::greater{}, &VolumeUser::is_needed);
  return users;
}

const VolumeUser* find_user(const std::vector<VolumeUser>& users, const std::string& volume,
                            const AgentId& agent) {
  const VolumeUser* earlier = nullptr;
  for (const VolumeUser& user : users) {
    if (user.home.volume != volume) continue;
    if (user.home.agent == agent.value()) return &user;
    if (owner_of_volume(volume) == user.service) earlier = &user;
  }
  return earlier;
}

const VolumeUser* find_user(const std::vector<VolumeUser>& users, const std::string& volume) {
  const auto found =
      std::ranges::find(users, volume, [](const VolumeUser& one) { return one.home.volume; });
  return found == users.end() ? nullptr : &*found;
}

std::string instance_name(const VolumeUser& user) {
  return fmt::format("{}.{}", user.service, user.home.instance);
}

Result<KnownVolumes> ask_for_volumes(const Call& call, const std::string& agent) {
  auto poll = poll_agents(call, wire::GetVolumes{}, measuring_max, agent).get();
  if (!poll) return poll.error();
  KnownVolumes known{.skipped = std::move(poll->skipped),
                     .absent = std::move(poll->absent),
                     .failure = std::move(poll->failure)};
  for (AgentPoll::Entry& entry : poll->entries) {
    auto volumes = admin::expect<wire::VolumeRows>(std::move(entry.response));
    if (!volumes) return volumes.error();
    known.answers.push_back({std::move(entry.agent), *std::move(volumes)});
  }
  return known;
}

Result<KnownVolumes> learn_volumes(const Call& call) {
  auto known = ask_for_volumes(call, {});
  if (!known) return known;
  if (known->failure &&
      (known->failure->code == Errc::permission || is_feature_missing(*known->failure)))
    return *known->failure;
  auto users = find_users(call);
  if (!users) return users.error();
  known->users = *std::move(users);
  return known;
}

Result<VolumePlace> find_volume(const KnownVolumes& known, const std::string& agent,
                                const std::string& name, bool prefers_home) {
  std::vector<VolumePlace> places = places_named(known, agent, name);
  const auto is_left_over = [](const VolumePlace& one) { return one.row.is_stale && !one.user; };
  if (prefers_home && !std::ranges::all_of(places, is_left_over))
    std::erase_if(places, is_left_over);
  std::string agents;
  for (const VolumePlace& place : places) {
    if (place.user && prefers_home) return place;
    agents += (agents.empty() ? "" : ", ") + place.agent.id.value();
  }
  // A copy that a move has left behind must not be taken for the volume.
  const VolumeUser* user = find_user(known.users, name);
  if (prefers_home && agent.empty() && user != nullptr && user->is_needed) {
    if (user->home.agent.empty()) {
      std::string text = fmt::format("the volume {} has no agent yet; `cluster why {}` says why",
                                     name, user->service);
      if (!places.empty()) text += ", and --agent chooses an earlier copy (" + agents + ")";
      return Error{Errc::unreachable, text};
    }
    return Error{
        Errc::unreachable,
        fmt::format("the volume {} belongs on agent {}, which does not answer or does not have it",
                    name, user->home.agent)};
  }
  if (places.size() == 1) return places.front();
  if (places.empty()) {
    std::string text =
        "no connected agent has a volume '" + name + "'; `cluster volumes` lists them";
    if (!known.skipped.empty()) {
      const SkippedAgent& first = known.skipped.front();
      text += fmt::format("; agent {} ({}) is left out: {}", first.agent, first.hostname,
                          first.problem);
    }
    return reasons::not_found("volume", name, text);
  }
  return Error{
      Errc::invalid_argument,
      fmt::format("several agents have a volume '{}': choose one with --agent ({})", name, agents)};
}

Result<std::vector<VolumePlace>> find_volumes(const KnownVolumes& known, const std::string& agent,
                                              const std::string& name) {
  std::vector<std::string> names;
  for (const VolumeUser& user : known.users) {
    const bool is_named = (user.service == name && user.is_needed) || instance_name(user) == name;
    if (is_named && std::ranges::count(names, user.home.volume) == 0)
      names.push_back(user.home.volume);
  }
  if (names.empty() || !places_named(known, agent, name).empty()) names = {name};
  std::vector<VolumePlace> places;
  for (const std::string& volume : names) {
    auto place = find_volume(known, agent, volume);
    if (!place) return std::move(place).error();
    places.push_back(*std::move(place));
  }
  return places;
}

Result<void> check_local(const VolumePlace& place) {
  if (place.row.driver.empty()) return {};
  return Error{Errc::invalid_argument,
               fmt::format("the plug-in {} has the files of the volume {}; use `cluster volumes "
                           "snapshot`, or a backup with a command",
                           place.row.driver, place.row.name)};
}

VolumeRef ref_of(const VolumePlace& place) {
  return {.name = place.row.name,
          .agent = place.agent.id.value(),
          .hostname = place.agent.hostname,
          .instance = place.user ? instance_name(*place.user) : ""};
}

Result<AgentRecord> find_target_agent(const Call& call, const std::string& name) {
  const auto agents = call.ask<wire::AgentRows>(wire::GetAgents{}).get();
  if (!agents) return agents.error();
  const auto agent = find_agent(*agents, name);
  if (!agent) return agent.error();
  return agent->record;
}

// An agent releases a volume a moment after the command that has held it.
Result<void> remove_at(const Call& call, const AgentRecord& agent, const std::string& volume) {
  for (int attempt = 1;; ++attempt) {
    auto removed =
        call.ask_agent<void>({agent.id, agent.endpoint}, wire::RemoveVolume{volume}, measuring_max)
            .get();
    const bool is_held = !removed && removed.error().code == Errc::already_exists;
    if (!is_held || attempt == release_attempts_max) return removed;
    if (auto slept = call.sleep(release_pause).get(); !slept) return slept;
  }
}

}  // namespace cluster::calls
