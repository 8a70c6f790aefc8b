#include <yaml.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <utility>

#include "adapters/import/document.hpp"
#include "base/text/parse.hpp"

namespace cluster::importing {
namespace {

// Aliases repeat values, so a short file could stand for more than fits into memory.
constexpr std::size_t repeated_max = 200'000;
constexpr std::size_t repeated_bytes_max = 64u << 20;
// An alias within an anchor adds its levels to those that are written.
constexpr std::size_t aliased_levels_max = 128;

// Adds the size of the value's texts and keys to `bytes`, and returns its number of levels.
std::size_t measure_value(const Json& value, std::size_t& bytes) {
  if (value.is_string()) bytes += value.get_ref<const std::string&>().size();
  if (!value.is_structured()) return 0;
  std::size_t levels = 0;
  for (auto inner = value.begin(); inner != value.end(); ++inner) {
    if (value.is_object()) bytes += inner.key().size();
    levels = std::max(levels, measure_value(*inner, bytes));
  }
  return levels + 1;
}

// A value in quotes is a text, any other may be a number or a word such as "true".
Json plain_scalar(std::string_view text) {
  if (text.empty() || text == "~" || text == "null" || text == "Null" || text == "NULL") return {};
  if (text == "true" || text == "True" || text == "TRUE") return true;
  if (text == "false" || text == "False" || text == "FALSE") return false;
  const bool is_octal = text.size() > 1 && text[0] == '0' && text[1] != '.';
  const bool may_be_number =
      !is_octal && text.find_first_not_of("0123456789.eE+-") == text.npos && text[0] != 'e';
  if (!may_be_number) return text;
  if (const auto whole = to_number<std::int64_t>(text))
    return *whole < 0 ? Json(*whole) : Json(static_cast<std::uint64_t>(*whole));
  const auto number = to_number<double>(text);
  return number && std::isfinite(*number) ? Json(*number) : Json(text);
}

Json go_scalar(std::string_view text) {
  if (text.find_first_of("+-0123456789") != 0) return plain_scalar(text);
  std::string digits(text.substr(text.find_first_of("+-") == 0 ? 1 : 0));
  std::erase(digits, '_');
  using Base = std::pair<std::string_view, int>;
  for (const auto& [prefix, base] :
       {Base{"0x", 16}, Base{"0o", 8}, Base{"0b", 2}, Base{"0", 8}, Base{"", 10}}) {
    if (!digits.starts_with(prefix)) continue;
    const auto number = to_number<std::uint64_t>(digits.substr(prefix.size()), base);
    if (!number) continue;
    if (text.front() != '-') return *number;
    if (*number <= INT64_MAX) return -static_cast<std::int64_t>(*number);
  }
  return plain_scalar(text);
}

class Parser {
 public:
  explicit Parser(std::string_view text) {
    yaml_parser_initialize(&parser_);
    yaml_parser_set_encoding(&parser_, YAML_UTF8_ENCODING);
    yaml_parser_set_input_string(&parser_, reinterpret_cast<const unsigned char*>(text.data()),
                                 text.size());
  }
  Parser(const Parser&) = delete;
  Parser& operator=(const Parser&) = delete;
  ~Parser() {
    yaml_event_delete(&event_);
    yaml_parser_delete(&parser_);
  }

  // Returns null after an error.
  const yaml_event_t* next() {
    yaml_event_delete(&event_);
    return yaml_parser_parse(&parser_, &event_) == 1 ? &event_ : nullptr;
  }
  const yaml_parser_t& state() const { return parser_; }

 private:
  yaml_parser_t parser_{};
  yaml_event_t event_{};
};

std::string_view text_of(const unsigned char* text, std::size_t size) {
  return {reinterpret_cast<const char*>(text), size};
}
std::string_view text_of(const unsigned char* text) {
  return text == nullptr ? std::string_view() : reinterpret_cast<const char*>(text);
}

class YamlReader {
 public:
  YamlReader(std::string_view text, YamlNumbers numbers)
      : text_(text),
        scalar_of_(numbers == YamlNumbers::go ? go_scalar : plain_scalar),
        parser_(text) {}

  Result<std::vector<Document>> read() {
    while (const yaml_event_t* event = parser_.next()) {
      if (event->type == YAML_STREAM_END_EVENT) return std::move(documents_);
      read(*event);
      if (!error_.empty()) return Error{Errc::invalid_argument, error_};
    }
    const yaml_parser_t& state = parser_.state();
    fail(state.problem_mark, state.problem == nullptr ? "is no YAML" : state.problem);
    return Error{Errc::invalid_argument, error_};
  }

 private:
  struct Level {
    bool is_object;
    bool needs_key;
    std::string anchor;
    std::size_t count_before;
  };
  struct Anchor {
    Json value;
    std::size_t count;  // The number of values within it.
  };

  void fail(const yaml_mark_t& at, const std::string& what) {
    error_ = std::to_string(at.line + 1) + ":" + std::to_string(at.column + 1) + ": " + what +
             advice_for_line(text_, at.line + 1);
  }

  void read(const yaml_event_t& event) {
    switch (event.type) {
      case YAML_DOCUMENT_START_EVENT: anchors_.clear(); return;
      case YAML_DOCUMENT_END_EVENT: {
        Document document = builder_.take();
        if (!document.value.is_null()) documents_.push_back(std::move(document));
        return;
      }
      case YAML_SCALAR_EVENT: return read_scalar(event);
      case YAML_ALIAS_EVENT: return read_alias(event);
      case YAML_SEQUENCE_START_EVENT:
        builder_.tag(text_of(event.data.sequence_start.tag));
        return open(event, false, text_of(event.data.sequence_start.anchor));
      case YAML_MAPPING_START_EVENT:
        builder_.tag(text_of(event.data.mapping_start.tag));
        return open(event, true, text_of(event.data.mapping_start.anchor));
      case YAML_SEQUENCE_END_EVENT:
      case YAML_MAPPING_END_EVENT: return close(event);
      default: return;
    }
  }

  bool needs_key() const { return !levels_.empty() && levels_.back().needs_key; }
  void end_value() {
    if (!levels_.empty()) levels_.back().needs_key = levels_.back().is_object;
  }
  std::size_t count() const { return builder_.count() + repeated_; }

  void read_scalar(const yaml_event_t& event) {
    const auto& scalar = event.data.scalar;
    const std::string_view text = text_of(scalar.value, scalar.length);
    if (text.find('\0') != text.npos) return fail(event.start_mark, "the text has a NUL byte");
    const bool is_plain = scalar.style == YAML_PLAIN_SCALAR_STYLE;
    if (needs_key()) {
      // It looks like a space, but belongs to the key.
      if (is_plain && text.find("\xc2\xa0") != text.npos) {
        return fail(event.start_mark, "the key '" + std::string(text) + "' cannot be meant");
      }
      levels_.back().needs_key = false;
      return is_plain && text == "<<" ? builder_.key_of_inherited() : builder_.key(text);
    }
    const bool is_text = !is_plain || text_of(scalar.tag) == YAML_STR_TAG;
    Json value = is_text ? Json(text) : scalar_of_(text);
    builder_.tag(text_of(scalar.tag));
    if (scalar.anchor != nullptr) anchors_[std::string(text_of(scalar.anchor))] = {value, 1};
    builder_.value(std::move(value), static_cast<int>(event.start_mark.line) + 1);
    end_value();
  }

  void read_alias(const yaml_event_t& event) {
    const std::string name(text_of(event.data.alias.anchor));
    const auto anchor = anchors_.find(name);
    if (anchor == anchors_.end()) return fail(event.start_mark, "nothing is marked as &" + name);
    if (needs_key()) return fail(event.start_mark, "a key is a text");
    repeated_ += anchor->second.count;
    if (levels_.size() + measure_value(anchor->second.value, repeated_bytes_) > aliased_levels_max)
      return fail(event.start_mark, "the values are nested too deeply");
    if (repeated_ > repeated_max || repeated_bytes_ > repeated_bytes_max)
      return fail(event.start_mark, "aliases repeat too many values");
    builder_.value(anchor->second.value, static_cast<int>(event.start_mark.line) + 1);
    end_value();
  }

  void open(const yaml_event_t& event, bool is_object, std::string_view anchor) {
    if (needs_key()) return fail(event.start_mark, "a key is a text");
    const int line = static_cast<int>(event.start_mark.line) + 1;
    levels_.push_back({.is_object = is_object,
                       .needs_key = is_object,
                       .anchor = std::string(anchor),
                       .count_before = count()});
    const bool is_open = is_object ? builder_.open_object(line) : builder_.open_list(line);
    if (!is_open) fail(event.start_mark, "the values are nested too deeply");
  }

  void close(const yaml_event_t& event) {
    const Json& value = builder_.close();
    const Level level = std::move(levels_.back());
    levels_.pop_back();
    if (!level.anchor.empty()) {
      measure_value(value, repeated_bytes_);  // An anchor is a copy too.
      if (repeated_bytes_ > repeated_bytes_max)
        return fail(event.start_mark, "anchors repeat too many values");
      anchors_[level.anchor] = {.value = value, .count = count() - level.count_before};
    }
    end_value();
  }

  const std::string_view text_;
  Json (*const scalar_of_)(std::string_view);
  Parser parser_;
  DocumentBuilder builder_;
  std::vector<Document> documents_;
  std::vector<Level> levels_;
  std::map<std::string, Anchor> anchors_;
  std::size_t repeated_ = 0;  // The number of values that aliases stand for.
  std::size_t repeated_bytes_ = 0;
  std::string error_;
};

}  // namespace

Result<std::vector<Document>> read_yaml(std::string_view text, YamlNumbers numbers) {
  return YamlReader(text, numbers).read();
}

}  // namespace cluster::importing
