// Reads an object whose fields a table describes (field_table.hpp).
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "adapters/json/field_table.hpp"
#include "adapters/json/object_reader.hpp"

namespace cluster::json {

// Its call in a constant expression is the compiler's message about a wrong name.
inline void the_table_does_not_call_this_field_converted() {}

// The name of a field that the table calls converted; any other does not compile.
template <const FieldTable& table>
class FieldName {
 public:
  // NOLINTNEXTLINE(google-explicit-constructor): names are written as texts.
  consteval FieldName(const char* name) : name_(name) {
    const auto group = find_field(table, name_);
    if (!group || group->support != Support::converted) {
      the_table_does_not_call_this_field_converted();
    }
  }
  constexpr std::string_view view() const { return name_; }

 private:
  std::string_view name_;
};

// The functions are those of `ObjectReader`. When the reader ends, it reports each field that has a
// value and was not read.
template <const FieldTable& table>
class FieldReader : public ObjectReader {
 public:
  using Name = FieldName<table>;

  FieldReader(const Json& object, std::string place, Findings& findings)
      : ObjectReader(object, std::move(place), findings) {}
  // Reads the object in a field of another one. It is empty if there is none.
  template <const FieldTable& outer>
  FieldReader(FieldReader<outer>& parent, typename FieldReader<outer>::Name name)
      : ObjectReader(parent, name.view()) {}
  FieldReader(const FieldReader&) = delete;
  FieldReader& operator=(const FieldReader&) = delete;
  ~FieldReader() { report_unread(table); }

  const Json* take(Name name) { return ObjectReader::take(name.view()); }
  std::string text(Name name, std::string otherwise = {}) {
    return ObjectReader::text(name.view(), std::move(otherwise));
  }
  double number(Name name, double otherwise) {
    return ObjectReader::number(name.view(), otherwise);
  }
  std::uint32_t whole(Name name, std::uint32_t otherwise, std::uint32_t most) {
    return ObjectReader::whole(name.view(), otherwise, most);
  }
  bool truth(Name name, bool otherwise) { return ObjectReader::truth(name.view(), otherwise); }
  Duration seconds(Name name, double otherwise) {
    return ObjectReader::seconds(name.view(), otherwise);
  }
  std::vector<std::string> texts(Name name) { return ObjectReader::texts(name.view()); }
  std::map<std::string, std::string> map(Name name) { return ObjectReader::map(name.view()); }
  template <class F>
  void each(Name name, F f) {
    ObjectReader::each(name.view(), std::move(f));
  }
  bool has(Name name) const { return ObjectReader::has(name.view()); }
};

}  // namespace cluster::json
