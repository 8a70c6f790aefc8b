#include "node/gateway/web/openapi/schemas.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>
#include "base/check.hpp"
#include "base/text/json_text.hpp"
#include "cluster/client/json.hpp"
#include "node/gateway/web/response_tables.hpp"
#include "node/gateway/web/routes.hpp"

namespace cluster::gateway {
namespace {

constexpr std::string_view schemas_path = "#/components/schemas/";

bool has_same_fields(const operators::ObjectTable& table, const JsonSchema& schema) {
  const JsonSchema& properties = schema["properties"];
  return properties.size() == table.fields().size() &&
         std::ranges::all_of(table.fields(), [&](const operators::TableField& field) {
           return properties.contains(std::string(field.key));
         });
}

}  // namespace

JsonSchema Schemas::of_type(std::string_view type) {
  const std::string_view inner = type.substr(1, type.size() - 2);
  if (type.starts_with('[')) return {{"type", "array"}, {"items", of_type(inner)}};
  if (type.starts_with('{')) return {{"type", "object"}, {"additionalProperties", of_type(inner)}};
  if (type.starts_with('='))
    return {{"type", "string"}, {"enum", route_words(type.substr(1), ',')}};
  if (const auto choices = route_words(type, '|'); choices.size() > 1) {
    JsonSchema either;
    for (const std::string& choice : choices) either["anyOf"].push_back(of_type(choice));
    return either;
  }
  if (type == "integer") return {{"type", "integer"}, {"format", "int64"}};
  if (type == "binary") return {{"type", "string"}, {"format", "binary"}};
  if (type == "base64")
    return {{"type", "string"}, {"format", "byte"}, {"contentEncoding", "base64"}};
  if (type.front() >= 'a') return {{"type", type}};
  return reference_to(std::string(type));
}

JsonSchema Schemas::of_client(const std::string& schema) {
  auto parsed = json_from<JsonSchema>(schema);
  add_references(parsed);
  return parsed;
}

JsonSchema Schemas::of_body(const Shape& shape, std::string_view required) {
  using Kind = Shape::Kind;
  switch (shape.kind) {
    case Kind::boolean: return of_type("boolean");
    case Kind::real: return of_type("number");
    case Kind::text: return of_type("string");
    case Kind::duration: return {{"type", "string"}, {"description", "A duration such as 12h."}};
    case Kind::number:
      return {
          {"type", "integer"}, {"minimum", 0}, {"maximum", UINT64_MAX >> (64 - 8 * shape.size)}};
    case Kind::optional: return of_body(*shape.item, {});
    case Kind::list: return {{"type", "array"}, {"items", of_body(*shape.item, {})}};
    case Kind::map: return {{"type", "object"}, {"additionalProperties", of_body(*shape.item, {})}};
    default: break;
  }
  CLUSTER_CHECK(shape.kind == Kind::record, "the members of a body have plain types");
  JsonSchema object{{"type", "object"}, {"additionalProperties", false}};
  for (const ShapeMember& member : shape.members)
    object["properties"][std::string(member.key())] = of_body(*member.shape, {});
  if (!required.empty()) object["required"] = route_words(required);
  return object;
}

JsonSchema Schemas::of_page(std::string_view row) {
  const std::string name = std::string(row) + "s";
  JsonSchema page = object_of(page_table());
  page["properties"]["rows"] = of_type("[" + std::string(row) + "]");
  components_[name] = std::move(page);
  components_[std::string(row)].erase("required");
  return reference_to(name);
}

JsonSchema Schemas::reference_to(const std::string& name) {
  if (!components_.contains(name)) {
    const auto& records = api_description().schemas;
    const operators::ObjectTable* table = find_object_table(name);
    const bool is_own = table != nullptr && !table->description().empty();
    CLUSTER_CHECK(is_own != records.contains(name), "a name has one schema", name);
    JsonSchema schema = is_own ? object_of(*table) : of_client(records.at(name));
    CLUSTER_CHECK(is_own || table == nullptr || has_same_fields(*table, schema),
                  "a table has the fields of the client's record", name);
    components_[name] = std::move(schema);
  }
  return {{"$ref", std::string(schemas_path) + name}};
}

JsonSchema Schemas::object_of(const operators::ObjectTable& table) {
  JsonSchema object{{"type", "object"},
                    {"description", table.description()},
                    {"properties", JsonSchema::object()}};
  for (const operators::TableField& field : table.fields()) {
    if (field.in_http == operators::InHttp::never) continue;
    object["properties"][std::string(field.key)] = of_type(field.type);
    if (field.in_http == operators::InHttp::always) object["required"].push_back(field.key);
  }
  return object;
}

void Schemas::add_references(const JsonSchema& schema) {
  if (!schema.is_structured()) return;
  if (schema.contains("$ref"))
    reference_to(schema["$ref"].get<std::string>().substr(schemas_path.size()));
  for (const JsonSchema& part : schema) add_references(part);
}

}  // namespace cluster::gateway
