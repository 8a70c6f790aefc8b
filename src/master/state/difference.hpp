// Finds the first difference between two states that should be equal.
#pragma once

#include <string>
#include <type_traits>

#include "master/state/cluster_state.hpp"
#include "master/state/state_part.hpp"

namespace cluster::registry {

// Returns the name of the first row that differs, and its content in each state on a line of its
// own; "" if the states are equal. Compares the state's own fields, then the tables in the order of
// `for_each_table`. Rows are compared in key order.
std::string first_difference(const ClusterState& here, const ClusterState& there);

// Formats the key of a row for people: "framework-1/task-1".
template <class Row>
std::string key_text(const Row& row) {
  const auto& key = KeyOfRecord{}(row);
  using Key = std::remove_cvref_t<decltype(key)>;
  if constexpr (std::is_same_v<Key, TaskKey>) {
    return key.framework.value() + "/" + key.task.value();
  } else if constexpr (std::is_integral_v<Key>) {
    return std::to_string(key);
  } else if constexpr (std::is_same_v<Key, std::string>) {
    return key;
  } else {
    return key.value();
  }
}

// Formats the only row, or none, as text with all fields and their names.
std::string row_text(const RowsPart&);

}  // namespace cluster::registry
