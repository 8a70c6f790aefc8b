#include "adapters/import/document.hpp"

#include <algorithm>
#include <utility>

#include "base/text/parse.hpp"

namespace cluster::importing {
namespace {

constexpr std::size_t document_levels_max = 64;
const std::string inherited_key = "<<";

// "a~1b" -> "a/b"
std::string unescaped(std::string_view step) {
  std::string key;
  for (std::size_t i = 0; i < step.size(); ++i) {
    if (step[i] != '~' || i + 1 == step.size()) {
      key += step[i];
    } else {
      key += step[++i] == '1' ? '/' : '~';
    }
  }
  return key;
}

// A reason for a syntax error in this line.
std::string advice_in(std::string_view text) {
  if (text.find("{{") != text.npos || text.find("{%") != text.npos) {
    return "; this is a template, so import what it produces, for example `helm template` or "
           "`kubectl kustomize`";
  }
  const std::string_view indent = text.substr(0, text.find_first_not_of(" \t"));
  if (indent.find('\t') != indent.npos) {
    return "; the line is indented with a tab, where YAML allows only spaces";
  }
  if (text.find("\xc2\xa0") != text.npos) {
    return "; the line has a no-break space, which looks like an ordinary one; replace it";
  }
  return {};
}

}  // namespace

Document::Location Document::locate(std::string_view place) const {
  if (marks_.empty()) return {};
  int depth = 0;
  std::uint32_t at = 0;
  while (place.starts_with('/')) {
    place.remove_prefix(1);
    const std::string_view step = place.substr(0, place.find('/'));
    place.remove_prefix(step.size());
    std::uint32_t index = to_number<std::uint32_t>(step).value_or(0);
    const std::string key = unescaped(step);
    std::uint32_t child = at + 1;
    while (child < marks_[at].end) {
      const Mark& mark = marks_[child];
      if (mark.key == nullptr ? index-- == 0 : *mark.key == key) break;
      child = mark.end;
    }
    if (child >= marks_[at].end) break;
    at = child;
    ++depth;
  }
  return {.line = marks_[at].line, .depth = depth};
}

std::string_view Document::tag_of(const std::string& place) const {
  const auto found = tags_.find(place);
  return found == tags_.end() ? std::string_view() : found->second;
}

void DocumentBuilder::tag(std::string_view name) {
  if (!name.starts_with('!')) return;
  std::string place;
  for (const Level& level : levels_) {
    if (level.key == nullptr) return;
    place = pointer(place, *level.key);
  }
  document_.tags_[place] = name;
}

Json& DocumentBuilder::next(int line) {
  const bool is_first = levels_.empty();
  document_.marks_.push_back({.line = line, .key = is_first ? nullptr : levels_.back().key});
  if (is_first) return document_.value;
  Level& level = levels_.back();
  if (!level.object->is_array()) return *level.slot;
  level.object->push_back(Json());
  return level.object->back();
}

void DocumentBuilder::complete(std::uint32_t mark) {
  auto& marks = document_.marks_;
  // Inherited values are moved to the object around them, and their keys with them.
  if (marks[mark].key == &inherited_key) marks.resize(mark + 1);
  marks[mark].end = static_cast<std::uint32_t>(marks.size());
}

bool DocumentBuilder::open(Json empty, int line) {
  if (levels_.size() >= document_levels_max) return false;
  const auto mark = static_cast<std::uint32_t>(document_.marks_.size());
  Json& slot = next(line);
  slot = std::move(empty);
  levels_.push_back({.object = &slot, .mark = mark});
  return true;
}

const Json& DocumentBuilder::close() {
  Level level = std::move(levels_.back());
  levels_.pop_back();
  for (const auto& inherited : level.inherited) {
    const auto take_over = [&](const Json& from) {
      if (!from.is_object()) return;
      for (auto field = from.begin(); field != from.end(); ++field) {
        level.object->emplace(field.key(), *field);
      }
    };
    if (inherited->is_array()) std::ranges::for_each(*inherited, take_over);
    take_over(*inherited);
  }
  complete(level.mark);
  return *level.object;
}

void DocumentBuilder::key(std::string_view name) {
  Level& level = levels_.back();
  auto& fields = level.object->get_ref<Json::object_t&>();
  const auto field = fields.emplace(std::string(name), nullptr).first;
  level.slot = &field->second;
  level.key = &field->first;
}

void DocumentBuilder::key_of_inherited() {
  Level& level = levels_.back();
  level.slot = level.inherited.emplace_back(std::make_unique<Json>()).get();
  level.key = &inherited_key;
}

void DocumentBuilder::value(Json value, int line) {
  const auto mark = static_cast<std::uint32_t>(document_.marks_.size());
  next(line) = std::move(value);
  complete(mark);
}

Document DocumentBuilder::take() { return std::exchange(document_, {}); }

std::string advice_for_line(std::string_view text, std::size_t line) {
  if (text.empty()) return {};
  std::string_view before;
  for (std::size_t i = 1; i < line && !text.empty(); ++i) {
    const std::size_t end = std::min(text.find('\n'), text.size() - 1) + 1;
    before = text.substr(0, end);
    text.remove_prefix(end);
  }
  // Parsers often notice an error only in the next line.
  std::string advice = advice_in(text.substr(0, text.find('\n')));
  return advice.empty() ? advice_in(before) : advice;
}

}  // namespace cluster::importing
