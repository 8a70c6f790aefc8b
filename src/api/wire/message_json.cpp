#include "api/wire/message_json.hpp"

#include "base/field_json.hpp"
#include "base/text/json_text.hpp"

namespace cluster::wire {

std::string print_message(const Shape& shape, const void* message) {
  return printed(fields::json_of(shape, message));
}

Result<void> read_message(std::string_view json, const Shape& shape, void* message) {
  auto object = fields::parse_object(json, "the message's fields");
  if (!object) return std::move(object).error();
  fields::Reader reader("field", fields::Unknown::ignore);
  reader.read(*object, shape, message);
  if (reader.problem.empty()) return {};
  return Error{Errc::protocol, reader.place + ": " + reader.problem};
}

}  // namespace cluster::wire
