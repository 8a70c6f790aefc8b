// Describes once how users see a record. Its JSON, the columns of its list and its OpenAPI schema
// follow from one table. A member that the table does not name is never shown.
// Tables are never destroyed, because other threads may use them while the program ends.
//
//   static const auto& table = *new FieldTable<Row>("JobRow", "A job.", {
//       {"id", &Row::id, "JOB"},                                  // With a column heading.
//       {"tasks", [](const Row& job) { return job.counts.total; }},
//       {"steps", &Row::steps, step_table(), omit_empty}});      // Nested objects.
#pragma once

#include <algorithm>
#include <functional>
#include <initializer_list>
#include <nlohmann/json_fwd.hpp>
#include <utility>
#include <vector>

#include "api/lists/field_values.hpp"

namespace cluster::operators {

using Json = nlohmann::ordered_json;

// Says whether responses of the HTTP API have a field, which is what their schema states.
enum class InHttp : std::uint8_t { always, sometimes, never };

// A field whose record type is erased.
struct TableField {
  using Test = std::function<bool(const void* record)>;

  std::string_view key;
  std::string type;  // In the notation of openapi/schemas.hpp.
  InHttp in_http = InHttp::always;
  std::string_view heading{};
  const ObjectTable* nested = nullptr;
  std::function<void(const void* record, const FieldOutput&)> write{};
  Test is_present{};     // Empty: always.
  Test needs_heading{};  // Empty: always.
};

class ObjectTable {
 public:
  // Only objects of the HTTP API need a name. Without a description, the name is that of a record
  // of `Client` with the same fields.
  ObjectTable(std::string_view name, std::string_view description,
              std::vector<TableField> all = {});

  std::string_view name() const { return name_; }
  std::string_view description() const { return description_; }
  const std::vector<TableField>& fields() const { return fields_; }

  // Returns the fields for a record that contains the one of this table.
  std::vector<TableField> fields_within(const std::function<const void*(const void*)>& part,
                                        std::initializer_list<std::string_view> except) const;

 protected:
  void add(const std::vector<TableField>&);  // Replaces earlier fields with the same key in place.
  std::string text_of_record(const void*, bool keeps_fraction) const;
  Listing list_of_records(const std::vector<const void*>&, WallTime now) const;

 private:
  std::string_view name_;
  std::string_view description_;
  std::vector<TableField> fields_;
};

template <class Record>
class FieldTable;

// The options of a field, besides a column heading and a nested table.
struct OmitEmpty {};
inline constexpr OmitEmpty omit_empty;  // Leaves out an empty optional, string or container.
template <class Predicate>
struct OnlyIf {
  OnlyIf(Predicate test, InHttp http = InHttp::sometimes) : holds(test), in_http(http) {}
  Predicate holds;
  InHttp in_http;
};
template <class Predicate>
struct HeadingIfAny {  // Lists show the column only if the predicate holds for some row.
  HeadingIfAny(std::string_view text, Predicate test) : heading(text), holds(test) {}
  std::string_view heading;
  Predicate holds;
};
struct SchemaType {  // For what the C++ type does not say, such as "=batch,service".
  std::string_view type;
};

// One line of a table.
template <class Record>
class TableEntry {
 public:
  // `get` is a member, or a function of the record and optionally of the current time.
  template <class Get, class... Options>
  TableEntry(const char* key, Get get, Options... options) {
    define<void>(key, get, nullptr, options...);
  }
  template <class Get, class Item, class... Options>
  TableEntry(const char* key, Get get, const FieldTable<Item>& nested, Options... options) {
    define<Item>(key, get, &nested, options...);
  }
  // Includes the fields of another table. `part` is a member, or returns a pointer that is null
  // where they must be left out.
  template <class Part, class Get = std::identity>
  TableEntry(const FieldTable<Part>& other, Get part = {},
             std::initializer_list<std::string_view> except = {})
      : fields(other.fields_within(
            [part](const void* record) -> const Part* {
              if constexpr (std::is_pointer_v<decltype(read(part, record))>) {
                return read(part, record);
              } else {
                return &read(part, record);
              }
            },
            except)) {}

  std::vector<TableField> fields;

 private:
  static const Record& typed(const void* record) { return *static_cast<const Record*>(record); }

  template <class Get>
  static decltype(auto) read(const Get& get, const void* record, WallTime now = {}) {
    if constexpr (std::is_member_pointer_v<Get>) {
      return typed(record).*get;
    } else if constexpr (requires { get(typed(record), now); }) {
      return get(typed(record), now);
    } else {
      return get(typed(record));
    }
  }

  template <class Item, class Get, class... Options>
  void define(const char* key, Get get, const ObjectTable* nested, Options... options) {
    using Value = std::remove_cvref_t<decltype(read(get, nullptr))>;
    TableField& field = fields.emplace_back();
    field.key = key;
    field.type = field_values::type_of<Value, Item>(nested == nullptr ? "" : nested->name());
    field.nested = nested;
    if constexpr (std::is_empty_v<Get> && std::is_void_v<Item>) {
      // A function pointer saves one instantiation of `std::function` for each field.
      field.write = &write_plain<Get>;
    } else {
      field.write = [get, nested](const void* record, const FieldOutput& out) {
        field_values::put<Item>(out, read(get, record, out.now), nested);
      };
    }
    (set_option<Value>(field, get, options), ...);
  }

  template <class Get>
  static void write_plain(const void* record, const FieldOutput& out) {
    field_values::put<void>(out, read(Get(), record, out.now), nullptr);
  }

  template <class Value, class Get, class Option>
  static void set_option(TableField& field, const Get& get, Option option) {
    if constexpr (std::same_as<Option, OmitEmpty>) {
      field.in_http = InHttp::sometimes;
      if constexpr (field_values::is_a<Value, std::optional>) {
        field.type.erase(field.type.rfind("|null"));
        field.is_present = [get](const void* record) { return read(get, record).has_value(); };
      } else {
        field.is_present = [get](const void* record) { return !read(get, record).empty(); };
      }
    } else if constexpr (field_values::is_a<Option, OnlyIf>) {
      field.in_http = option.in_http;
      field.is_present = [option](const void* record) { return read(option.holds, record); };
    } else if constexpr (field_values::is_a<Option, HeadingIfAny>) {
      field.heading = option.heading;
      field.needs_heading = [option](const void* record) { return read(option.holds, record); };
    } else if constexpr (std::same_as<Option, SchemaType>) {
      field.type = option.type;
    } else {
      field.heading = option;
    }
  }
};

template <class Record>
class FieldTable : public ObjectTable {
 public:
  using Entries = std::initializer_list<TableEntry<Record>>;

  FieldTable(Entries entries) : FieldTable("", "", entries) {}
  FieldTable(std::string_view name, std::string_view description, Entries entries)
      : ObjectTable(name, description) {
    for (const auto& entry : entries) add(entry.fields);
  }

  // Both return one line. The second writes 4 instead of 4.0.
  std::string json(const Record& record) const { return text_of_record(&record, true); }
  std::string short_json(const Record& record) const { return text_of_record(&record, false); }

  // `records` is a range of records, or of references to them.
  template <class Records>
  Listing list(const Records& records, WallTime now = {}) const {
    std::vector<const void*> rows;
    rows.reserve(records.size());
    for (const Record& record : records) rows.push_back(&record);
    return list_of_records(rows, now);
  }
};

}  // namespace cluster::operators
