#include "adapters/json/object_reader.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/text/parse.hpp"

namespace cluster::json {
namespace {

constexpr double seconds_max = 365.0 * 24 * 3600;

// Numbers and truths are accepted as texts, as people write them in YAML and JSON.
bool is_plain(const Json& value) {
  return value.is_string() || value.is_number() || value.is_boolean();
}

const Json& value_or_null(const Json* value) {
  static const Json null;
  return value == nullptr ? null : *value;
}

bool is_empty(const Json& value) {
  return value.is_null() || (value.is_structured() && value.empty()) || value == "";
}

}  // namespace

std::string finding_text(const Finding& finding, const Wording& wording) {
  std::string place = finding.place.empty() ? std::string(wording.root) : finding.place.substr(1);
  std::ranges::replace(place, '/', wording.step);
  return place + " " + finding.what;
}

std::string refusals_text(const Findings& findings, const Wording& wording) {
  std::string text;
  for (const Finding& finding : findings) {
    if (!finding.is_refusal || text.size() > wording.size_max) continue;
    text.append(text.empty() ? "" : wording.separator).append(finding_text(finding, wording));
  }
  return text;
}

std::string pointer(const std::string& place, std::string_view key) {
  std::string path = place + "/";
  for (char c : key) {
    if (c == '~') {
      path += "~0";
    } else if (c == '/') {
      path += "~1";
    } else {
      path += c;
    }
  }
  return path;
}

std::string pointer(const std::string& place, std::size_t index) {
  return place + "/" + std::to_string(index);
}

ObjectReader::ObjectReader(const Json& object, std::string place, Findings& findings)
    : object_(object), place_(std::move(place)), findings_(findings) {
  if (!object.is_object() && !object.is_null())
    findings_.push_back(fatal_finding(place_, "is an object"));
}

ObjectReader::ObjectReader(ObjectReader& parent, std::string_view name)
    : ObjectReader(value_or_null(parent.take(name)), parent.place_of(name), parent.findings_) {}

bool ObjectReader::has(std::string_view name) const {
  if (!object_.is_object()) return false;
  const auto found = object_.find(name);
  return found != object_.end() && !found->is_null();
}

const Json* ObjectReader::take(std::string_view name) {
  if (!object_.is_object()) return nullptr;
  const auto found = object_.find(name);
  if (found == object_.end()) return nullptr;
  if (!is_taken(*found)) taken_.push_back(&*found);
  return found->is_null() ? nullptr : &*found;
}

bool ObjectReader::is_taken(const Json& value) const {
  return std::ranges::find(taken_, &value) != taken_.end();
}

std::string ObjectReader::text(std::string_view name, std::string otherwise) {
  const Json* value = take(name);
  if (value == nullptr) return otherwise;
  if (is_plain(*value)) return plain_text(*value);
  fatal(name, "is a text");
  return otherwise;
}

double ObjectReader::number(std::string_view name, double otherwise) {
  const Json* value = take(name);
  if (value == nullptr) return otherwise;
  if (value->is_number() && std::isfinite(value->get<double>())) return value->get<double>();
  if (value->is_string()) {  // People quote numbers.
    const auto number = to_number<double>(value->get_ref<const std::string&>());
    if (number && std::isfinite(*number)) return *number;
  }
  fatal(name, "is a number");
  return otherwise;
}

std::uint32_t ObjectReader::whole(std::string_view name, std::uint32_t otherwise,
                                  std::uint32_t most) {
  const double value = number(name, otherwise);
  if (value >= 0 && value <= most && value == std::floor(value)) {
    return static_cast<std::uint32_t>(value);
  }
  fatal(name, "is a whole number from 0 to " + std::to_string(most));
  return otherwise;
}

bool ObjectReader::truth(std::string_view name, bool otherwise) {
  const Json* value = take(name);
  if (value == nullptr) return otherwise;
  if (value->is_boolean()) return value->get<bool>();
  for (const char* yes : {"true", "yes", "on"}) {  // People quote these words, too.
    if (*value == yes) return true;
  }
  for (const char* no : {"false", "no", "off", ""}) {
    if (*value == no) return false;
  }
  fatal(name, "is true or false");
  return otherwise;
}

Duration ObjectReader::seconds(std::string_view name, double otherwise) {
  const double value = number(name, otherwise);
  if (value < 0) fatal(name, "is a number of seconds");
  return Duration(std::llround(std::clamp(value, 0.0, seconds_max) * 1e6));
}

std::vector<std::string> ObjectReader::texts(std::string_view name) {
  std::vector<std::string> all;
  each(name, [&](const Json& item, const std::string& place) {
    if (is_plain(item)) return all.push_back(plain_text(item));
    findings_.push_back(fatal_finding(place, "is a text"));
  });
  return all;
}

std::map<std::string, std::string> ObjectReader::map(std::string_view name) {
  std::map<std::string, std::string> all;
  const Json* object = take(name);
  if (object == nullptr) return all;
  if (!object->is_object()) {
    fatal(name, "is an object");
    return all;
  }
  for (const auto& [key, value] : object->items()) {
    if (is_plain(value)) {
      all[key] = plain_text(value);
    } else if (!value.is_null()) {
      findings_.push_back(fatal_finding(pointer(place_of(name), key), "is a text"));
    }
  }
  return all;
}

void ObjectReader::skip(std::initializer_list<std::string_view> names) {
  for (std::string_view name : names) take(name);
}

void ObjectReader::refuse(std::string_view name, std::string what) {
  findings_.push_back({place_of(name), std::move(what)});
}

void ObjectReader::fatal(std::string_view name, std::string what) {
  findings_.push_back(fatal_finding(place_of(name), std::move(what)));
}

void ObjectReader::note(std::string_view name, std::string what) {
  findings_.push_back({place_of(name), std::move(what), false});
}

void ObjectReader::refuse_unread(std::string_view name, FindingKind kind) {
  const char* what = kind == FindingKind::unknown_field ? "is not known" : not_supported;
  findings_.push_back({.place = place_of(name), .what = what, .kind = kind});
}

void ObjectReader::finish(FindingKind kind) {
  if (!object_.is_object()) return;
  for (const auto& [key, value] : object_.items()) {
    if (!is_taken(value) && !is_empty(value)) refuse_unread(key, kind);
  }
}

void ObjectReader::report_unread(const FieldTable& table) {
  if (!object_.is_object()) return;
  for (auto field = object_.begin(); field != object_.end(); ++field) {
    if (is_taken(*field) || is_empty(*field)) continue;
    const auto group = find_field(table, field.key());
    const auto because = [&](const char* what) {
      return group->why.empty() ? std::string(what) : std::string(what).append(": ") += group->why;
    };
    if (field.key().starts_with("x-")) continue;  // By custom, no program reads these.
    if (!group) {
      refuse_unread(field.key(), FindingKind::unknown_field);
    } else if (group->support == Support::without_effect) {
      note(field.key(), because("has no effect"));
    } else if (*field == false) {
      continue;  // A feature that is switched off is not missed.
    } else if (group->support == Support::converted) {
      refuse(field.key(), "was not converted");
    } else if (group->is_fatal) {
      fatal(field.key(), because(not_supported));
    } else {
      refuse(field.key(), because(not_supported));
    }
  }
}

}  // namespace cluster::json
