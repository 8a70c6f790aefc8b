// The rule for the names of secrets. Tools, masters and agents all apply it. It also decides the
// effect of log entries, so it may change only together with the state's format
// (src/api/model/format.hpp).
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/task/spec_rules.hpp"
#include "cluster/project_names.hpp"

namespace cluster::rules {

// A name has one or more parts with '/' between them, each of which could be an id: "db-password",
// "web/db-password". `what` begins the sentence, for example "the secret's name".
inline std::string problem_of_secret_name(std::string_view what, std::string_view name) {
  bool is_right = name.size() <= name_length_max;
  for (std::string_view rest = unqualified_name(name); is_right;) {
    const std::size_t slash = rest.find('/');
    is_right = is_id(rest.substr(0, slash));
    if (slash == rest.npos) break;
    rest.remove_prefix(slash + 1);
  }
  if (is_right) return {};
  return std::string(what) +
         " must be 1 to 255 of A-Z a-z 0-9 . _ - with '/' between its parts, as in "
         "web/db-password";
}

}  // namespace cluster::rules
