#include "node/gateway/web/lists/row_json.hpp"

#include <algorithm>

#include "api/lists/field_values.hpp"

namespace cluster::gateway {

void write_value(JsonWriter& out, const operators::Cell& cell) {
  if (const auto* text = std::get_if<std::string>(&cell.value)) return out.value(*text);
  if (const auto* number = std::get_if<std::int64_t>(&cell.value)) return out.value(*number);
  if (const auto* real = std::get_if<double>(&cell.value)) return out.value(*real);
  if (const auto* truth = std::get_if<bool>(&cell.value)) return out.value(*truth);
  if (const auto* structure = std::get_if<operators::Cell::Structure>(&cell.value)) {
    return out.raw(structure->json);
  }
  const auto* labels = std::get_if<operators::Cell::Labels>(&cell.value);
  if (labels == nullptr) return out.raw("null");
  out.open_object();
  for (const auto& [name, value] : *labels) {
    operators::write_key(out, name);
    out.value(value);
  }
  out.close_object();
}

void write_fields(JsonWriter& out, const operators::Listing& list, std::size_t row,
                  const std::vector<std::string>& fields) {
  const auto& columns = list.columns();
  for (std::size_t i = 0; i < columns.size(); ++i) {
    const bool is_wanted =
        fields.empty() || std::ranges::find(fields, columns[i].key) != fields.end();
    if (!is_wanted) continue;
    out.key(columns[i].key);
    write_value(out, list.rows()[row][i]);
  }
}

}  // namespace cluster::gateway
