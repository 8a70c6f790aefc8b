// Describes the methods of `Client` and their types in JSON Schema.
#include <algorithm>

#include "base/check.hpp"
#include "base/text/json_writer.hpp"
#include "client/json/table.hpp"
#include "cluster/client/json.hpp"

namespace cluster::client_json {
namespace {

// Returns the schema with one more keyword, whose value is JSON.
std::string with_keyword(std::string schema, const std::string& keyword, const std::string& value) {
  return schema.insert(schema.size() - 1, ",\"" + keyword + "\":" + value);
}

std::string with_description(const std::string& schema, std::string_view description) {
  if (description.empty()) return schema;
  std::string quoted;
  append_json_string(description, quoted);
  return with_keyword(schema, "description", quoted);
}

// Adds the unit, which the type tells in C++ but not in JSON.
std::string with_unit(std::string_view description, const Shape& shape) {
  if (shape.item != nullptr) return with_unit(description, *shape.item);
  const std::string before = std::string(description) + (description.empty() ? "" : " ");
  if (shape.kind == Shape::Kind::duration) return before + "In seconds.";
  if (shape.kind == Shape::Kind::wall_time) return before + "In milliseconds since 1970.";
  return std::string(description);
}

// Adds the records and enums that its schemas refer to, unless they are there.
class SchemaWriter {
 public:
  // The members of inputs are optional and have defaults. Results have all members.
  SchemaWriter(std::map<std::string, std::string>& named, bool is_input)
      : named_(named), is_input_(is_input) {}

  std::string schema_of(const Shape& shape) {
    using Kind = Shape::Kind;
    switch (shape.kind) {
      case Kind::boolean: return R"({"type":"boolean"})";
      case Kind::number: {
        std::string schema = R"({"type":"integer","minimum":0})";
        if (shape.size == 8) return with_keyword(schema, "format", R"("uint64")");
        return with_keyword(schema, "maximum", std::to_string((1ULL << (8 * shape.size)) - 1));
      }
      case Kind::signed_number:
      case Kind::wall_time:
        return R"({"type":"integer","format":"int)" + std::to_string(8 * shape.size) + "\"}";
      case Kind::real:
      case Kind::amount:
      case Kind::duration: return R"({"type":"number","format":"double"})";
      case Kind::name:
      case Kind::text: return R"({"type":"string"})";
      case Kind::bytes: return R"({"type":"string","format":"byte","contentEncoding":"base64"})";
      case Kind::choice:
      case Kind::record: return reference_to(as_type(shape));
      case Kind::list: return R"({"type":"array","items":)" + schema_of(*shape.item) + "}";
      case Kind::map:
        return R"({"type":"object","additionalProperties":)" + schema_of(*shape.item) + "}";
      case Kind::optional:
        return R"({"anyOf":[)" + schema_of(*shape.item) + R"(,{"type":"null"}]})";
      case Kind::custom:
        if (&shape == &type_of<Endpoint>()) return R"({"type":"string"})";
        named_["Resources"] = with_description(
            R"({"type":"object","additionalProperties":{"type":["number","string"]}})",
            R"(Amounts, ranges and sets: {"cpus": 0.5, "ports": "[80-89]", "racks": "{a,b}"}. )"
            "mem and disk are in MiB.");
        return R"({"$ref":"#/components/schemas/Resources"})";
      case Kind::variant: break;
    }
    CLUSTER_CHECK(false, "public records have no variants");
    return {};
  }

  ApiParameter member_of(const Type& record, std::size_t index) {
    const ShapeMember& member = record.members[index];
    std::string schema = schema_of(*member.shape);
    const std::string plain = encode(*member.shape, member.in(record.plain));
    if (is_input_ && plain.front() != '{' && plain != encode(*member.shape, member.shape->plain)) {
      schema = with_keyword(schema, "default", plain);
    }
    return {.name = std::string(member.name),
            .description = with_unit(record.member_descriptions[index], *member.shape),
            .schema = std::move(schema)};
  }

 private:
  std::string reference_to(const Type& type) {
    const std::string name(type.name);
    if (!named_.contains(name)) {
      std::string schema;
      JsonWriter out(schema);
      out.open_object();
      if (type.kind == Shape::Kind::choice) {
        write_enum(type, out);
      } else {
        write_record(type, out);
      }
      out.close_object();
      named_[name] = with_description(schema, type.description);
    }
    return R"({"$ref":"#/components/schemas/)" + name + "\"}";
  }

  static void write_enum(const Type& type, JsonWriter& out) {
    out.field("type", "string");
    out.key("enum");
    out.open_array();
    for (const std::string_view word : type.words) out.value(word);
    out.close_array();
  }

  void write_record(const Type& type, JsonWriter& out) {
    out.field("type", "object");
    out.key("properties");
    out.open_object();
    for (std::size_t i = 0; i < type.members.size(); ++i) {
      const ApiParameter member = member_of(type, i);
      out.key(member.name);
      out.raw(with_description(member.schema, member.description));
    }
    out.close_object();
    if (is_input_) return;
    out.key("required");
    out.open_array();
    for (const ShapeMember& member : type.members) out.value(member.name);
    out.close_array();
  }

  std::map<std::string, std::string>& named_;
  const bool is_input_;
};

ApiMethod without_result(const Method& method, SchemaWriter& inputs) {
  ApiMethod described{.name = std::string(method.name),
                      .subject = std::string(method.subject),
                      .description = std::string(method.description),
                      .is_stream = method.open != nullptr};
  for (const Parameter& parameter : method.parameters) {
    const Type& type = *parameter.type;
    if (!parameter.name.empty()) {
      described.parameters.push_back({.name = std::string(parameter.name),
                                      .description = with_unit("", type),
                                      .schema = inputs.schema_of(type),
                                      .is_required = true});
      continue;
    }
    described.is_change |= type.name == "ChangeOptions";
    for (std::size_t i = 0; i < type.members.size(); ++i) {
      // Several records of options may have the call's one idempotency key.
      std::erase_if(described.parameters, [&](const ApiParameter& earlier) {
        return earlier.name == type.members[i].name;
      });
      described.parameters.push_back(inputs.member_of(type, i));
    }
  }
  return described;
}

ApiDescription describe_api() {
  ApiDescription api;
  // Inputs come first, so that a record that is also a result requires no member.
  SchemaWriter inputs(api.schemas, true);
  for (const Method& method : methods()) api.methods.push_back(without_result(method, inputs));
  SchemaWriter results(api.schemas, false);
  for (std::size_t i = 0; i < methods().size(); ++i) {
    if (const Type* result = methods()[i].result)
      api.methods[i].result = results.schema_of(*result);
  }
  return api;
}

}  // namespace
}  // namespace cluster::client_json

namespace cluster {

const ApiMethod* ApiDescription::find(std::string_view method) const {
  const auto found = std::ranges::find(methods, method, &ApiMethod::name);
  return found == methods.end() ? nullptr : &*found;
}

const ApiDescription& api_description() {
  static const ApiDescription& api = *new ApiDescription(client_json::describe_api());
  return api;
}

}  // namespace cluster
