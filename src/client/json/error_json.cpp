// The JSON of an error, for the HTTP API and the command line.
#include "client/json/error_json.hpp"

#include "api/lists/tables.hpp"
#include "base/field_json.hpp"
#include "base/reasons/sentences.hpp"
#include "cluster/client/json.hpp"

namespace cluster::operators {

const FieldTable<Error>& failure_table() {
  using Row = Error;
  static const auto& table = *new FieldTable<Row>(
      "Failure",
      "An error. `code` is a word such as not_found, and `right` names a missing permission.",
      {{"error",
        [](const Row& row) {
          return std::string(row.context.empty() ? to_string(row.code) : row.context);
        }},
       // The codes have the same names as in the bindings.
       {"code",
        [](const Row& row) {
          return json_from<fields::Json>(record_to_json(row)).value("code", "");
        }},
       {"may_have_applied",
        [](const Row& row) { return null_unless(row.outcome == Outcome::maybe, true); },
        omit_empty},
       {"right", [](const Row& row) { return reasons::of_error(row).value("right"); }, omit_empty},
       {"reason", reasons::of_error, typed_reason_table(), omit_empty}});
  return table;
}

}  // namespace cluster::operators

std::string cluster::error_to_json(const Error& error) {
  return operators::failure_table().json(error);
}
