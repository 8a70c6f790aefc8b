// The calls of `Client` that list and remove persistent volumes.
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "api/wire/service_messages.hpp"
#include "base/files/volume_names.hpp"
#include "base/task/framework_volumes.hpp"
#include "client/steps/on_thread.hpp"
#include "client/volumes/external_volumes.hpp"
#include "client/volumes/keyed_volumes.hpp"
#include "client/volumes/protection.hpp"
#include "client/volumes/volume_finder.hpp"

namespace cluster::calls {
namespace {

// Returns the volume if it belongs to a reservation; null if it does not.
const Volume* find_reserved(const AgentRecord& agent, const std::string& name) {
  const auto found = std::ranges::find(agent.volumes, VolumeId(name), &Volume::id);
  return found == agent.volumes.end() ? nullptr : &*found;
}

VolumeState volume_state_of(const wire::VolumeRow& row, const VolumeUser* user,
                            const AgentRecord& agent) {
  if (row.tasks > 0) return VolumeState::in_use;
  if (find_reserved(agent, row.name) != nullptr) return VolumeState::reserved;
  if (user == nullptr && row.name.ends_with(agentlib::name_of_incoming("")))
    return VolumeState::incoming;
  if (user == nullptr) return row.is_stale ? VolumeState::left_over : VolumeState::unused;
  const bool may_be_newest = user->home.agent != agent.id.value() && !row.is_stale &&
                             user->home.generation != 0 && row.generation >= user->home.generation;
  if (may_be_newest || is_disputed(user->home)) return VolumeState::conflict;
  if (user->home.agent != agent.id.value()) return VolumeState::left_over;
  if (user->is_needed) return VolumeState::needed;
  return row.is_stale ? VolumeState::left_over : VolumeState::kept;
}

VolumeInfo volume_info_of(const wire::VolumeRow& row, const VolumeUser* user,
                          const AgentRecord& agent) {
  return {.name = row.name,
          .agent = agent.id.value(),
          .hostname = agent.hostname,
          .service = user == nullptr ? "" : user->service,
          .instance = user == nullptr ? std::nullopt : std::optional(user->home.instance),
          .state = volume_state_of(row, user, agent),
          .bytes = row.bytes,
          .bytes_max = row.bytes_max,
          .used_at = row.used_at,
          .tasks = row.tasks,
          .driver = row.driver,
          .id = row.id,
          .problem = row.problem,
          .role = row.role,
          .generation = row.generation,
          .is_stale = row.is_stale,
          .creator = row.creator,
          .created_at = row.created_at};
}

// A snapshot is named after its volume: "db.0.data.before-upgrade".
void mark_snapshots(std::vector<VolumeInfo>& volumes) {
  std::set<std::pair<std::string, std::string>> known;
  for (const VolumeInfo& volume : volumes) known.emplace(volume.agent, volume.name);
  for (VolumeInfo& volume : volumes) {
    if (volume.state != VolumeState::unused) continue;
    for (std::size_t dot = volume.name.find('.'); dot != std::string::npos;
         dot = volume.name.find('.', dot + 1)) {
      std::string source = volume.name.substr(0, dot);
      if (known.contains({volume.agent, source})) volume.snapshot_of = std::move(source);
    }
  }
}

// Without `ordered`, only its creator says that a copy on another agent was a service's.
const VolumeUser* find_user_of_row(const std::vector<VolumeUser>& users, const wire::VolumeRow& row,
                                   const AgentId& agent) {
  if (const VolumeUser* user = find_user(users, row.name, agent)) return user;
  const auto former = std::ranges::find_if(users, [&](const VolumeUser& one) {
    return one.home.volume == row.name && one.service == row.creator && one.home.csi.driver.empty();
  });
  return former == users.end() ? nullptr : &*former;
}

// The record of an instance that does not run still names its agent after that is gone.
void drop_users_of_removed_agents(KnownVolumes& known, const std::vector<SkippedAgent>& silent) {
  std::set<std::string> agents{""};
  for (const VolumesOfAgent& one : known.answers) agents.insert(one.agent.id.value());
  for (const SkippedAgent& one : silent) agents.insert(one.agent);
  std::erase_if(known.users, [&](const VolumeUser& user) {
    return !user.is_needed && user.home.csi.driver.empty() && !agents.contains(user.home.agent);
  });
}

// Only the masters know what schedules, batches and shared mounts wait for.
void add_needs(const VolumeProtectionList& known, const std::string& agent,
               const std::set<std::string>& answered, VolumeList& list) {
  std::set<std::pair<std::string, std::string>> needed;
  for (const VolumeProtection& one : known.volumes) {
    if (!one.needed_by.empty()) needed.emplace(one.agent, one.name);
  }
  for (VolumeInfo& volume : list.volumes) {
    if (needed.erase({volume.agent, volume.name}) > 0 && volume.state == VolumeState::unused)
      volume.state = VolumeState::needed;
  }
  for (const auto& [holder, name] : needed) {
    if (!answered.contains(holder) && (agent.empty() || agent == holder))
      list.volumes.push_back({.name = name, .agent = holder, .state = VolumeState::no_answer});
  }
}

void add_protection(const Call& call, const std::string& agent,
                    const std::set<std::string>& answered, VolumeList& list) {
  const auto known = get_volume_protection(call, "").get();
  if (!known) {
    if (!list.volumes.empty())
      list.warnings.push_back("the backups of volumes are not known: " + known.error().message());
    return;
  }
  add_needs(*known, agent, answered, list);
  std::map<std::pair<std::string, std::string>, WallTime> times;
  std::set<std::pair<std::string, std::string>> returned;
  for (const VolumeProtection& one : known->volumes) {
    times[{one.agent, one.name}] = one.backed_up_at;
    for (const ReturnedVolumeCopy& copy : one.returned) returned.emplace(copy.agent, one.name);
  }
  for (VolumeInfo& volume : list.volumes) {
    volume.backed_up_at = times[{volume.agent, volume.name}];
    // Such a copy is stale, but has writes that no other one has.
    if (volume.tasks == 0 && returned.contains({volume.agent, volume.name}))
      volume.state = VolumeState::conflict;
  }
  for (const VolumeBackupSpace& one : known->agents) {
    if (one.bytes > 0 && (agent.empty() || agent == one.agent || agent == one.hostname))
      list.backup_space.push_back(one);
  }
}

Result<VolumeList> volumes_call(const Call& call, const VolumeLookupOptions& options) {
  auto known = ask_for_volumes(call, options.agent);
  if (!known) return known.error();
  VolumeList list{.skipped = known->skipped};
  list.skipped.insert(list.skipped.end(), known->absent.begin(), known->absent.end());
  if (auto users = find_users(call)) {
    known->users = *std::move(users);
  } else if (call.ended()) {
    return users.error();
  } else {
    list.warnings.push_back("the services of volumes are not known: " + users.error().message());
  }
  if (options.agent.empty()) drop_users_of_removed_agents(*known, list.skipped);
  hide_moved_volumes(known->answers, known->users);
  std::set<std::string> answered;
  for (const auto& [agent, volumes] : known->answers) {
    answered.insert(agent.id.value());
    for (const wire::VolumeRow& row : volumes.rows) {
      list.volumes.push_back(
          volume_info_of(row, find_user_of_row(known->users, row, agent.id), agent));
    }
  }
  for (const VolumeUser& user : known->users) {
    const std::string& agent = user.home.agent;
    if (agent.empty() || answered.contains(agent)) continue;
    if (!options.agent.empty() && options.agent != agent) continue;
    list.volumes.push_back({.name = user.home.volume,
                            .agent = agent,
                            .service = user.service,
                            .instance = user.home.instance,
                            .state = VolumeState::no_answer});
  }
  mark_snapshots(list.volumes);
  if (list.warnings.empty()) add_protection(call, options.agent, answered, list);
  std::erase_if(list.volumes, [&](const VolumeInfo& one) {
    return !call.shows(qualified_name(project_of_reserved_volume(one.name), one.name));
  });
  if (list.volumes.empty() && known->failure) return *known->failure;
  return list;
}

Result<std::vector<VolumeRef>> remove_volume_call(const std::string& name,
                                                  const VolumeLookupOptions& options,
                                                  const Call& call, const CallKey& key) {
  auto known = learn_volumes(call);
  if (!known) return known.error();
  auto gone = pin_removed_volumes(call, key, name, options.agent, *known);
  if (!gone || !gone->empty()) return gone;
  auto external = remove_external_volume(call, *known, options.agent, name);
  if (!external || !external->empty()) return external;
  const auto place = find_volume(*known, options.agent, name, false);
  if (!place) return place.error();
  if (const Volume* volume = find_reserved(place->agent, name)) {
    return Error{Errc::permission, "the volume belongs to a reservation for role " +
                                       volume->holders.back().role + "; its framework destroys it"};
  }
  // The masters refuse to forget a volume that an instance needs, and the agent refuses to remove
  // one that a task uses.
  if (place->user && place->row.tasks == 0) {
    const auto forgotten =
        call.change<void>(wire::ChangeServiceRequest{.name = place->user->service,
                                                     .action = wire::ServiceAction::forget_volume,
                                                     .volume = place->user->home},
                          {})
            .get();
    if (!forgotten) return forgotten.error();
  }
  const auto removed = remove_at(call, place->agent, name);
  if (!removed) return removed.error();
  // This releases the volume from its co-location group, if it has one.
  wire::ChangeServiceRequest release{.name = {}, .action = wire::ServiceAction::forget_volume};
  release.volume.volume = name;
  release.volume.agent = place->agent.id.value();
  static_cast<void>(call.change<void>(release, {}).get());
  return std::vector{ref_of(*place)};
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<VolumeList> Client::VolumeApi::list(VolumeLookupOptions options) const {
  return calls::start_on_thread(client_, calls::volumes_call, std::move(options));
}

Op<std::vector<VolumeRef>> Client::VolumeApi::remove(std::string volume,
                                                     VolumeLookupOptions options) const {
  volume = qualified_name(client_.project_, volume);
  const auto key = calls::call_key(options.idempotency_key, "remove_volume", volume, options.agent);
  return calls::change_volumes_once(
      client_, key,
      std::bind_front(calls::remove_volume_call, std::move(volume), std::move(options)));
}

}  // namespace cluster
