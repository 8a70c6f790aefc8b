// Reads JSON objects that were written for another system. It reports fields that nobody has read,
// so that none is lost silently.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "adapters/json/field_table.hpp"
#include "adapters/json/values.hpp"
#include "cluster/types.hpp"

namespace cluster::json {

enum class FindingKind : std::uint8_t {
  other,
  unknown_field,      // The other system does not have this field either.
  unsupported_field,  // `ObjectReader::finish` found that nothing reads this field.
  overridden,         // Another field takes precedence, so an API accepts the object.
};

inline constexpr const char* not_supported = "is not supported";

// Something that was not taken over as it was written.
struct Finding {
  std::string place;  // A JSON pointer: "/container/volumes/0/external".
  std::string what;
  // False: the rest works without it.
  bool is_refusal = true;
  bool is_fatal = false;  // The loss would break or expose the application.
  FindingKind kind = FindingKind::other;

  friend bool operator==(const Finding&, const Finding&) = default;
};
using Findings = std::vector<Finding>;

inline Finding fatal_finding(std::string place, std::string what) {
  return {.place = std::move(place), .what = std::move(what), .is_fatal = true};
}

// How an API writes findings in its errors: "HostConfig.Binds is a list; Tty is true or false".
struct Wording {
  std::string_view root;  // The name of the outermost value: "the body".
  char step = '.';        // It separates the steps of a place.
  std::string_view separator = "; ";
  std::size_t size_max = std::string::npos;  // A longer text gets no further findings.
};
std::string finding_text(const Finding&, const Wording&);
std::string refusals_text(const Findings&, const Wording&);  // Empty if there is no refusal.

// Appends a key to a JSON pointer.
std::string pointer(const std::string& place, std::string_view key);
std::string pointer(const std::string& place, std::size_t index);

class ObjectReader {
 public:
  // `object` and `findings` must outlive the reader. A value that is no object is a finding, and
  // has no fields.
  ObjectReader(const Json& object, std::string place, Findings& findings);
  // Reads the object in a field of another one. It is empty if there is none.
  ObjectReader(ObjectReader& parent, std::string_view name);

  bool is_missing() const { return object_.is_null(); }
  bool has(std::string_view name) const;  // True if the field is there and not null.

  // The following functions mark the field as read. Null is like a missing field. A value of
  // another type is a finding.
  const Json* take(std::string_view name);  // Null if it is missing.
  std::string text(std::string_view name, std::string otherwise = {});
  double number(std::string_view name, double otherwise);
  std::uint32_t whole(std::string_view name, std::uint32_t otherwise, std::uint32_t most);
  bool truth(std::string_view name, bool otherwise);
  Duration seconds(std::string_view name, double otherwise);
  std::vector<std::string> texts(std::string_view name);
  std::map<std::string, std::string> map(std::string_view name);
  // Calls `f(item, place)` for each item of a list.
  template <class F>
  void each(std::string_view name, F f) {
    const Json* list = take(name);
    if (list == nullptr) return;
    if (!list->is_array()) return fatal(name, "is a list");
    for (std::size_t i = 0; i < list->size(); ++i) f((*list)[i], pointer(place_of(name), i));
  }
  void skip(std::initializer_list<std::string_view> names);  // They mean nothing here.

  void refuse(std::string_view name, std::string what);
  void fatal(std::string_view name, std::string what);
  void note(std::string_view name, std::string what);
  std::string place_of(std::string_view name) const { return pointer(place_, name); }
  const std::string& place() const { return place_; }

  Findings& findings() { return findings_; }

  // Reports each field that has a value and was not read.
  void finish(FindingKind = FindingKind::unsupported_field);

 protected:
  // The same, with what the table says about the field.
  void report_unread(const FieldTable&);

 private:
  bool is_taken(const Json& value) const;
  void refuse_unread(std::string_view name, FindingKind);

  const Json& object_;
  const std::string place_;
  Findings& findings_;
  std::vector<const Json*> taken_;  // The values that were read.
};

}  // namespace cluster::json
