#include "api/model/colocation.hpp"
#include "base/field_json.hpp"

namespace cluster {

std::string to_json(const ColocationRecord& record) { return fields::text_with_newer(record); }

Result<ColocationRecord> parse_colocation_record(std::string_view json) {
  return fields::read_with_newer<ColocationRecord>(json, "the co-location groups of a project");
}

}  // namespace cluster
