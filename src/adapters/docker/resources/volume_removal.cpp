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

namespace cluster::docker {
namespace {

constexpr const char* volume_removals = "volume-removals/";
constexpr std::chrono::seconds volume_release_time_max{15};  // Tasks take a while to end.
constexpr std::chrono::seconds volume_removal_time_max{50};  // docker-py gives up after a minute.

// Other volumes of the project may have the name that somebody gave to a Docker volume.
bool is_plain_volume(const VolumeInfo& copy) {
  return copy.service.empty() && copy.snapshot_of.empty() && copy.driver.empty();
}

// Deletes the data before the record, so that an interrupted call can be repeated. Returns its
// size. Fails with `conflict` while a task uses it.
Result<std::uint64_t> destroy_volume(const Scope& scope, const StoredObject& volume, bool is_forced,
                                     bool is_delegated) {
  auto list = scope.client.volumes().get();
  if (!list) return list.error();
  std::vector<VolumeInfo>& copies = list->volumes;
  std::erase_if(copies,
                [&](const VolumeInfo& one) { return unqualified_name(one.name) != volume.name; });
  if (is_delegated && !std::ranges::all_of(copies, is_plain_volume))
    return Error{Errc::permission, "volume " + volume.name +
                                       " is a snapshot, or belongs to a native service or a "
                                       "plug-in; deleting it needs the right \"agents\""};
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
    const auto removed = scope.client.remove_volume(copy.name, {.agent = copy.agent}).get();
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
  const auto volume = object_named(scope, "volume", text_at(removal, "volume"));
  if (!volume && volume.error().code != Errc::not_found) return volume.error();
  if (!volume || json_at(removal, "revision") != volume->revision) return std::uint64_t{0};
  if (const auto unused = check_unused(find_object_users(scope), *volume); !unused)
    return unused.error();
  return destroy_volume(scope, *volume, json_at(removal, "force") == true, true);
}

Result<std::uint64_t> await_removal(const Scope& scope, const StoredObject& volume) {
  const WallTime deadline = wall_now() + volume_removal_time_max;
  do {
    const auto removal = read_record(scope, volume_removals + volume.name);
    if (!removal) return removal.error();
    if (removal->contains("bytes")) return static_cast<std::uint64_t>(number_at(*removal, "bytes"));
    if (removal->contains("error"))
      return Error{static_cast<Errc>(number_at(*removal, "code")), text_at(*removal, "error")};
  } while (wall_now() < deadline && pause_for(scope, std::chrono::milliseconds(100)));
  return Error{Errc::timed_out,
               "the leader has not deleted volume " + volume.name + " yet; try again"};
}

}  // namespace

Result<bool> may_delete_volumes(const Scope& scope) {
  for (const char* right : {"agents", "view"}) {
    const auto check = scope.client.with_project("").check_permission(right).get();
    if (!check) return check.error();
    if (!check->is_allowed) return false;
  }
  return true;
}

Result<std::uint64_t> destroy_volumes(const Scope& scope, const std::vector<StoredObject>& volumes,
                                      bool is_forced) {
  const auto is_direct = may_delete_volumes(scope);
  if (!is_direct) return is_direct.error();
  if (!*is_direct) {
    for (const StoredObject& volume : volumes) {
      const Json removal = {{"volume", volume.name},
                            {"revision", volume.revision},
                            {"force", is_forced},
                            {"changed", stamp_of(wall_now())}};
      const auto stored =
          scope.records.put(volume_removals + volume.name, marathon::printed(removal));
      if (!stored) return stored.error();
    }
  }
  std::uint64_t total = 0;
  for (const StoredObject& volume : volumes) {
    const auto bytes =
        *is_direct ? destroy_when_released(scope, volume, is_forced) : await_removal(scope, volume);
    if (!bytes) return bytes.error();
    total += *bytes;
  }
  return total;
}

void clean_up_volumes(const Scope& scope) {
  const auto all = scope.records.list(volume_removals);
  if (!all) return;
  const WallTime now = wall_now();
  for (const hosting::Record& record : all->records) {
    auto removal = marathon::parse_json(record.value);
    if (!removal) continue;
    const WallTime since = time_of(static_cast<std::uint64_t>(number_at(*removal, "changed")));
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
      static_cast<void>(scope.records.put(record.key, marathon::printed(result), record.revision));
    }
  }
}

}  // namespace cluster::docker
