#include "api/lists/field_table.hpp"

#include "base/check.hpp"

namespace cluster::operators {

ObjectTable::ObjectTable(std::string_view name, std::string_view description,
                         std::vector<TableField> all)
    : name_(name), description_(description), fields_(std::move(all)) {}

std::vector<TableField> ObjectTable::fields_within(
    const std::function<const void*(const void*)>& part,
    std::initializer_list<std::string_view> except) const {
  std::vector<TableField> included;
  for (TableField field : fields_) {
    if (std::ranges::count(except, field.key) > 0) continue;
    field.write = [part, write = field.write](const void* record, const FieldOutput& out) {
      write(part(record), out);
    };
    field.is_present = [part, holds = field.is_present](const void* record) {
      const void* inner = part(record);
      return inner != nullptr && (!holds || holds(inner));
    };
    if (field.needs_heading) {
      field.needs_heading = [part, holds = field.needs_heading](const void* record) {
        const void* inner = part(record);
        return inner != nullptr && holds(inner);
      };
    }
    included.push_back(std::move(field));
  }
  CLUSTER_CHECK(included.size() + except.size() == fields_.size(), "excluded fields exist", name_);
  return included;
}

void ObjectTable::add(const std::vector<TableField>& more) {
  for (const TableField& field : more) {
    const auto earlier = std::ranges::find(fields_, field.key, &TableField::key);
    (earlier == fields_.end() ? fields_.emplace_back() : *earlier) = field;
  }
}

std::string ObjectTable::text_of_record(const void* record, bool keeps_fraction) const {
  std::string text;
  JsonWriter json(text);
  FieldOutput{.json = &json, .keeps_fraction = keeps_fraction}.put_object(*this, record);
  return text;
}

Listing ObjectTable::list_of_records(const std::vector<const void*>& records, WallTime now) const {
  std::vector<Column> columns;
  columns.reserve(fields_.size());
  for (const TableField& field : fields_) {
    const bool has_heading =
        !field.needs_heading || std::ranges::any_of(records, std::cref(field.needs_heading));
    columns.push_back({std::string(field.key), std::string(has_heading ? field.heading : "")});
  }
  Listing list(std::move(columns));
  for (const void* record : records) {
    std::vector<Cell> cells(fields_.size());
    for (std::size_t i = 0; i < cells.size(); ++i) {
      const TableField& field = fields_[i];
      const FieldOutput out{.cell = &cells[i], .now = now};
      // All rows of a list have the same keys.
      !field.is_present || field.is_present(record) ? field.write(record, out) : out.put_null();
    }
    list.add(std::move(cells));
  }
  return list;
}

}  // namespace cluster::operators
