// Writes rows of lists as JSON, as `cluster ... --json` prints them.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "api/lists/listing.hpp"
#include "base/text/json_writer.hpp"

namespace cluster::gateway {

void write_value(JsonWriter&, const operators::Cell&);

// Writes the fields of one row into the open object. If `fields` is not empty, only those.
void write_fields(JsonWriter&, const operators::Listing&, std::size_t row,
                  const std::vector<std::string>& fields = {});

}  // namespace cluster::gateway
