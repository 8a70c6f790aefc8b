// A package in the format of DC/OS's Universe: its options and its template. Pure.
#pragma once

#include <string>
#include <string_view>

#include "adapters/marathon/object_reader.hpp"
#include "cluster/result.hpp"

namespace cluster::dcos {

using marathon::Json;

struct Package {
  // The fields of package.json, and `releaseVersion`, `config` and `resource`.
  Json definition = Json::object();
  std::string app_template{};  // Mustache, or the job file of a built-in package.
  std::string directory{};     // Empty: it is built in.

  std::string name() const;
  std::string version() const;
};

// These return null or "" if the member is missing, or if `object` is none.
const Json& member_of(const Json& object, std::string_view name);
std::string text_of(const Json& object, const std::string& name);

// Adds the defaults of the JSON schema to the options, and validates the result.
Result<Json> complete_options(const Json& schema, const Json& options);
// Renders as DC/OS does: strings are escaped for JSON, lists and objects appear as JSON, and a
// missing value is empty.
Result<std::string> render_template(std::string_view text, const Json& values);
// Returns the Marathon app of a Universe package, with the labels that name the package.
Result<Json> render_app(const Package&, const Json& complete_options);

}  // namespace cluster::dcos
