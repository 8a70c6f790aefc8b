// Derives the OpenAPI document from the route table.
#include <algorithm>
#include <string>
#include <utility>
#include "base/text/json_text.hpp"
#include "base/text/lower_case.hpp"
#include "cluster/gateway.hpp"
#include "node/gateway/authentication.hpp"
#include "node/gateway/web/calls/arguments.hpp"
#include "node/gateway/web/lists/selection.hpp"
#include "node/gateway/web/lists/task_list.hpp"
#include "node/gateway/web/openapi/schemas.hpp"

namespace cluster {
namespace gateway {
namespace {

constexpr std::pair<const char*, const char*> error_statuses[] = {
    {"307", "Another master leads. Repeat the request at `Location`."},
    {"400", "A parameter, header or field is invalid or unknown."},
    {"401", "The request has no valid credentials."},
    {"403", "The caller lacks a permission."},
    {"404", "The object does not exist."},
    {"409", "The object exists already, or the action has failed."},
    {"410", "The requested history is no longer kept."},
    {"412", "The object does not have the revision in `If-Match`."},
    {"501", "The cluster does not support this, or not before its upgrade is complete."},
    {"502", "An agent or a master cannot be reached."},
    {"503", "There is no leader, or it is overloaded. Try again."},
    {"504", "The request has timed out."},
};

constexpr const char* document_head = R"({
  "openapi": "3.1.0",
  "info": {
    "title": "libcluster",
    "version": "1",
    "description": "The HTTP API of the masters. Later versions add fields and values of enums."
  },
  "servers": [{"url": "/cluster/v1"}],
  "security": [{"token": []}, {"session": []}, {}],
  "tags": [],
  "paths": {},
  "components": {
    "securitySchemes": {
      "token": {"type": "http", "scheme": "bearer", "description": "An access token."},
      "session": {"type": "apiKey", "in": "cookie"}
    },
    "parameters": {
      "X-Cluster-Request": {
        "name": "X-Cluster-Request", "in": "header", "required": true,
        "description": "Protects against cross-site requests.",
        "schema": {"type": "string", "enum": ["1"], "default": "1"}
      },
      "Idempotency-Key": {
        "name": "Idempotency-Key", "in": "header",
        "description": "A change that is repeated with the same key takes effect once.",
        "schema": {"type": "string", "minLength": 1, "maxLength": 255}
      },
      "If-Match": {
        "name": "If-Match", "in": "header",
        "description": "The field `revision` that the object must have. 0: it must not exist.",
        "schema": {"type": "string", "pattern": "^([0-9]+|\"[0-9]+\")$"}
      }
    }
  }
})";

JsonSchema component_reference(const std::string& path) {
  return {{"$ref", "#/components/" + path}};
}

JsonSchema media_content(const char* media_type, JsonSchema schema) {
  JsonSchema content;
  content[media_type]["schema"] = std::move(schema);
  return content;
}

// Describes one route.
class OperationWriter {
 public:
  OperationWriter(const WebRoute& route, Schemas& schemas)
      : route_(route), method_(method_of(route)), inputs_(inputs_of(route)), schemas_(schemas) {}

  JsonSchema write() && {
    out_ = {{"operationId", route_.id},
            {"tags", JsonSchema::array({route_.subject})},
            {"summary", route_.summary}};
    if (method_ != nullptr) out_["description"] = method_->description;
    if (!route_.description.empty()) out_["description"] = route_.description;
    if (route_.right)
      out_["x-permission"] = {{"right", to_string(*route_.right)},
                              {"cluster_wide", route_.is_cluster_wide}};
    if (route_.other_right)
      out_["x-permission"]["or_cluster_wide"] = to_string(*route_.other_right);
    if (route_.is_audited) out_["x-audited"] = true;
    add_responses();
    add_path_parameters();
    add_query_parameters();
    if (route_.is_list) add_list_parameters();
    if (route_.method != "GET") {
      add_headers();
      add_body();
    }
    return std::move(out_);
  }

 private:
  void add_parameter(const char* place, const RouteParameter& one, JsonSchema schema) {
    JsonSchema parameter{{"name", one.name},
                         {"in", place},
                         {"required", one.is_required},
                         {"schema", std::move(schema)}};
    if (!one.description.empty()) parameter["description"] = one.description;
    out_["parameters"].push_back(std::move(parameter));
  }

  void add_path_parameters() {
    for (const std::string& segment : route_words(route_.path, '/')) {
      if (!segment.starts_with('{')) continue;
      const std::string name = segment.substr(1, segment.size() - 2);
      const auto input = std::ranges::find(inputs_, name, &RouteInput::name);
      JsonSchema schema =
          input == inputs_.end() ? schemas_.of_type("string") : schemas_.of_client(input->schema);
      if (schema["type"] == "string") schema["minLength"] = 1;
      add_parameter("path", {.name = name, .is_required = true}, std::move(schema));
    }
  }

  void add_query_parameters() {
    for (const RouteInput& input : inputs_) {
      if (input.segment || route_.method != "GET") continue;
      const JsonSchema schema = schemas_.of_client(input.schema);
      // A query has no null.
      add_parameter("query", {input.name, {}, input.description, input.is_required},
                    schema.contains("anyOf") ? schema["anyOf"][0] : schema);
    }
    for (RouteParameter one : route_.parameters) {
      JsonSchema schema = schemas_.of_type(one.type);
      if (one.name.ends_with('.')) {
        // Each member of an object is sent as a parameter of its own.
        one.name.remove_suffix(1);
        schema = schemas_.of_type("{string}");
        schema["propertyNames"]["pattern"] = "^" + std::string(one.name) + "\\.";
      }
      add_parameter("query", one, std::move(schema));
    }
  }

  void add_list_parameters() {
    const auto add = [&](std::string_view name, std::string_view description, JsonSchema schema) {
      add_parameter("query", {.name = name, .description = description}, std::move(schema));
    };
    const JsonSchema text = schemas_.of_type("string");
    const std::vector<std::string> columns = comparable_columns();
    out_["x-list"] = true;
    add("search", "Only rows with this text in any field.", text);
    add("sort", "Sorts by this field.", {{"type", "string"}, {"enum", columns}});
    add("order", "Default: asc.", schemas_.of_type("=asc,desc"));
    add("offset", "Skips this many rows.", {{"type", "integer"}, {"minimum", 0}});
    add("limit", "Returns at most this many rows.",
        {{"type", "integer"},
         {"minimum", 0},
         {"maximum", selection_limit_max},
         {"default", Selection().limit}});
    add("fields", "Returns only these fields, separated by commas.", text);
    for (const std::string& column : columns) {
      if (column != "limit")
        add(column, "Only rows with one of these values, separated by commas.", text);
    }
  }

  std::vector<std::string> comparable_columns() const {
    std::vector<std::string> columns;
    for (const auto& field :
         schemas_.components()[std::string(route_.response)]["properties"].items()) {
      if (field.value().value("type", "") != "array") columns.push_back(field.key());
    }
    for (std::size_t i = 0; route_.path == "tasks" && i < TaskList::columns().size(); ++i) {
      if (!TaskList::is_readable(i)) std::erase(columns, TaskList::columns()[i]);
    }
    return columns;
  }

  void add_headers() {
    JsonSchema& all = out_["parameters"];
    all.push_back(component_reference("parameters/X-Cluster-Request"));
    if (route_.guards.key) all.push_back(component_reference("parameters/Idempotency-Key"));
    if (route_.guards.revision) all.push_back(component_reference("parameters/If-Match"));
  }

  void add_body() {
    if (!route_.body_type.empty()) {
      JsonSchema content = content_of(route_.body_type);
      if (route_.read_file != nullptr) content.update(content_of("binary"));  // This is for TOML.
      out_["requestBody"] = {{"required", route_.read_file != planned_change},
                             {"content", std::move(content)}};
      return;
    }
    JsonSchema object{{"type", "object"}, {"additionalProperties", false}};
    if (route_.body != nullptr) object = schemas_.of_body(*route_.body, route_.required);
    for (const RouteInput& input : inputs_) {
      if (input.segment) continue;
      JsonSchema field = schemas_.of_client(input.schema);
      if (!input.description.empty()) field["description"] = input.description;
      object["properties"][input.name] = std::move(field);
      if (input.is_required) object["required"].push_back(input.name);
    }
    if (!object.contains("properties")) return;
    out_["requestBody"] = {{"required", object.contains("required")},
                           {"content", media_content("application/json", object)}};
  }

  void add_responses() {
    JsonSchema& responses = out_["responses"];
    if (route_.response == "redirect") {
      responses["303"]["description"] = "The browser continues at `Location`.";
    } else {
      const bool is_stream = method_ != nullptr && method_->is_stream;
      responses["200"] = {
          {"description",
           is_stream
               ? "One value per line. A Failure as the last line says that the stream has failed."
               : "Success."},
          {"content", success_content()}};
    }
    for (const auto& error : error_statuses) {
      const std::string status = error.first;
      if ((status == "307" && !route_.needs_leader) || (status == "412" && !route_.guards.revision))
        continue;
      responses[status] = component_reference("responses/" + status);
    }
  }

  JsonSchema success_content() {
    if (route_.is_list) return media_content("application/json", schemas_.of_page(route_.response));
    if (method_ == nullptr || method_->result.empty()) return content_of(route_.response);
    JsonSchema result = schemas_.of_client(method_->result);
    if (!method_->is_stream) return media_content("application/json", std::move(result));
    // OpenAPI 3.1 has no keyword for the items of a stream.
    return media_content("application/x-ndjson",
                         {{"type", "string"}, {"x-item-schema", std::move(result)}});
  }

  JsonSchema content_of(std::string_view type) {
    if (type == "events") return media_content("text/event-stream", schemas_.of_type("string"));
    return media_content(type == "binary" ? "application/octet-stream" : "application/json",
                         schemas_.of_type(type));
  }

  const WebRoute& route_;
  const ApiMethod* const method_;
  const std::vector<RouteInput> inputs_;
  Schemas& schemas_;
  JsonSchema out_;
};

std::string make_openapi_document() {
  auto document = json_from<JsonSchema>(document_head);
  Schemas schemas;
  std::string_view subject;
  for (const WebRoute& route : web_routes()) {
    if (std::exchange(subject, route.subject) != route.subject)
      document["tags"].push_back({{"name", subject}});
    document["paths"]["/" + std::string(route.path)][lower_case(std::string(route.method))] =
        OperationWriter(route, schemas).write();
  }
  JsonSchema& components = document["components"];
  components["securitySchemes"]["session"]["name"] = session_cookie;
  for (const auto& [status, meaning] : error_statuses) {
    components["responses"][status] = {
        {"description", meaning},
        {"content", media_content("application/json", schemas.of_type("Failure"))}};
  }
  components["schemas"] = schemas.components();
  return printed(document);
}

}  // namespace
}  // namespace gateway

const std::string& openapi_document() {
  static const std::string document = gateway::make_openapi_document();
  return document;
}

}  // namespace cluster
