#include "base/field_json.hpp"

#include <algorithm>
#include <cmath>
#include <limits>
#include <set>

#include "base/check.hpp"
#include "base/text/duration_form.hpp"
#include "base/text/json_text.hpp"
#include "cluster/text.hpp"

namespace cluster::fields {
namespace {

using Kind = Shape::Kind;
using shapes::as;

constexpr int depth_max = 16;  // Printing deeper values could end the stack.

// Returns the largest value of a number with this many bytes.
std::uint64_t largest_of(const Shape& shape) {
  return std::numeric_limits<std::uint64_t>::max() >> (64 - 8 * shape.size);
}

std::int64_t signed_at(const void* value, std::size_t size) {
  return size == 4 ? as<std::int32_t>(value) : as<std::int64_t>(value);
}

}  // namespace

Json json_of(const Shape& shape, const void* value) {
  switch (shape.kind) {
    case Kind::boolean: return as<bool>(value);
    case Kind::number: return load_number(value, shape.size);
    case Kind::signed_number: return signed_at(value, shape.size);
    case Kind::real: return as<double>(value);
    case Kind::duration: return to_text(as<Duration>(value));
    case Kind::wall_time: return as<WallTime>(value).time_since_epoch().count();
    case Kind::choice: {
      const std::uint64_t number = load_number(value, shape.size);
      return std::string(number < shape.words.size() ? shape.words[number] : "unknown");
    }
    case Kind::text:
    case Kind::name: return std::string(shape.text(value));
    case Kind::record: {
      Json object = Json::object();
      for (const ShapeMember& member : shape.members) {
        const void* content = member.in(value);
        if (equal(*member.shape, content, member.in(shape.plain))) continue;
        object[std::string(member.key())] = json_of(*member.shape, content);
      }
      return object;
    }
    case Kind::list: {
      Json list = Json::array();
      const char* items = static_cast<const char*>(shape.content(value));
      for (std::size_t i = 0; i < shape.count(value); ++i) {
        list.push_back(json_of(*shape.item, items + i * shape.item->size));
      }
      return list;
    }
    case Kind::map: {
      Json object = Json::object();
      for (const auto& [key, item] : shape.entries(value)) {
        object[*key] = json_of(*shape.item, item);
      }
      return object;
    }
    case Kind::optional:
      return shape.count(value) > 0 ? json_of(*shape.item, shape.content(value)) : Json();
    case Kind::bytes:
    case Kind::amount:
    case Kind::variant:
    case Kind::custom: break;
  }
  CLUSTER_CHECK(false, "this type can be written as JSON");
  return {};
}

std::vector<std::string> names_of(const Shape& shape) {
  std::vector<std::string> names;
  for (const ShapeMember& member : shape.members) names.emplace_back(member.key());
  std::ranges::sort(names);
  return names;
}

bool read_size(std::string_view text, std::uint64_t& out) {
  if (read_number(text, out)) return true;
  const auto size = parse_size(text);
  if (size) out = *size;
  return size.has_value();
}

const ShortForm* Reader::short_form_of(const Shape& shape) const {
  const auto found = std::ranges::find_if(forms_, [&](const ShortForm& form) {
    return form.shape == &shape && (form.path.empty() || form.path == path_);
  });
  return found == forms_.end() ? nullptr : &*found;
}

std::string Reader::form_of(const Shape& shape) const {
  if (const ShortForm* form = short_form_of(shape)) return std::string(form->form);
  switch (shape.kind) {
    case Kind::duration: return std::string(duration_form);
    case Kind::text: return "text in quotes";
    case Kind::boolean: return "true or false";
    case Kind::real: return "a number";
    case Kind::signed_number: return "a whole number";
    case Kind::list: return "a list";
    case Kind::optional: return form_of(*shape.item);
    case Kind::number:
      if (shape.size == 8) return "a whole number, or a size such as \"64MiB\"";
      return "a whole number from 0 to " + std::to_string(largest_of(shape));
    case Kind::choice: {
      std::string words;
      for (std::size_t i = 0; i < shape.words.size(); ++i) {
        const bool is_last = i + 1 == shape.words.size();
        if (i > 0) words += is_last ? " or " : ", ";
        words += "\"" + std::string(shape.words[i]) + "\"";
      }
      return words;
    }
    default: return "a table";
  }
}

void Reader::fail(std::string what) {
  if (!problem.empty()) return;
  place = path_;
  problem = std::move(what);
}

void Reader::read(const Json& in, const Shape& shape, void* out) {
  if (read_value(in, shape, out)) return;
  constexpr std::size_t shown_max = 60;
  std::string shown = printed(in);
  if (shown.size() > shown_max) shown = shown.substr(0, shown_max) + "...";
  fail("write " + form_of(shape) + ", not " + shown);
}

void Reader::read_at(const std::string& step, const Json& in, const Shape& shape, void* out) {
  const std::size_t size = path_.size();
  path_ += path_.empty() || step.starts_with('[') ? step : "." + step;
  read(in, shape, out);
  path_.resize(size);
}

void Reader::read_fields(const Json& in, const Shape& shape, void* out) {
  for (const auto& [key, value] : in.items()) {
    const auto member = std::ranges::find(shape.members, std::string_view(key), &ShapeMember::key);
    if (member != shape.members.end()) {
      read_at(key, value, *member->shape, member->in(out));
      continue;
    }
    if (unknown_ == Unknown::ignore) continue;
    const std::vector<std::string> names = names_of(shape);
    const std::string meant = nearest(key, names);
    std::string advice = meant.empty() ? "" : "; did you mean " + meant + "?";
    if (meant.empty() && !path_.empty()) {
      for (const std::string& name : names) {
        advice += (advice.empty() ? "; write one of " : ", ") + name;
      }
    }
    const std::size_t size = path_.size();
    path_ += (path_.empty() ? "" : ".") + key;
    fail("there is no such " + what_ + advice);
    path_.resize(size);
  }
}

bool Reader::read_record(const Json& in, const Shape& shape, void* out) {
  if (in.is_object()) return read_fields(in, shape, out), true;
  const ShortForm* form = short_form_of(shape);
  if (form && in.is_string()) return form->read(in.get_ref<const std::string&>(), out);
  return form && in.is_number_unsigned() && form->read(printed(in), out);
}

bool Reader::read_value(const Json& in, const Shape& shape, void* out) {
  const ShortForm* form = short_form_of(shape);
  if (form && form->read_any) return form->read_any(in, out);
  switch (shape.kind) {
    case Kind::record: return read_record(in, shape, out);
    case Kind::list:
      if (!in.is_array()) return false;
      for (std::size_t i = 0; i < in.size(); ++i) {
        const std::size_t count = shape.count(out);
        char* items = static_cast<char*>(shape.make(out, count + 1));
        read_at("[" + std::to_string(i) + "]", in[i], *shape.item,
                items + count * shape.item->size);
      }
      return true;
    case Kind::map:
      if (!in.is_object()) return false;
      for (const auto& [key, value] : in.items()) {
        bool is_new = false;
        read_at(key, value, *shape.item, shape.entry(out, key, is_new));
      }
      return true;
    case Kind::optional: return in.is_null() || read_value(in, *shape.item, shape.make(out, 1));
    case Kind::boolean: {
      const bool is_true = in == true || in == "true";
      if (!is_true && in != false && in != "false") return false;
      as<bool>(out) = is_true;
      return true;
    }
    case Kind::real: {
      double number = 0;
      if (in.is_number()) {
        number = in.get<double>();
      } else if (!in.is_string() || !read_number(in.get_ref<const std::string&>(), number) ||
                 !std::isfinite(number)) {
        return false;
      }
      as<double>(out) = number;
      return true;
    }
    case Kind::wall_time:
      if (!in.is_number_integer()) return false;
      as<WallTime>(out) = WallTime(WallTime::duration(in.get<std::int64_t>()));
      return true;
    case Kind::text:
      if (!in.is_string() && !in.is_number_integer()) return false;
      // `user = 1000` is clear.
      shape.set_text(out, in.is_string() ? in.get<std::string>() : printed(in));
      return true;
    case Kind::duration: {
      const auto duration = parse_duration(in.is_string() ? in.get<std::string>() : "");
      if (duration) as<Duration>(out) = *duration;
      return duration.has_value();
    }
    case Kind::choice: {
      if (!in.is_string()) return false;
      const auto word =
          std::ranges::find(shape.words, std::string_view(in.get_ref<const std::string&>()));
      if (word == shape.words.end()) return false;
      store_number(out, shape.size, static_cast<std::uint64_t>(word - shape.words.begin()));
      return true;
    }
    case Kind::signed_number: {
      std::int64_t number = 0;
      if (!in.is_number_integer() || !read_number(printed(in), number)) return false;
      if (shape.size == 4 && number != static_cast<std::int32_t>(number)) return false;
      store_number(out, shape.size, static_cast<std::uint64_t>(number));
      return true;
    }
    case Kind::number: {
      std::uint64_t number = 0;
      if (!in.is_string() && !in.is_number_unsigned()) return false;
      const std::string text = in.is_string() ? in.get<std::string>() : printed(in);
      const bool is_number =
          in.is_string() && shape.size == 8 ? read_size(text, number) : read_number(text, number);
      if (!is_number || number > largest_of(shape)) return false;
      store_number(out, shape.size, number);
      return true;
    }
    case Kind::bytes:
    case Kind::name:
    case Kind::amount:
    case Kind::variant:
    case Kind::custom: break;
  }
  CLUSTER_CHECK(false, "this type can be read from JSON");
  return false;
}

std::string text_with_newer(Json object, const std::map<std::string, std::string>& newer) {
  for (const auto& [name, text] : newer) {
    Json one = json_from<Json>(text);
    object.emplace(name, one.is_discarded() ? Json(text) : std::move(one));
  }
  return printed(object);
}

Result<Json> parse_object(std::string_view text, std::string_view what) {
  const auto refuse = [](std::string why) { return Error{Errc::invalid_argument, std::move(why)}; };
  const std::string name(what);
  std::vector<std::set<std::string>> keys;  // The keys of each object around this place.
  std::string repeated;
  bool is_too_deep = false;
  const auto check = [&](int depth, Json::parse_event_t event, Json& value) {
    using Event = Json::parse_event_t;
    is_too_deep = is_too_deep || depth > depth_max;
    if (event == Event::object_start) keys.emplace_back();
    if (event == Event::object_end && !keys.empty()) keys.pop_back();
    if (event == Event::key && !keys.back().insert(value.get<std::string>()).second) {
      repeated = value.get<std::string>();
    }
    return !is_too_deep;
  };
  Result<Json> json = checked_json_from<Json>(text, check);
  if (!json) return refuse(name + " are not JSON: " + json.error().context);
  if (is_too_deep) return refuse(name + " are nested too deeply");
  if (!repeated.empty()) return refuse("\"" + repeated + "\" is given twice");
  if (!json->is_object()) {
    return refuse("write " + name + " as an object: {\"image\": \"alpine\"}");
  }
  return json;
}

}  // namespace cluster::fields
