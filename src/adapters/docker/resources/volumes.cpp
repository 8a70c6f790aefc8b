// The routes below /volumes, and the volumes that mounts create.
#include <algorithm>
#include <cstdint>
#include <utility>

#include "adapters/docker/resources/resources.hpp"
#include "api/model/colocation.hpp"
#include "base/text/text_pattern.hpp"

namespace cluster::docker {
namespace {

// As in Docker, an existing volume stays as it is. The revision of a new one is 0.
Result<StoredObject> ensure_volume(const Scope& scope, const std::string& name,
                                   const Json& definition) {
  auto known = object_named(scope, "volume", name);
  if (known || known.error().code != Errc::not_found) return known;
  const std::string driver = text_in(definition, "Driver");
  StoredObject volume{.kind = "volume",
                      .id = name,
                      .name = name,
                      .json = {{"Name", name},
                               {"Driver", driver.empty() ? "local" : driver},
                               {"Mountpoint", ""},
                               {"CreatedAt", time_text(wall_now())},
                               {"Scope", "local"},
                               {"Labels", map_in(definition, "Labels")},
                               {"Options", map_in(definition, "DriverOpts")}}};
  if (definition.contains("Status")) volume.json["Status"] = definition["Status"];
  if (is_anonymous_volume(volume)) {
    volume.json["Labels"][anonymous_volume_label] = "";
  } else if (is_anonymous_name(name)) {
    volume.json["Status"]["Anonymous"] = false;
  }
  VolumeMount trial;
  auto done = apply_volume_driver(volume.json, trial);
  if (done) done = store_object(scope, volume);
  if (done) return volume;
  return done.error().code == Errc::conflict ? object_named(scope, "volume", name) : done.error();
}

Result<Reply> get_volumes(Request& request) {
  const auto filters = Filters::parse(request.query, {"dangling", "driver", "label", "name"});
  if (!filters) return filters.error();
  auto volumes = list_objects(request, "volume");
  if (!volumes) return volumes.error();
  if (const auto done = filter_dangling(request, *filters, *volumes); !done) return done.error();
  Json list = Json::array();
  for (const StoredObject& one : *volumes) {
    if (filters->any("name",
                     [&](const std::string& part) {
                       return TextPattern(".*(" + part + ").*").matches(one.name);
                     }) &&
        filters->equals("driver", "local") && filters->match_labels(map_in(one.json, "Labels")))
      list.push_back(one.json);
  }
  return json_reply({{"Volumes", list}, {"Warnings", nullptr}});
}

Result<Reply> inspect_volume(Request& request) {
  const auto volume = object_named(request, "volume", request.name);
  if (!volume) return volume.error();
  return json_reply(volume->json);
}

Result<Reply> create_volume(Request& request) {
  Findings findings;
  ObjectReader in(request.body, "", findings);
  const std::string name = in.text("Name");
  Json definition = {{"Driver", in.text("Driver")},
                     {"DriverOpts", in.map("DriverOpts")},
                     {"Labels", in.map("Labels")}};
  if (name.empty()) definition["Status"] = {{"Anonymous", true}};
  in.finish();
  if (const auto checked = warnings_of(request.body, findings); !checked) return checked.error();
  const auto volume = ensure_volume(request, name.empty() ? random_id() : name, definition);
  if (!volume) return volume.error();
  return json_reply(volume->json, 201);
}

Result<Reply> remove_volume(Request& request) {
  const bool is_forced = query_flag(request.query, "force");
  const auto volume = object_named(request, "volume", request.name);
  if (!volume && is_forced && volume.error().code == Errc::not_found) return empty_reply();
  if (!volume) return volume.error();
  if (const auto unused = check_unused(find_object_users(request), *volume); !unused)
    return unused.error();
  const auto destroyed = destroy_volumes(request, {*volume}, is_forced);
  if (!destroyed) return destroyed.error();
  if (!destroyed->foreign.empty())
    return Error{Errc::permission, destroyed->foreign.front().context};
  return empty_reply();
}

Result<Reply> prune_volumes(Request& request) {
  const auto filters = Filters::parse(request.query, {"all", "label", "label!"});
  if (!filters) return filters.error();
  const bool includes_named = !filters->values("all").empty() && filters->equals("all", "true");
  const auto volumes = list_objects(request, "volume");
  if (!volumes) return volumes.error();
  const auto users = find_object_users(request);
  if (!users) return users.error();
  std::vector<StoredObject> unused;
  for (const StoredObject& one : *volumes) {
    if (!includes_named && !is_anonymous_volume(one)) continue;
    if (!check_unused(users, one) || !filters->match_labels(map_in(one.json, "Labels"))) continue;
    unused.push_back(one);
  }
  const auto destroyed = destroy_volumes(request, unused, false);
  if (!destroyed) return destroyed.error();
  return json_reply({{"VolumesDeleted", destroyed->names}, {"SpaceReclaimed", destroyed->bytes}});
}

}  // namespace

bool is_anonymous_name(const std::string& name) {
  return name.size() == 64 && name.find_first_not_of("0123456789abcdef") == name.npos;
}

bool is_anonymous_volume(const StoredObject& volume) {
  return field_in(field_in(volume.json, "Status"), "Anonymous") == true;
}

Result<void> create_mounted_volumes(const Scope& scope, TaskSettings& settings,
                                    const VolumeDefinitions& definitions,
                                    const std::string& group) {
  std::string anonymous;
  for (VolumeMount& mount : settings.volumes) {
    if (mount.kind != VolumeKind::persistent || mount.target == "/") continue;
    const auto definition = definitions.find(mount.source);
    const auto volume = ensure_volume(
        scope, mount.source, definition == definitions.end() ? Json() : definition->second);
    if (!volume) return volume.error();
    if (auto applied = apply_volume_driver(volume->json, mount); !applied) return applied;
    if (mount.kind != VolumeKind::persistent || group.empty()) continue;
    if (!is_anonymous_name(volume->name)) {
      join_colocation_group(settings, group);
    } else {
      anonymous = volume->name;
    }
  }
  // Compose passes the anonymous volumes of a container on to the one that replaces it.
  if (!anonymous.empty())
    join_colocation_group(settings, temporary_group_prefix + anonymous.substr(0, 12));
  return {};
}

Result<void> remove_anonymous_volumes(const Scope& scope, const TaskSettings& settings) {
  if (std::ranges::none_of(settings.volumes, is_anonymous_name, &VolumeMount::source)) return {};
  const auto is_allowed = may_delete_volumes(scope);
  if (!is_allowed) return is_allowed.error();
  if (!*is_allowed) return {};  // The leader's cleanup calls this too.
  const auto users = find_object_users(scope);
  if (!users) return users.error();
  for (const VolumeMount& mount : settings.volumes) {
    if (!is_anonymous_name(mount.source)) continue;
    const auto volume = object_named(scope, "volume", mount.source);
    // A master of an earlier version also releases named volumes.
    if (!volume || field_in(field_in(volume->json, "Status"), "Anonymous") == false) continue;
    // As in Docker, a volume that cannot be deleted stays listed, and fails no removal.
    if (check_unused(users, *volume)) static_cast<void>(destroy_volumes(scope, {*volume}, false));
  }
  return {};
}

Routes volume_routes() {
  return {{"GET", "/volumes", get_volumes},
          {"GET", "/volumes/*", inspect_volume},
          {"POST", "/volumes/create", create_volume},
          {"POST", "/volumes/prune", prune_volumes},
          {"DELETE", "/volumes/*", remove_volume}};
}

}  // namespace cluster::docker
