// The values and fields that the tables of several subjects have in common.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/lists/field_table.hpp"
#include "cluster/task.hpp"

namespace cluster::operators {

template <class T>
std::optional<T> null_unless(bool is_set, T value) {
  return is_set ? std::optional<T>(std::move(value)) : std::nullopt;
}

// Returns a getter whose value is null if the member is empty or zero.
template <class Record, class T>
auto or_null(T Record::*member) {
  return [member](const Record& row) { return null_unless(row.*member != T(), row.*member); };
}

// JSON has the time, and a list its age.
inline WithText<WallTime> with_age(WallTime at, WallTime now) {
  return {at, age_text(std::max(now, at) - at)};
}
template <class Record>
auto age_of(WallTime Record::*member) {
  return [member](const Record& row, WallTime now) { return with_age(row.*member, now); };
}

inline std::string joined(const std::vector<std::string>& names) {
  std::string text;
  for (const std::string& name : names) text += (text.empty() ? "" : ",") + name;
  return text;
}

// Returns the exit status as a shell reports it.
inline std::optional<WithText<std::int64_t>> shown_exit(const std::optional<TaskExit>& exit) {
  if (!exit) return std::nullopt;
  if (exit->signal == 0) return WithText<std::int64_t>{exit->code, ""};
  return WithText<std::int64_t>{128 + exit->signal, "signal " + std::to_string(exit->signal)};
}
inline std::optional<std::int64_t> shown_signal(const std::optional<TaskExit>& exit) {
  return exit ? null_unless<std::int64_t>(exit->signal != 0, exit->signal) : std::nullopt;
}

// The scheduling settings of a task, job or service.
template <class Row>
FieldTable<Row> standing_table() {
  return {
      {"role", &Row::role,
       HeadingIfAny("ROLE", [](const Row& row) { return !row.role.empty() && row.role != "*"; })},
      {"class", or_null(&Row::task_class),
       HeadingIfAny("CLASS", [](const Row& row) { return !row.task_class.empty(); })},
      {"priority", &Row::priority,
       HeadingIfAny("PRIORITY", [](const Row& row) { return row.priority != 0; })}};
}

}  // namespace cluster::operators
