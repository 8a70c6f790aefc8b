// Converts the records of records.hpp to and from JSON.
#include "api/pki/records.hpp"
#include "base/field_json.hpp"

namespace cluster::pki {

std::string encode_record(const Shape& shape, const void* record) {
  return printed(fields::json_of(shape, record));
}

Result<void> decode_record(std::string_view json, const Shape& shape, void* record) {
  const auto object = fields::parse_object(json, "the data");
  if (!object) return Error{Errc::corrupt, object.error().context};
  fields::Reader reader("field", fields::Unknown::ignore);
  reader.read(*object, shape, record);
  if (reader.problem.empty()) return {};
  return Error{Errc::corrupt, reader.place + ": " + reader.problem};
}

}  // namespace cluster::pki
