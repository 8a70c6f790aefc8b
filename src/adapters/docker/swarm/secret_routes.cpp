// The routes below /secrets and /configs. Tasks get both from native secrets; the record of a
// config also has its data, because clients may read that.
#include <utility>

#include "adapters/docker/resources/resources.hpp"
#include "adapters/docker/swarm/routes.hpp"
#include "adapters/docker/swarm/service_conversion.hpp"
#include "base/text/base64.hpp"

namespace cluster::docker {
namespace {

Json secret_json(const StoredObject& object) {
  Json json = object.json;
  json["Version"] = {{"Index", object.revision}};
  return json;
}

Result<Json> read_secret_spec(const Json& body) {
  Findings findings;
  ObjectReader in(body, "", findings);
  Json spec = {{"Name", in.text("Name")}, {"Labels", in.map("Labels")}, {"Data", in.text("Data")}};
  ObjectReader templating(in, "Templating");
  if (const std::string engine = templating.text("Name"); !engine.empty()) {
    const auto data = from_base64(in.text("Data"));
    if (engine != "golang" || (data && data->find("{{") != data->npos))
      in.fatal("Templating",
               "is supported only for golang and data without placeholders; render the data first");
    spec["Templating"] = {{"Name", engine}};
  }
  in.finish();
  if (const auto checked = warnings_of(body, findings); !checked) return checked.error();
  return spec;
}

Result<Reply> get_secrets(Request& request, const std::string& kind) {
  const auto filters = Filters::parse(request.query, {"id", "label", "name", "names"});
  if (!filters) return filters.error();
  const auto objects = list_objects(request, kind);
  if (!objects) return objects.error();
  Json list = Json::array();
  for (const StoredObject& one : *objects) {
    if (filters->is_prefix_of("id", one.id) && filters->is_prefix_of("name", one.name) &&
        filters->equals("names", one.name) &&
        filters->match_labels(map_in(field_in(one.json, "Spec"), "Labels")))
      list.push_back(secret_json(one));
  }
  return json_reply(list);
}

Result<Reply> inspect_secret(Request& request, const std::string& kind) {
  const auto object = select_object(list_objects(request, kind), kind, request.name);
  if (!object) return object.error();
  return json_reply(secret_json(*object));
}

Result<Reply> create_secret(Request& request, const std::string& kind) {
  auto spec = read_secret_spec(request.body);
  if (!spec) return spec.error();
  const auto data = from_base64(text_in(*spec, "Data"));
  if (!data || data->empty())
    return Error{Errc::invalid_argument, "Data must be base64 text of at least one byte"};
  if (kind == "secret") spec->erase("Data");
  const std::string id = new_swarm_id();
  const std::string now = time_text(wall_now());
  const auto set =
      lasting_client(request).secret_api().set(native_secret_name(kind, id), Bytes(*data)).get();
  if (!set) return set.error();
  const auto stored = store_object(
      request, {kind,
                id,
                text_in(*spec, "Name"),
                {{"ID", id}, {"CreatedAt", now}, {"UpdatedAt", now}, {"Spec", *spec}}});
  if (stored) return json_reply({{"ID", id}}, 201);
  if (stored.error().outcome == Outcome::not_applied)
    static_cast<void>(lasting_client(request).secret_api().remove(set->name).get());
  return stored.error();
}

Result<Reply> update_secret(Request& request, const std::string& kind) {
  auto object = select_object(list_objects(request, kind), kind, request.name);
  if (!object) return object.error();
  if (const auto current = check_object_version(request, object->revision); !current)
    return current.error();
  const auto spec = read_secret_spec(request.body);
  if (!spec) return spec.error();
  const std::string text = text_in(*spec, "Data");
  const auto data = from_base64(text);
  if (!data || text_in(*spec, "Name") != object->name ||
      (kind == "config" && !text.empty() && text != text_in(object->json["Spec"], "Data")))
    return Error{Errc::invalid_argument, "only updates to Labels are allowed"};
  // `docker stack deploy` sends each secret again. Nobody may read the stored value to compare it,
  // and a checksum would let viewers guess it, so the value is replaced.
  if (kind == "secret" && !data->empty()) {
    const auto set =
        request.client.secret_api().set(native_secret_name(kind, object->id), Bytes(*data)).get();
    if (!set) return set.error();
  }
  object->json["Spec"]["Labels"] = field_in(*spec, "Labels");
  object->json["UpdatedAt"] = time_text(wall_now());
  if (const auto stored = store_object(request, *object); !stored) return stored.error();
  return empty_reply(200);
}

Result<Reply> delete_secret(Request& request, const std::string& kind) {
  const auto object = select_object(list_objects(request, kind), kind, request.name);
  if (!object) return object.error();
  if (const auto unused = check_unused(find_object_users(request), *object); !unused)
    return unused.error();
  auto done = request.client.secret_api().remove(native_secret_name(kind, object->id)).get();
  if (done || done.error().code == Errc::not_found) done = erase_object(request, *object);
  if (!done) return done.error();
  return empty_reply();
}

}  // namespace

Routes secret_routes() {
  Routes routes;
  const auto add = [&](const char* method, const char* secrets, const char* configs,
                       Result<Reply> (*handle)(Request&, const std::string&)) {
    routes.push_back(
        {method, secrets, [handle](Request& request) { return handle(request, "secret"); }});
    routes.push_back(
        {method, configs, [handle](Request& request) { return handle(request, "config"); }});
  };
  add("GET", "/secrets", "/configs", get_secrets);
  add("GET", "/secrets/*", "/configs/*", inspect_secret);
  add("POST", "/secrets/create", "/configs/create", create_secret);
  add("POST", "/secrets/*/update", "/configs/*/update", update_secret);
  add("DELETE", "/secrets/*", "/configs/*", delete_secret);
  return routes;
}

}  // namespace cluster::docker
