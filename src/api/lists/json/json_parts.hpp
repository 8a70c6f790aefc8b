// Several objects have these parts in common in JSON.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>

#include "api/lists/json/object_json.hpp"
#include "api/lists/lists.hpp"

namespace cluster::operators {

// Returns the only row with the columns of its list.
template <class Rows>
Json row_json(const Rows& rows) {
  constexpr WallTime now;  // Only tables show ages.
  return json_of(list_of(rows, now), 0);
}

template <class Values, class Convert>
Json list_json(const Values& values, Convert convert) {
  Json list = Json::array();
  for (const auto& value : values) list.push_back(convert(value));
  return list;
}

std::string command_text(const Command&);  // One text for people.
void add_command(Json&, const Command&);
Json settings_json(const TaskSettings&);
// Sets `exit`, and `signal` if one has ended the task.
void add_exit(Json&, const std::optional<TaskExit>&);
Json step_json(const TaskDetails::Step&);
// The row of the list, and what its agent said about the task.
Json task_json(const wire::TaskRow&);

}  // namespace cluster::operators
