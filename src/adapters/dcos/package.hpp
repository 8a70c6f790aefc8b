// A package in the format of DC/OS's Universe: its options and its template. Pure.
#pragma once

#include <string>
#include <string_view>

#include "adapters/json/values.hpp"
#include "cluster/result.hpp"

namespace cluster::dcos {

using namespace json;

struct Package {
  // The fields of package.json, and `releaseVersion`, `config` and `resource`.
  Json definition = Json::object();
  std::string app_template{};  // Mustache, or the job file of a built-in package.
  std::string directory{};     // Empty: it is built in.

  std::string name() const;
  std::string version() const;
};

// Adds the defaults of the JSON schema to the options, and validates the result.
Result<Json> complete_options(const Json& schema, const Json& options);
// Renders as DC/OS does: strings are escaped for JSON, lists and objects appear as JSON, and a
// missing value is empty.
Result<std::string> render_template(std::string_view text, const Json& values);
// Returns the Marathon app of a Universe package, with the labels that name the package.
Result<Json> render_app(const Package&, const Json& complete_options);

}  // namespace cluster::dcos
