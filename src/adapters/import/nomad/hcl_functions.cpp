// The functions of Nomad's job files that people use most.
#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <cmath>
#include <cstdio>
#include <set>
#include <utility>

#include "adapters/import/nomad/hcl.hpp"
#include "base/bytes/sha256.hpp"
#include "base/text/base64.hpp"
#include "cluster/text.hpp"

namespace cluster::importing {
namespace {

using Arguments = std::vector<Json>;

constexpr std::size_t result_size_max = 1 << 20;
constexpr std::size_t list_size_max = 10'000;

Error call_error(std::string what) { return {Errc::invalid_argument, std::move(what)}; }

Error not_evaluated(const std::string& what) {
  return {Errc::unsupported, "has " + what + ", which is not evaluated here; write its value"};
}

bool is_ascii(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return (c & 0x80) == 0; });
}

std::string text_at(const Arguments& all, std::size_t index) {
  if (index >= all.size()) return {};
  return hcl_text(all[index]) ? *hcl_text(all[index]) : std::string();
}

double number_at(const Arguments& all, std::size_t index) {
  if (index >= all.size()) return 0;
  const auto number = hcl_to_number(all[index]);
  return number ? number->get<double>() : 0;
}

Json list_at(const Arguments& all, std::size_t index) {
  return index < all.size() && all[index].is_array() ? all[index] : Json::array();
}
Json object_at(const Arguments& all, std::size_t index) {
  return index < all.size() && all[index].is_object() ? all[index] : Json::object();
}

template <class F>
Json changed_text(const Arguments& all, F change) {
  std::string text = text_at(all, 0);
  change(text);
  return text;
}

Json with_letters(const Arguments& all, int (*change)(int)) {
  return changed_text(all, [&](std::string& text) {
    for (char& c : text) c = static_cast<char>(change(static_cast<unsigned char>(c)));
  });
}

Json title(const Arguments& all) {
  return changed_text(all, [](std::string& text) {
    bool begins = true;
    for (char& c : text) {
      const auto byte = static_cast<unsigned char>(c);
      if (begins) c = static_cast<char>(std::toupper(byte));
      begins = std::isalnum(byte) == 0 && c != '_';
    }
  });
}

Json trimmed(const Arguments& all, std::string_view characters) {
  return changed_text(all, [&](std::string& text) {
    text.erase(text.find_last_not_of(characters) + 1);
    text.erase(0, std::min(text.find_first_not_of(characters), text.size()));
  });
}

Result<Json> replaced(const Arguments& all) {
  const std::string text = text_at(all, 0);
  const std::string from = text_at(all, 1);
  const std::string to = text_at(all, 2);
  if (from.empty()) return not_evaluated("a replacement of an empty text");
  std::string out;
  std::size_t at = 0;
  while (out.size() < result_size_max) {
    const std::size_t found = text.find(from, at);
    out += text.substr(at, found - at);
    if (found == text.npos) return Json(std::move(out));
    out += to;
    at = found + from.size();
  }
  return call_error("has a text that is too long");
}

Result<Json> split_text(const Arguments& all) {
  const std::string separator = text_at(all, 0);
  if (separator.empty()) return not_evaluated("a split at an empty text");
  const std::string text = text_at(all, 1);
  Json parts = Json::array();
  for (std::size_t at = 0;;) {
    const std::size_t end = text.find(separator, at);
    parts.push_back(text.substr(at, end - at));
    if (end == text.npos) return parts;
    at = end + separator.size();
  }
}

Json join(const Arguments& all) {
  std::string out;
  bool is_first = true;
  for (std::size_t i = 1; i < all.size(); ++i) {
    for (const Json& item : list_at(all, i)) {
      if (!std::exchange(is_first, false)) out += text_at(all, 0);
      out += text_at({item}, 0);
    }
  }
  return out;
}

// The positions count characters, not bytes.
Json substring(const Arguments& all) {
  const std::string text = text_at(all, 0);
  std::vector<std::string> characters;
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t size =
        std::max<std::size_t>(utf8_character_size(std::string_view(text).substr(at)), 1);
    characters.push_back(text.substr(at, size));
    at += size;
  }
  const auto count = static_cast<double>(characters.size());
  double begin = number_at(all, 1);
  if (begin < 0) begin += count;
  const double length = number_at(all, 2);
  std::string out;
  for (double i = std::max(begin, 0.0); i < count && (length < 0 || i < begin + length); ++i) {
    out += characters[static_cast<std::size_t>(i)];
  }
  return out;
}

// "%s", "%d", "%05.2f", "%q", "%%"
Result<Json> formatted(const Arguments& all) {
  const std::string text = text_at(all, 0);
  std::string out;
  std::size_t next = 1;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '%') {
      out += text[at];
      continue;
    }
    const std::size_t verb = text.find_first_not_of("0123456789.+- #", at + 1);
    if (verb == text.npos || verb - at > 8) return call_error("has a wrong format: " + text);
    const std::string flags = text.substr(at, verb - at);
    at = verb;
    if (text[verb] == '%') {
      out += '%';
      continue;
    }
    if (next >= all.size()) return call_error("has a format with more parts than values: " + text);
    std::array<char, 1200> part{};
    const double number = number_at(all, next);
    const bool is_whole = text[verb] == 'd' || text[verb] == 'x' || text[verb] == 'o';
    if ((is_whole || text[verb] == 'f' || text[verb] == 'g' || text[verb] == 'e') &&
        (!hcl_to_number(all[next]) || (is_whole && number != std::floor(number))))
      return call_error("has a format that does not suit " + printed(all[next]));
    const bool is_text = text[verb] == 's' || text[verb] == 'v' || text[verb] == 'q';
    if (is_text && (flags.find_first_of(".#") != flags.npos || flags.starts_with("%0")))
      return not_evaluated("the format " + text);
    switch (text[verb]) {
      case 'd':
      case 'x':
      case 'o':
        std::snprintf(part.data(), part.size(), (flags + "ll" + text[verb]).c_str(),
                      static_cast<long long>(std::clamp(number, -9e18, 9e18)));
        out += part.data();
        break;
      case 'f':
      case 'g':
      case 'e':
        std::snprintf(part.data(), part.size(), (flags + text[verb]).c_str(), number);
        out += part.data();
        break;
      case 'q': out += printed(Json(text_at(all, next))); break;
      case 's':
      case 'v': {
        const std::string value =
            all[next].is_structured() ? printed(all[next]) : text_at(all, next);
        const std::size_t width =
            std::min<std::size_t>(static_cast<std::size_t>(std::abs(std::atoi(&flags[1]))), 1000);
        const std::string padding(width > value.size() ? width - value.size() : 0, ' ');
        out += flags.starts_with("%-") ? value + padding : padding + value;
        break;
      }
      default: return not_evaluated("the format " + text);
    }
    ++next;
  }
  if (next < all.size()) return call_error("has a format with more values than parts: " + text);
  return Json(std::move(out));
}

Json indented(const Arguments& all) {
  const auto width = static_cast<std::size_t>(std::clamp(number_at(all, 0), 0.0, 100.0));
  std::string out;
  for (char c : text_at(all, 1)) {
    out += c;
    if (c == '\n') out.append(width, ' ');
  }
  return out;
}

Json length(const Arguments& all) {
  if (all.empty() || all.front().is_structured()) return all.empty() ? 0 : all.front().size();
  const std::string text = text_at(all, 0);
  return std::ranges::count_if(text, [](char c) { return (c & 0xc0) != 0x80; });
}

Json concatenated(const Arguments& all) {
  Json list = Json::array();
  for (const Json& one : all) {
    for (const Json& item : one) list.push_back(item);
  }
  return list;
}

void flatten_into(const Json& list, Json& out) {
  for (const Json& item : list) {
    if (item.is_array()) {
      flatten_into(item, out);
    } else {
      out.push_back(item);
    }
  }
}

Json merged(const Arguments& all) {
  Json object = Json::object();
  for (std::size_t i = 0; i < all.size(); ++i) object.update(object_at(all, i));
  return object;
}

Json without(const Json& list, const auto& is_unwanted) {
  Json rest = Json::array();
  for (const Json& item : list) {
    if (!is_unwanted(item)) rest.push_back(item);
  }
  return rest;
}

Json distinct(const Arguments& all) {
  std::set<Json> seen;
  return without(list_at(all, 0), [&](const Json& item) { return !seen.insert(item).second; });
}

Json keys_or_values(const Arguments& all, bool wants_keys) {
  Json list = Json::array();
  const Json object = object_at(all, 0);
  for (auto field = object.begin(); field != object.end(); ++field) {
    list.push_back(wants_keys ? Json(field.key()) : *field);
  }
  return list;
}

Result<Json> element(const Arguments& all) {
  const Json list = list_at(all, 0);
  if (list.empty()) return call_error("has an element of an empty list");
  if (number_at(all, 1) < 0) return call_error("has an element with a negative index");
  const double index = std::fmod(number_at(all, 1), static_cast<double>(list.size()));
  return list[static_cast<std::size_t>(index)];
}

Result<Json> range(const Arguments& all) {
  const double begin = all.size() > 1 ? number_at(all, 0) : 0;
  const double end = number_at(all, all.size() > 1 ? 1 : 0);
  const double step = all.size() > 2 ? number_at(all, 2) : begin <= end ? 1 : -1;
  Json list = Json::array();
  for (double i = begin; step > 0 ? i < end : i > end; i += step) {
    if (list.size() >= list_size_max || step == 0)
      return call_error("has a range that is too long");
    list.push_back(hcl_number(i));
  }
  return list;
}

Result<Json> slice(const Arguments& all) {
  Json part = Json::array();
  const Json list = list_at(all, 0);
  if (number_at(all, 1) < 0 || number_at(all, 1) > number_at(all, 2) ||
      number_at(all, 2) > static_cast<double>(list.size()))
    return call_error("has a slice outside its list");
  for (std::size_t i = 0; i < list.size(); ++i) {
    const auto index = static_cast<double>(i);
    if (index >= number_at(all, 1) && index < number_at(all, 2)) part.push_back(list[i]);
  }
  return part;
}

Json first_value(const Arguments& all) {
  const auto found =
      std::ranges::find_if(all, [](const Json& one) { return !one.is_null() && one != ""; });
  return found == all.end() ? Json() : *found;
}

Json extreme(const Arguments& all, bool is_largest) {
  double result = number_at(all, 0);
  for (std::size_t i = 1; i < all.size(); ++i) {
    const double one = number_at(all, i);
    result = is_largest ? std::max(result, one) : std::min(result, one);
  }
  return hcl_number(result);
}

Result<Json> parsed(const Arguments& all) {
  auto value = parse_json(text_at(all, 0));
  if (!value) return call_error("decodes a text that is no JSON: " + value.error().context);
  return value;
}

Result<Json> parsed_integer(const Arguments& all) {
  const std::string text = text_at(all, 0);
  const double base = number_at(all, 1);
  if (base < 2 || base > 36) return not_evaluated("a number with the base " + text_at(all, 1));
  const char* end = text.data() + text.size();
  std::int64_t number = 0;
  const auto [stopped, failure] = std::from_chars(text.data() + (text.starts_with('+') ? 1 : 0),
                                                  end, number, static_cast<int>(base));
  if (failure == std::errc::result_out_of_range) return not_evaluated("the large number " + text);
  if (failure != std::errc{} || stopped != end)
    return call_error("has '" + text + "', which is no number with the base " + text_at(all, 1));
  return number < 0 ? Json(number) : Json(static_cast<std::uint64_t>(number));
}

// All items of a set have one type, and a single text makes texts of the others.
Json set_of(Json list) {
  if (std::ranges::any_of(list, [](const Json& one) { return one.is_string(); })) {
    for (Json& item : list) {
      if (const auto text = hcl_text(item)) item = *text;
    }
  }
  return hcl_set(std::move(list));
}

using Function = Result<Json> (*)(const Arguments&);

// Functions that change texts need to know them.
struct KnownFunction {
  std::string_view name;
  // A letter for each argument, as for `is_argument`. The last may be followed by '?' if it is
  // optional, or by '*' for any number of them.
  std::string_view parameters;
  bool takes_runtime_parts;
  Function call;
};

bool is_argument(char kind, const Json& value) {
  const auto is_text = [](const Json& one) { return hcl_text(one).has_value(); };
  const auto number = hcl_to_number(value);
  switch (kind) {
    case 'a':  // A text of ASCII.
    case 't': return is_text(value);
    case 'n': return number.has_value();
    case 'i': return number && number->get<double>() == std::floor(number->get<double>());
    case 'l': return value.is_array();
    case 'T': return value.is_array() && std::ranges::all_of(value, is_text);
    case 'o': return value.is_object();
    case 'O': return value.is_object() || value.is_null();
    case 'c': return value.is_structured() || value.is_string();
    default: return true;
  }
}

Result<void> check_arguments(const KnownFunction& function, const Arguments& all) {
  const std::string name(function.name);
  std::string_view kinds = function.parameters;
  const char ending = kinds.back();
  const bool is_open = ending == '?' || ending == '*';
  if (is_open) kinds.remove_suffix(1);
  if (all.size() < kinds.size() - (is_open ? 1 : 0) || (ending != '*' && all.size() > kinds.size()))
    return call_error("has the function " + name + " with a wrong number of values");
  for (std::size_t i = 0; i < all.size(); ++i) {
    const char kind = kinds[std::min(i, kinds.size() - 1)];
    if (!is_argument(kind, all[i]))
      return call_error("has the function " + name + ", which does not take " + printed(all[i]));
    if (kind == 'a' && !is_ascii(text_at(all, i)))
      return not_evaluated("the function " + name + " for letters beyond ASCII");
  }
  return {};
}

constexpr KnownFunction functions[] = {
    {"upper", "a", false,
     [](const Arguments& a) -> Result<Json> { return with_letters(a, std::toupper); }},
    {"lower", "a", false,
     [](const Arguments& a) -> Result<Json> { return with_letters(a, std::tolower); }},
    {"title", "a", false, [](const Arguments& a) -> Result<Json> { return title(a); }},
    {"trim", "ta", false,
     [](const Arguments& a) -> Result<Json> { return trimmed(a, text_at(a, 1)); }},
    {"trimspace", "t", true,
     [](const Arguments& a) -> Result<Json> { return trimmed(a, " \t\r\n"); }},
    {"chomp", "t", true,
     [](const Arguments& a) -> Result<Json> {
       return changed_text(a, [](std::string& t) { t.erase(t.find_last_not_of("\r\n") + 1); });
     }},
    {"trimprefix", "tt", true,
     [](const Arguments& a) -> Result<Json> {
       return changed_text(a, [&](std::string& t) {
         if (t.starts_with(text_at(a, 1))) t.erase(0, text_at(a, 1).size());
       });
     }},
    {"trimsuffix", "tt", true,
     [](const Arguments& a) -> Result<Json> {
       return changed_text(a, [&](std::string& t) {
         if (t.ends_with(text_at(a, 1))) t.resize(t.size() - text_at(a, 1).size());
       });
     }},
    {"replace", "ttt", true, replaced},
    {"split", "tt", true, split_text},
    {"join", "tT*", true, [](const Arguments& a) -> Result<Json> { return join(a); }},
    {"substr", "tii", false, [](const Arguments& a) -> Result<Json> { return substring(a); }},
    {"format", "t.*", true, formatted},
    {"indent", "it", true, [](const Arguments& a) -> Result<Json> { return indented(a); }},
    {"length", "c", false, [](const Arguments& a) -> Result<Json> { return length(a); }},
    {"strlen", "t", false, [](const Arguments& a) -> Result<Json> { return length(a); }},
    {"concat", "l*", true, [](const Arguments& a) -> Result<Json> { return concatenated(a); }},
    {"flatten", "l", true,
     [](const Arguments& a) -> Result<Json> {
       Json out = Json::array();
       flatten_into(list_at(a, 0), out);
       return out;
     }},
    {"merge", "O*", true, [](const Arguments& a) -> Result<Json> { return merged(a); }},
    {"compact", "l", true,
     [](const Arguments& a) -> Result<Json> {
       return without(list_at(a, 0), [](const Json& one) { return one.is_null() || one == ""; });
     }},
    {"distinct", "l", true, [](const Arguments& a) -> Result<Json> { return distinct(a); }},
    {"toset", "l", true, [](const Arguments& a) -> Result<Json> { return set_of(a[0]); }},
    {"sort", "T", false,
     [](const Arguments& a) -> Result<Json> {
       Json list = list_at(a, 0);
       for (Json& item : list) item = *hcl_text(item);
       std::sort(list.begin(), list.end());
       return list;
     }},
    {"reverse", "l", true,
     [](const Arguments& a) -> Result<Json> {
       Json list = list_at(a, 0);
       std::reverse(list.begin(), list.end());
       return list;
     }},
    {"contains", "l.", false,
     [](const Arguments& a) -> Result<Json> {
       const Json list = list_at(a, 0);
       return Json(a.size() > 1 && std::ranges::find(list, a[1]) != list.end());
     }},
    {"keys", "o", true, [](const Arguments& a) -> Result<Json> { return keys_or_values(a, true); }},
    {"values", "o", true,
     [](const Arguments& a) -> Result<Json> { return keys_or_values(a, false); }},
    {"lookup", "ot.?", true,
     [](const Arguments& a) -> Result<Json> {
       const Json object = object_at(a, 0);
       if (object.contains(text_at(a, 1))) return object[text_at(a, 1)];
       if (a.size() > 2) return a[2];
       return call_error("looks up " + text_at(a, 1) + ", which does not exist");
     }},
    {"element", "li", true, element},
    {"slice", "lii", true, slice},
    {"range", "nn*", false, range},
    {"coalesce", "..*", true, [](const Arguments& a) -> Result<Json> { return first_value(a); }},
    {"max", "nn*", false, [](const Arguments& a) -> Result<Json> { return extreme(a, true); }},
    {"min", "nn*", false, [](const Arguments& a) -> Result<Json> { return extreme(a, false); }},
    {"abs", "n", false,
     [](const Arguments& a) -> Result<Json> { return hcl_number(std::abs(number_at(a, 0))); }},
    {"ceil", "n", false,
     [](const Arguments& a) -> Result<Json> { return hcl_number(std::ceil(number_at(a, 0))); }},
    {"floor", "n", false,
     [](const Arguments& a) -> Result<Json> { return hcl_number(std::floor(number_at(a, 0))); }},
    {"parseint", "ti", false, parsed_integer},
    {"tonumber", ".", false,
     [](const Arguments& a) -> Result<Json> {
       return a[0].is_null() ? a[0] : hcl_to_number(a[0]);
     }},
    {"tostring", ".", true,
     [](const Arguments& a) -> Result<Json> {
       if (a[0].is_null()) return a[0];
       const auto text = hcl_text(a[0]);
       return text ? Result<Json>(Json(*text)) : text.error();
     }},
    {"jsonencode", ".", true,
     [](const Arguments& a) -> Result<Json> {
       return Json(printed(a.empty() ? Json() : a.front()));
     }},
    {"jsondecode", "t", false, parsed},
    {"base64encode", "t", false,
     [](const Arguments& a) -> Result<Json> {
       std::string out;
       append_base64(text_at(a, 0), out);
       return Json(std::move(out));
     }},
    {"base64decode", "t", false,
     [](const Arguments& a) -> Result<Json> {
       const auto bytes = from_base64(text_at(a, 0));
       return bytes ? Result<Json>(Json(*bytes)) : call_error("decodes a text that is no Base64");
     }},
    {"sha256", "t", false,
     [](const Arguments& a) -> Result<Json> { return Json(sha256_hex(text_at(a, 0))); }},
};

}  // namespace

Json hcl_number(double value) {
  constexpr double exact_max = 9e15;
  if (value != std::floor(value) || std::abs(value) > exact_max) return value;
  return value < 0 ? Json(static_cast<std::int64_t>(value))
                   : Json(static_cast<std::uint64_t>(value));
}

Result<Json> hcl_to_number(const Json& value) {
  if (value.is_number()) return value;
  if (value.is_string()) {
    // A double would round a long whole number.
    if (auto whole = parsed_integer({value, 10})) return whole;
    Findings problems;
    const Json object = {{"value", value}};
    const double number = ObjectReader(object, "", problems).number("value", 0);
    if (problems.empty()) return hcl_number(number);
  }
  return call_error(printed(value) + " is no number");
}

Result<bool> hcl_truth(const Json& value) {
  if (value == true || value == "true" || value == "1") return true;
  if (value == false || value == "false" || value == "0") return false;
  return call_error(printed(value) + " is neither true nor false");
}

Json hcl_set(Json list) {
  std::sort(list.begin(), list.end());
  list.erase(std::unique(list.begin(), list.end()), list.end());
  return list;
}

Result<Json> call_hcl_function(const std::string& name, const std::vector<Json>& arguments) {
  const auto* known = std::ranges::find(functions, name, &KnownFunction::name);
  if (known == std::end(functions))
    return not_evaluated((name.starts_with('%') ? "the directive " : "the function ") + name);
  if (!known->takes_runtime_parts && std::ranges::any_of(arguments, has_runtime_part)) {
    return Error{Errc::unsupported,
                 "has the function " + name + " for a value that only the task knows"};
  }
  if (auto checked = check_arguments(*known, arguments); !checked) return checked.error();
  return known->call(arguments);
}

}  // namespace cluster::importing
