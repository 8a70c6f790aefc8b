#include "api/lists/field_values.hpp"

#include "api/lists/field_table.hpp"
#include "base/field_json.hpp"

namespace cluster::operators {

void FieldOutput::put_null() const {
  if (json != nullptr) return json->raw("null");
  *cell = Cell::none();
}

void FieldOutput::put_bool(bool value) const {
  if (json != nullptr) return json->value(value);
  cell->value = value;
}

void FieldOutput::put_signed(std::int64_t value) const {
  if (json != nullptr) return json->value(value);
  cell->value = value;
}

void FieldOutput::put_unsigned(std::uint64_t value) const {
  if (json != nullptr) return json->value(value);
  cell->value = static_cast<std::int64_t>(value);
}

void FieldOutput::put_real(double value) const {
  if (json == nullptr) {
    cell->value = value;
  } else if (keeps_fraction) {
    json->raw(printed(Json(value)));
  } else {
    json->value(value);
  }
}

void FieldOutput::put_string(std::string_view value) const {
  if (json != nullptr) return json->value(value);
  cell->value.emplace<std::string>(value);
}

void FieldOutput::put_raw(std::string_view text) const {
  if (json != nullptr) return json->raw(text);
  cell->value = Cell::Structure{std::string(text)};
}

void FieldOutput::put_object(const ObjectTable& table, const void* record) const {
  if (json == nullptr) {
    JsonWriter nested(cell->value.emplace<Cell::Structure>().json);
    return FieldOutput{.json = &nested, .keeps_fraction = true}.put_object(table, record);
  }
  json->open_object();
  for (const TableField& field : table.fields()) {
    if (field.is_present && !field.is_present(record)) continue;
    json->key(field.key);
    field.write(record, *this);
  }
  json->close_object();
}

void write_key(JsonWriter& out, std::string_view name) {
  std::string quoted;
  append_json_string(name, quoted);
  out.key(std::string_view(quoted).substr(1, quoted.size() - 2));
}

}  // namespace cluster::operators
