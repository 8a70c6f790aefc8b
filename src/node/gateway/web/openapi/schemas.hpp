// Collects the JSON Schemas of the OpenAPI document. Pure.
//
// The records of `Client` describe themselves. The other objects have field tables. Routes and
// tables name types in this notation:
//
//   string integer number boolean object binary base64    basic types
//   Name  [T]  {T}  A|B  =a,b       an object or record; a list; a map; either; an enum
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include "api/lists/field_table.hpp"
#include "base/shape.hpp"

namespace cluster::gateway {

using JsonSchema = nlohmann::ordered_json;

const operators::ObjectTable* find_object_table(std::string_view name);

// Each function adds the components that its result refers to.
class Schemas {
 public:
  JsonSchema of_type(std::string_view type);
  JsonSchema of_client(const std::string& schema);  // For a schema of `api_description`.
  // For a flat struct that `fields::Reader` reads.
  JsonSchema of_body(const Shape&, std::string_view required);
  // The parameter `fields` makes all fields of the rows optional.
  JsonSchema of_page(std::string_view row);

  const JsonSchema& components() const { return components_; }

 private:
  JsonSchema reference_to(const std::string& name);
  JsonSchema object_of(const operators::ObjectTable&);
  void add_references(const JsonSchema&);

  JsonSchema components_ = JsonSchema::object();
};

}  // namespace cluster::gateway
