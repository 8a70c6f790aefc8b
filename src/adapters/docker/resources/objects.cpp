#include "adapters/docker/resources/objects.hpp"

namespace cluster::docker {
namespace {

std::string object_key(const std::string& kind, const std::string& name) {
  return kind + "s/" + name;
}

Result<StoredObject> decode_object(const std::string& kind, const hosting::Record& record) {
  auto json = parse_json(record.value);
  if (!json || !json->is_object())
    return Error{Errc::corrupt, "the record " + record.key + " is damaged"};
  const std::string id = text_in(*json, kind == "volume"    ? "Name"
                                        : kind == "network" ? "Id"
                                                            : "ID");
  return StoredObject{kind, id, record.key.substr(object_key(kind, "").size()), *std::move(json),
                      record.revision};
}

}  // namespace

Result<std::vector<StoredObject>> list_objects(const Scope& scope, const std::string& kind) {
  const auto list = scope.records.list(object_key(kind, ""));
  if (!list) return list.error();
  std::vector<StoredObject> objects;
  for (const hosting::Record& record : list->records) {
    auto object = decode_object(kind, record);
    if (!object) return object.error();
    objects.push_back(*std::move(object));
  }
  return objects;
}

Result<StoredObject> object_named(const Scope& scope, const std::string& kind,
                                  const std::string& name) {
  const Error missing{Errc::not_found, "get " + name + ": no such " + kind};
  if (!is_object_name(name)) return missing;
  const auto record = scope.records.get(object_key(kind, name));
  if (!record) return record.error();
  return *record ? decode_object(kind, **record) : missing;
}

Result<void> store_object(const Scope& scope, const StoredObject& object) {
  if (!(object.kind == "network" ? is_network_name(object.name) : is_object_name(object.name)))
    return Error{Errc::invalid_argument, "'" + object.name + "' is no name for a " + object.kind +
                                             "; use [a-zA-Z0-9][a-zA-Z0-9_.-]*"};
  const bool is_new = object.revision == 0;
  const auto written = scope.records.write(
      {{object_key(object.kind, object.name), printed(object.json), object.revision},
       event_record(object.kind, is_new ? "create" : "update", object.id,
                    {{"name", object.name}})});
  if (written) return {};
  if (is_new && written.error().code == Errc::conflict)
    return Error{Errc::conflict, object.kind + " with name " + object.name + " already exists"};
  return written.error();
}

Result<void> erase_object(const Scope& scope, const StoredObject& object) {
  const char* action = object.kind == "network" || object.kind == "volume" ? "destroy" : "remove";
  const auto written = scope.records.write(
      {{.key = object_key(object.kind, object.name), .expected = object.revision},
       event_record(object.kind, action, object.id, {{"name", object.name}})});
  return written ? Result<void>() : written.error();
}

std::string new_swarm_id() { return random_id().substr(0, 25); }

Result<void> check_object_version(const Request& request, std::uint64_t version) {
  const std::string given = query_text(request.query, "version");
  if (given.empty())
    return Error{Errc::invalid_argument, "the parameter version is missing; send Version.Index"};
  if (given != std::to_string(version)) return Error{Errc::conflict, "update out of sequence"};
  return {};
}

}  // namespace cluster::docker
