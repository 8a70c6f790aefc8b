// The parts of a request's target, and of forms: "/a%20b?x=1&y=2".
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/http/http.hpp"

namespace cluster::http {

// Sets `path` and `parameters` from `target`, and removes scheme and host from the target.
void split_target(HttpRequest&);

// Returns the decoded parts of a target's path. A part has a slash if the target has "%2F".
std::vector<std::string> parts_of_path(std::string_view target);

// Decodes "a=1&b=x%20y", the format of queries and of forms (application/x-www-form-urlencoded).
std::map<std::string, std::string> parse_form(std::string_view text);

}  // namespace cluster::http
