// Docker Compose's interpolation of variables, and its env files.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "adapters/import/formats.hpp"

namespace cluster::importing::compose {

using VariableLookup = std::function<const std::string*(const std::string& name)>;  // Null: unset.

VariableLookup lookup_in(const Texts&);  // The result refers to its argument.

// Replaces ${NAME:-default} and its other forms. Variables that became empty because they are not
// set are added to `unset`.
Result<std::string> interpolate(std::string_view, const VariableLookup&,
                                std::set<std::string>& unset);

// Adds the variables of a file such as ".env" to `values`. References prefer `outer` to `values`.
// Errors begin with "LINE:COLUMN: ".
Result<void> read_env_file(std::string bytes, const VariableLookup& outer, Texts& values,
                           std::set<std::string>& unset);
// Reads the format "raw", which has neither quotes nor references.
void read_raw_env_file(std::string_view, const VariableLookup& outer, Texts& values);

}  // namespace cluster::importing::compose
