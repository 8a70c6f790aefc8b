// The request that keeps or releases an image that agents store.
#include <optional>
#include <string>

#include "api/model/built_images.hpp"
#include "api/wire/image_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "cluster/project_names.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/state/disk_quota.hpp"
#include "master/state/projects.hpp"

namespace cluster::operators {

namespace {

RequestNeeds needs_for(const Context& context, const wire::HoldImage& hold) {
  const auto project = registry::find_project(context.state.tables(), hold.project);
  return needs("keep images for project " + hold.project, Right::run,
               hold.project != default_project
                   ? registry::object_of(project.value_or(ProjectRecord{.name = hold.project}))
                   : AccessObject{.role = "*", .job = "*", .is_job = true});
}

void hold_image(const Call& call, const wire::HoldImage& hold) {
  const auto image = parse_built_image(hold.image);
  if (!image)
    return call.fail(Errc::invalid_argument, "a stored image is cluster://NAME@sha256:DIGITS");
  const auto project = registry::find_project(call.state.tables(), hold.project);
  if (!project && hold.project != default_project)
    return call.fail(
        reasons::not_found("project", hold.project, "there is no project " + hold.project));
  if (hold.is_held && !call.has_room()) return;
  const std::string name = std::string(held_image_documents) + hold.project + "/" + image->digest;
  if (project && hold.is_held && !call.state.documents().contains(name)) {
    const std::string role = registry::role_over_disk_limit(call.state.tables(), project->role);
    if (!role.empty())
      return call.fail(Errc::permission,
                       registry::disk_excess_text(role) + "; " + registry::disk_excess_advice());
  }
  std::optional<Bytes> value;
  if (hold.is_held) value = Bytes("id " + (project ? project->id : ""));
  call.change_document(name, (hold.is_held ? "keep image " : "release image ") + hold.image,
                       [value](const DocumentRecord*) { return ChangedDocument{value}; });
}

}  // namespace

RequestKind handle_with(Handler<wire::HoldImage> handler) {
  return handler.needs<needs_for>().performs<hold_image>();
}

}  // namespace cluster::operators
