// Removes the records of images. Agents delete unused layers by themselves.
#include <algorithm>
#include <set>

#include "adapters/docker/engine/container_store.hpp"
#include "adapters/docker/engine/images.hpp"
#include "adapters/docker/swarm/services.hpp"

namespace cluster::docker {
namespace {

bool is_named_record(const Json& image) { return text_in(image, "name") != untagged_name(image); }

// As in Docker, a tag and the digest in the same repository count as one name.
bool has_several_names(const std::vector<Json>& names) {
  std::set<std::string> repositories;
  std::size_t tags = 0;
  for (const Json& one : names) {
    if (!is_named_record(one)) continue;
    const std::string name = text_in(one, "name");
    repositories.insert(repository_of(name));
    if (name.find('@') == name.npos) ++tags;
  }
  return tags > 1 || repositories.size() > 1;
}

Result<void> untag_image(const Scope& scope, const Json& image, Json& report) {
  const std::string name = text_in(image, "name");
  const auto written =
      scope.records.write({{.key = image_records + name},
                           event_record("image", is_named_record(image) ? "untag" : "delete",
                                        text_in(image, "digest"), {{"name", name}})});
  if (!written) return written.error();
  if (is_named_record(image)) report.push_back({{"Untagged", name}});
  return {};
}

// Returns the names of services by the digests of their held images, which each update needs.
Result<Labels> services_by_held_image(const Scope& scope) {
  const auto services = list_services(scope);
  if (!services) return services.error();
  Labels users;
  for (const SwarmService& service : *services) {
    const Json& spec = field_in(field_in(service.spec(), "TaskTemplate"), "ContainerSpec");
    const auto image = find_held_image(scope, text_in(spec, "Image"));
    if (!image) return image.error();
    if (!image->is_null()) users[text_in(*image, "digest")] = service.name;
  }
  return users;
}

// An image that a container needs stays without a name.
Result<void> erase_image(const Scope& scope, const std::vector<Json>& names, bool is_needed,
                         Json& report) {
  const Json& image = names.front();
  if (is_needed) {
    if (auto kept = store_image(scope, image, untagged_name(image), "untag"); !kept)
      return kept.error();
  } else if (field_in(image, "held") == true) {
    if (auto released = lasting_client(scope).image_api().release(text_in(image, "source")).get();
        !released)
      return released;
  }
  for (const Json& one : names) {
    if (is_needed && !is_named_record(one)) continue;
    if (auto done = untag_image(scope, one, report); !done) return done;
  }
  if (!is_needed) report.push_back({{"Deleted", text_in(image, "digest")}});
  return {};
}

}  // namespace

Result<Reply> delete_image(Request& request) {
  const auto image = find_image(request, request.name);
  if (!image) return image.error();
  auto images = stored_images(request);
  if (!images) return images.error();
  const std::string digest = text_in(*image, "digest");
  const std::vector<Json>& names = images->try_emplace(digest, 1, *image).first->second;
  const bool is_by_name = text_in(*image, "name") == familiar_image_name(request.name);
  Json report = Json::array();
  if (is_by_name && std::ranges::count_if(names, is_named_record) > 1) {
    if (auto done = untag_image(request, *image, report); !done) return done.error();
    return json_reply(report);
  }
  if (has_several_names(names) && !query_flag(request.query, "force"))
    return Error{Errc::conflict,
                 "conflict: unable to delete " + request.name +
                     " (must be forced) - image is referenced in multiple repositories"};
  const auto services = services_by_held_image(request);
  if (!services) return services.error();
  if (services->contains(digest))
    return Error{Errc::conflict, "conflict: unable to delete " + request.name +
                                     " - image is being used by service " + services->at(digest)};
  auto users = list_containers(request);
  if (!users) return users.error();
  std::erase_if(*users, [&](const Container& one) { return one.image_id != digest; });
  for (const Container& one : *users) {
    const bool may_force = is_by_name || !one.is_active();
    if (may_force && query_flag(request.query, "force")) continue;
    return Error{Errc::conflict, "conflict: unable to delete " + request.name +
                                     (may_force ? " (must be forced)" : " (cannot be forced)") +
                                     " - image is being used by container " + one.short_id()};
  }
  const bool is_needed = !users->empty() && (is_by_name || field_in(*image, "held") == true);
  if (auto done = erase_image(request, names, is_needed, report); !done) return done.error();
  return json_reply(report);
}

Result<Reply> prune_images(Request& request) {
  const auto filters = Filters::parse(request.query, {"dangling", "label", "label!", "until"});
  if (!filters) return filters.error();
  const auto until = filters->until(wall_now());
  if (!until) return until.error();
  const bool keeps_named = filters->equals("dangling", "true");
  auto images = stored_images(request);
  if (!images) return images.error();
  const auto containers = list_containers(request);
  if (!containers) return containers.error();
  for (const Container& one : *containers) images->erase(one.image_id);
  const auto services = services_by_held_image(request);
  if (!services) return services.error();
  for (const auto& [digest, service] : *services) images->erase(digest);
  Json report = Json::array();
  std::int64_t size = 0;
  for (const auto& [digest, names] : *images) {
    const Json summary = image_summary(names);
    if ((keeps_named && std::ranges::any_of(names, is_named_record)) ||
        !filters->match_labels(map_in(summary, "Labels")) || creation_of(names.back()) > *until)
      continue;
    if (auto done = erase_image(request, names, false, report); !done) return done.error();
    size += number_in(summary, "Size");
  }
  return json_reply({{"ImagesDeleted", report}, {"SpaceReclaimed", size}});
}

}  // namespace cluster::docker
