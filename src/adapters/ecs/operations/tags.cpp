// Reads and changes the tags of all kinds of objects.
#include <functional>
#include <utility>

#include "adapters/ecs/operations.hpp"
#include "base/text/parse.hpp"

namespace cluster::ecs {
namespace {

constexpr std::size_t tags_max = 50;

struct Tagged {
  Tags tags;
  std::function<Result<void>(const Json& list)> store;
};

Tagged tagged_record(const Call& call, std::shared_ptr<hosting::Records> records, Stored record) {
  Tags tags = tags_in(record.value);
  return {std::move(tags), [&call, store = std::move(records),
                            changed = std::move(record)](const Json& list) mutable {
            changed.value["tags"] = list;
            return save(*store, changed, call.now);
          }};
}

Tagged tagged_project(const Call& call, const ProjectInfo& project) {
  return {tags_in(note_in(project.notes)), [&call, project](const Json& list) {
            Json note = note_in(project.notes);
            note["tags"] = list;
            const auto done = call.client.project_api()
                                  .change(project.name, {.notes = {{ecs_note, printed(note)}}},
                                          {.expected_revision = project.revision})
                                  .get();
            return done ? Result<void>() : done.error();
          }};
}

Result<Tagged> find_tagged(const Call& call) {
  static const std::map<std::string, Describe> kinds{{"task", describe_task},
                                                     {"service", describe_service},
                                                     {"container-instance", describe_instance}};
  const std::string arn = call.in.text("resourceArn");
  if (auto valid = call.validate(); !valid) return valid.error();
  const std::vector<std::string> path = split<std::string>(arn, "/", EmptyFields::drop);
  const std::string kind = path.size() < 2 ? "" : path.front().substr(path.front().rfind(':') + 1);
  if (kind == "task-definition") {
    const auto found = find_definition(call, arn);
    if (!found) return found.error();
    return tagged_record(call, found->records, found->record);
  }
  if (kind != "cluster" && (!kinds.contains(kind) || path.size() != 3))
    return invalid(
        "resourceArn is the ARN of a cluster, task definition, task, service or container "
        "instance");
  const auto cluster = open_cluster(call, path[1]);
  if (!cluster) return cluster.error();
  if (kind == "cluster") return tagged_project(call, cluster->project);
  auto record = load(*cluster->records, kind + "/" + path[2]);
  if (!record) return record.error();
  const auto object = kinds.at(kind)(*cluster, path[2]);
  if (!object) return object.error();
  record->value.update(pick(*object, kind == "service" ? "tags createdAt" : "tags"));
  return tagged_record(call, cluster->records, *std::move(record));
}

Result<Json> change_tags(const Call& call, Tags added, const std::vector<std::string>& removed) {
  auto object = find_tagged(call);
  if (!object)
    return object.error().code == Errc::not_found
               ? fault("ResourceNotFoundException", object.error().context)
               : object.error();
  added.merge(object->tags);
  for (const std::string& key : removed) added.erase(key);
  if (added.size() > tags_max) return invalid("an object has at most 50 tags");
  if (auto stored = object->store(json_of(added)); !stored) return stored.error();
  return Json::object();
}

}  // namespace

Result<Json> tag_resource(const Call& call) { return change_tags(call, read_tags(call.in), {}); }

Result<Json> untag_resource(const Call& call) {
  return change_tags(call, {}, call.in.texts("tagKeys"));
}

Result<Json> list_tags_for_resource(const Call& call) {
  const auto object = find_tagged(call);
  if (!object) return object.error();
  return Json{{"tags", json_of(object->tags)}};
}

}  // namespace cluster::ecs
