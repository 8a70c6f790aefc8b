// Converts the cluster's state, and the difference between two states, to JSON and text.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "api/lists/json/object_json.hpp"
#include "master/replica/shared_snapshot.hpp"

namespace cluster::app {

using operators::Json;
using operators::json_of;

// Returns all tables and the state's own fields. `keys` is included if there ever was a key.
Json json_of(const registry::SharedState&);

// A row that exists in only one of two states, or differs between them.
struct RowDifference {
  std::string table;  // One of master/state/tables.hpp, "keys" or "leases".
  std::string row;    // The row's key.
  Json before;        // None: the row is new.
  Json after;         // None: the row was removed.
};
// Sorted by table and key.
std::vector<RowDifference> difference(const registry::SharedState& before,
                                      const registry::SharedState& after);

Json json_of(const RowDifference&);
// "~ agents a1: state registered -> lost"
std::string text_of(const RowDifference&);

}  // namespace cluster::app
