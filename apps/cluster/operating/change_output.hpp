// Prints the results of changes for `--json`. Each function returns the exit code.
#pragma once

#include <string>

#include "cluster/listing.hpp"
#include "json.hpp"

namespace cluster::app {

// Prints the only row as an object, with the keys that it has in its list.
inline int print_changed_row(const Listing& list) {
  print_json(parse_json(list.json_row(0)));
  return 0;
}

inline int print_removed_name(const std::string& name) {
  print_json({{"removed", name}});
  return 0;
}

}  // namespace cluster::app
