// Checks the query parameters of requests that change something. A parameter that is ignored or
// misread there can turn a dry run into a real change. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/http/http.hpp"

namespace cluster::http {

// Accepts "true", "1", "false" and "0" in any case. A parameter without a value is true.
std::optional<bool> parse_flag(std::string_view value);
// Returns `missing` if the request has no such parameter, or if it is not a boolean.
bool flag_of(const HttpRequest&, const std::string& name, bool missing = false);

struct KnownParameters {
  std::vector<std::string_view> flags{};
  std::vector<std::string_view> strings{};  // A name that ends in a dot is a prefix.
  // These narrow a request elsewhere, such as in its body, so they must not be ignored.
  std::vector<std::string_view> misplaced{};
  // Says whether a name is an option of other requests. Whoever sends it expects an effect.
  bool (*is_option)(std::string_view name) = nullptr;
};

// Returns an error message for the first parameter that has two different values or should be a
// boolean; otherwise "". An unknown one is ignored, unless it is misplaced, is an option, or
// suggests a dry run or a precondition.
std::string problem_of_parameters(const HttpRequest&, const KnownParameters&);
// Returns a text that names the ignored parameters, or "" if there are none.
std::string warning_of_parameters(const HttpRequest&, const KnownParameters&);

}  // namespace cluster::http
