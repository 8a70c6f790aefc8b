// Describes what `error_to_json` writes.
#pragma once

#include "api/lists/field_table.hpp"

namespace cluster::operators {

const FieldTable<Error>& failure_table();

}  // namespace cluster::operators
