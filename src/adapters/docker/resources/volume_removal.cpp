// Deletes Docker's volumes. Agents require cluster-wide permissions for that, so other callers
// store a request for the leader's cleanup. They gain nothing by it: their containers can erase the
// data.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "adapters/docker/engine/container.hpp"
#include "adapters/docker/resources/resources.hpp"
#include "adapters/docker/swarm/service_state.hpp"
#include "api/model/service_volumes.hpp"
#include "base/text/text_pattern.hpp"

namespace cluster::docker {
namespace {

constexpr const char* volume_removals = "volume-removals/";
constexpr std::chrono::seconds volume_release_time_max{15};  // Tasks take a while to end.
constexpr std::chrono::seconds volume_removal_time_max{50};  // docker-py gives up after a minute.

// Says whose data has the name of this Docker volume; empty if it is Docker's own. Data that is
// older than the record has another owner. The creator decides first, because clocks differ.
std::string other_owner_of(const VolumeInfo& copy, const StoredObject& volume, bool is_delegated) {
  if (!copy.service.empty()) return "belongs to the native service " + copy.service;
  if (!copy.driver.empty()) return "belongs to the plug-in " + copy.driver;
  const bool is_older = time_text(copy.created_at) < text_in(volume.json, "CreatedAt");
  if (!copy.snapshot_of.empty() && (is_older || is_delegated))
    return "is a snapshot of " + copy.snapshot_of;
  const std::string creator(unqualified_name(copy.creator));
  const bool is_own = is_anonymous_volume(volume) ||
                      TextPattern("docker-[0-9a-f]{12}-.*").matches(creator) ||
                      field_in(field_in(volume.json, "Status"), "Service") == creator;
  if (is_own || !is_older || copy.created_at == WallTime()) return {};
  return "was created by " + (creator.empty() ? "another job" : copy.creator);
}

// Services with shared mounts are not among the users that `VolumeApi::list` names.
Result<std::string> other_user_of(const Scope& scope, const StoredObject& volume) {
  if (is_anonymous_volume(volume)) return std::string();
  const auto services = scope.client.service_api().list().get();
  if (!services) return services.error();
  for (const ServiceInfo& service : *services) {
    if (service.is_stopping || swarm_service_of(service)) continue;
    const auto spec = scope.client.service_api().spec(service.name).get();
    if (!spec && spec.error().code != Errc::not_found) return spec.error();
    if (!spec) continue;
    const TaskSettings& settings = spec->stages.front().settings;
    for (const VolumeMount& mount : settings.volumes) {
      const bool is_renamed = settings.ordered && is_lone(mount);
      if (mount.kind == VolumeKind::persistent && mount.source == volume.name && !is_renamed)
        return "is mounted by the native service " + service.name;
    }
  }
  return std::string();
}

// Fails with `already_exists` unless Docker may delete these copies.
Result<void> check_volume_owner(const Scope& scope, const StoredObject& volume,
                                const std::vector<VolumeInfo>& copies, bool is_delegated) {
  if (copies.empty()) return {};
  Result<std::string> why = std::string();
  for (const VolumeInfo& copy : copies) {
    if (why->empty()) why = other_owner_of(copy, volume, is_delegated);
  }
  if (why->empty()) why = other_user_of(scope, volume);
  if (!why) return why.error();
  if (why->empty()) return {};
  return Error{Errc::already_exists, "volume " + volume.name + " " + *why +
                                         "; `cluster volumes remove` deletes its data, and --force "
                                         "only removes it from Docker's list"};
}

// Deletes the data before the record, so that an interrupted call can be repeated. Returns its
// size. Fails with `conflict` while a task uses it.
Result<std::uint64_t> destroy_volume(const Scope& scope, const StoredObject& volume, bool is_forced,
                                     bool is_delegated) {
  auto list = scope.client.volume_api().list().get();
  if (!list) return list.error();
  std::vector<VolumeInfo>& copies = list->volumes;
  std::erase_if(copies,
                [&](const VolumeInfo& one) { return unqualified_name(one.name) != volume.name; });
  if (!list->warnings.empty()) return Error{Errc::unreachable, list->warnings.front()};
  if (auto own = check_volume_owner(scope, volume, copies, is_delegated); !own) {
    if (!is_forced || own.error().code != Errc::already_exists) return own.error();
    copies.clear();
  }
  if (std::ranges::any_of(copies, [](const VolumeInfo& one) { return one.tasks > 0; }))
    return Error{Errc::conflict,
                 "volume " + volume.name + " is in use by a task; see `cluster volumes`"};
  if (std::ranges::all_of(copies, &VolumeInfo::is_stale) && !list->skipped.empty() && !is_forced) {
    return Error{Errc::unreachable, "volume " + volume.name + " may be on " +
                                        list->skipped.front().hostname +
                                        ", which does not respond; --force leaves its data there"};
  }
  std::uint64_t bytes = 0;
  for (const VolumeInfo& copy : copies) {
    const auto removed = scope.client.volume_api().remove(copy.name, {.agent = copy.agent}).get();
    if (!removed && removed.error().code != Errc::not_found) return removed.error();
    bytes += copy.bytes;
  }
  // After a conflict, another request has erased the record.
  const auto erased = erase_object(scope, volume);
  if (!erased && erased.error().code != Errc::conflict) return erased.error();
  return bytes;
}

bool awaits_release(const Result<std::uint64_t>& result, WallTime since) {
  return !result && result.error().code == Errc::conflict &&
         wall_now() < since + volume_release_time_max;
}

Result<std::uint64_t> destroy_when_released(const Scope& scope, const StoredObject& volume,
                                            bool is_forced) {
  for (const WallTime since = wall_now();;) {
    auto bytes = destroy_volume(scope, volume, is_forced, false);
    if (!awaits_release(bytes, since) || !pause_for(scope, std::chrono::milliseconds(250)))
      return bytes;
  }
}

// The volume may have been replaced or mounted since the request.
Result<std::uint64_t> destroy_as_requested(const Scope& scope, const Json& removal) {
  const auto volume = object_named(scope, "volume", text_in(removal, "volume"));
  if (!volume && volume.error().code != Errc::not_found) return volume.error();
  if (!volume || field_in(removal, "revision") != volume->revision) return std::uint64_t{0};
  if (const auto unused = check_unused(find_object_users(scope), *volume); !unused)
    return unused.error();
  return destroy_volume(scope, *volume, field_in(removal, "force") == true, true);
}

Result<std::uint64_t> await_removal(const Scope& scope, const StoredObject& volume) {
  const WallTime deadline = wall_now() + volume_removal_time_max;
  do {
    const auto removal = read_record(scope, volume_removals + volume.name);
    if (!removal) return removal.error();
    if (removal->contains("bytes")) return static_cast<std::uint64_t>(number_in(*removal, "bytes"));
    if (removal->contains("error"))
      return Error{static_cast<Errc>(number_in(*removal, "code")), text_in(*removal, "error")};
  } while (wall_now() < deadline && pause_for(scope, std::chrono::milliseconds(100)));
  return Error{Errc::timed_out,
               "the leader has not deleted volume " + volume.name + " yet; try again"};
}

}  // namespace

Result<bool> may_delete_volumes(const Scope& scope) {
  for (const char* right : {"agents", "view"}) {
    const auto check = scope.client.with_project("").access_api().check(right).get();
    if (!check) return check.error();
    if (!check->is_allowed) return false;
  }
  return true;
}

Result<DestroyedVolumes> destroy_volumes(const Scope& scope,
                                         const std::vector<StoredObject>& volumes, bool is_forced) {
  const auto is_direct = may_delete_volumes(scope);
  if (!is_direct) return is_direct.error();
  if (!*is_direct) {
    for (const StoredObject& volume : volumes) {
      const Json removal = {{"volume", volume.name},
                            {"revision", volume.revision},
                            {"force", is_forced},
                            {"changed", stamp_of(wall_now())}};
      const auto stored = scope.records.put(volume_removals + volume.name, printed(removal));
      if (!stored) return stored.error();
    }
  }
  DestroyedVolumes destroyed;
  for (const StoredObject& volume : volumes) {
    const auto bytes =
        *is_direct ? destroy_when_released(scope, volume, is_forced) : await_removal(scope, volume);
    if (bytes) {
      destroyed.names.push_back(volume.name);
      destroyed.bytes += *bytes;
    } else if (bytes.error().code == Errc::already_exists) {
      destroyed.foreign.push_back(bytes.error());
    } else {
      return bytes.error();
    }
  }
  return destroyed;
}

void clean_up_volumes(const Scope& scope) {
  const auto all = scope.records.list(volume_removals);
  if (!all) return;
  const WallTime now = wall_now();
  for (const hosting::Record& record : all->records) {
    auto removal = parse_json(record.value);
    if (!removal) continue;
    const WallTime since = time_of(static_cast<std::uint64_t>(number_in(*removal, "changed")));
    // A request whose sender has given up must not delete data later.
    if (since + volume_removal_time_max < now) {
      static_cast<void>(scope.records.remove(record.key, record.revision));
    } else if (removal->contains("volume")) {
      const auto bytes = destroy_as_requested(scope, *removal);
      if (awaits_release(bytes, since)) continue;
      if (!bytes && (bytes.error().code == Errc::no_leader || scope.stop.stop_requested())) return;
      Json result = bytes ? Json{{"bytes", *bytes}}
                          : Json{{"code", static_cast<int>(bytes.error().code)},
                                 {"error", bytes.error().context}};
      result["changed"] = stamp_of(wall_now());
      static_cast<void>(scope.records.put(record.key, printed(result), record.revision));
    }
  }
}

}  // namespace cluster::docker
