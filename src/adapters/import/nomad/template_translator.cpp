// Translates Go templates that list the instances of services to Mustache.
#include <algorithm>
#include <cctype>
#include <deque>
#include <utility>

#include "adapters/import/nomad/nomad_parts.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_template.hpp"

namespace cluster::importing::nomad {
namespace {

constexpr const char* template_spaces = " \t\r\n";
constexpr std::size_t action_size_max = 500;  // It limits the depth of parentheses.
constexpr std::size_t open_blocks_max = 20;

// The result of an expression, as far as it is known before the task runs.
struct GoValue {
  enum class Kind : std::uint8_t {
    unknown,
    literal,   // `text` is a string or a number.
    output,    // `text` is Mustache.
    list,      // `text` names the list.
    sample,    // A list with only the first instance of the list `text`.
    length,    // The length of the list `text`.
    head,      // The first instance of the list `text`.
    item,      // The current instance of a section.
    position,  // Its number, from 0.
    is_first,  // True if that number is 0.
  };
  Kind kind = Kind::unknown;
  std::string text{};
  std::size_t depth = 0;  // The number of list sections that were open for an item or its position.
};
using GoKind = GoValue::Kind;

// Returns words, quoted strings and parentheses. ").Address" is one token.
std::deque<std::string> go_tokens(std::string_view action) {
  std::deque<std::string> tokens;
  for (std::size_t at = 0, end = 0; at < action.size(); at = end) {
    const char c = action[at];
    end = at + 1;
    if (std::isspace(static_cast<unsigned char>(c)) != 0 || c == ',') continue;
    if (c == '"' || c == '`') {
      end = std::min(action.find(c, end), action.size() - 1) + 1;
    } else if (action.substr(at).starts_with(":=")) {
      ++end;
    } else if (c != '(') {
      end = std::min(action.find_first_of(" \t\r\n,():", end), action.size());
    }
    tokens.emplace_back(action.substr(at, end - at));
  }
  return tokens;
}

std::string opening(const std::string& name) { return "{{#" + name + "}}"; }
std::string inverted(const std::string& name) { return "{{^" + name + "}}"; }
std::string closing(const std::string& name) { return "{{/" + name + "}}"; }

class TemplateTranslator {
 public:
  TemplateTranslator(const Group& group, const std::string& task) : group_(group), task_(task) {}

  std::optional<std::string> run(std::string_view text) {
    for (std::size_t open = text.find("{{"); open != text.npos; open = text.find("{{")) {
      const std::size_t close = text.find("}}", open);
      if (close == text.npos || out_.size() > template_size_max) return std::nullopt;
      std::string_view before = text.substr(0, open);
      std::string_view action = text.substr(open + 2, close - open - 2);
      text.remove_prefix(close + 2);
      if (action.starts_with("- ")) {
        action.remove_prefix(1);
        before = before.substr(0, before.find_last_not_of(template_spaces) + 1);
      }
      if (action.ends_with(" -")) {
        action.remove_suffix(1);
        text.remove_prefix(std::min(text.find_first_not_of(template_spaces), text.size()));
      }
      out_ += before;
      tokens_ = go_tokens(action);
      if (!tokens_.empty() && tokens_.front().starts_with("/*")) continue;
      if (action.size() > action_size_max || !translate() || !tokens_.empty()) return std::nullopt;
    }
    out_ += text;
    if (out_.find("{{") == out_.npos || !parse_task_template(out_)) return std::nullopt;
    return out_;
  }

 private:
  struct Scope {
    std::map<std::string, GoValue> variables{};  // The dot has the empty name.
    std::size_t depth = 0;                       // The number of open list sections.
  };
  struct Block {
    std::string end{};
    std::string else_begin{};
    std::string else_end{};
    Scope outer{};
    std::size_t body = 0;  // Its offset in `out_`.
  };

  bool accept(std::string_view token) {
    if (tokens_.empty() || tokens_.front() != token) return false;
    tokens_.pop_front();
    return true;
  }

  bool translate() {
    if (accept("end")) return close_block(false);
    if (accept("else")) return close_block(true);
    for (const std::string_view keyword : {"range", "with", "if"}) {
      if (accept(keyword)) return open_block(keyword);
    }
    const std::vector<std::string> names = read_declaration();
    const GoValue value = read_call();
    if (!names.empty()) {
      scope_.variables[names.front()] = value;
      return value.kind != GoKind::unknown;
    }
    out_ += value.kind == GoKind::position ? "{{position}}" : value.text;
    return value.kind == GoKind::literal || value.kind == GoKind::output ||
           value.kind == GoKind::position;
  }

  // Reads "$i, $s :=".
  std::vector<std::string> read_declaration() {
    const auto sign = std::ranges::find(tokens_, ":=");
    if (sign == tokens_.end()) return {};
    std::vector<std::string> names(tokens_.begin(), sign);
    tokens_.erase(tokens_.begin(), sign + 1);
    return names;
  }

  bool open_block(std::string_view keyword) {
    const std::vector<std::string> names = read_declaration();
    GoValue value = read_call();
    const bool is_list = value.kind == GoKind::list || value.kind == GoKind::sample;
    if (blocks_.size() == open_blocks_max || (keyword == "range" && !is_list)) return false;
    Block block{.outer = scope_};
    if (value.kind == GoKind::position || value.kind == GoKind::is_first) {
      const bool is_first = value.kind == GoKind::is_first;
      out_ += is_first ? opening("first") : inverted("first");
      block.else_begin = is_first ? inverted("first") : opening("first");
      block.end = block.else_end = closing("first");
    } else if (is_list || value.kind == GoKind::head || value.kind == GoKind::length) {
      const bool repeats = keyword == "range" && value.kind == GoKind::list;
      out_ += opening(value.text) + (repeats ? "" : opening("first"));
      block.end = (repeats ? "" : closing("first")) + closing(value.text);
      block.else_begin = inverted(value.text);
      block.else_end = closing(value.text);
      ++scope_.depth;
    } else {
      return false;
    }
    if (keyword == "range" || value.kind == GoKind::head)
      value = {.kind = GoKind::item, .depth = scope_.depth};
    if (keyword != "if") scope_.variables[""] = value;
    if (!names.empty()) scope_.variables[names.back()] = value;
    if (names.size() > 1)
      scope_.variables[names.front()] = {.kind = GoKind::position, .depth = scope_.depth};
    block.body = out_.size();
    blocks_.push_back(std::move(block));
    return true;
  }

  bool close_block(bool is_else) {
    if (blocks_.empty()) return false;
    Block& block = blocks_.back();
    // Mustache drops the line break after a tag that is alone on its line. A comment keeps it.
    const std::size_t first = out_.find_first_not_of(" \t\r", block.body);
    if (first != out_.npos && out_[first] == '\n' && out_[out_.find_last_not_of(" \t")] != '\n')
      out_.insert(block.body, "{{!}}");
    out_ += std::exchange(block.end, block.else_end);
    scope_ = block.outer;
    if (is_else) {
      out_ += block.else_begin;
      block.body = out_.size();
    } else {
      blocks_.pop_back();
    }
    return true;
  }

  GoValue read_call() {
    if (tokens_.empty()) return {};
    const std::string function = tokens_.front();
    if (std::isalpha(static_cast<unsigned char>(function.front())) == 0) return read_operand();
    tokens_.pop_front();
    std::vector<GoValue> arguments;
    while (!tokens_.empty() && !tokens_.front().starts_with(')'))
      arguments.push_back(read_operand());
    return arguments.empty() ? GoValue() : call(function, arguments);
  }

  GoValue read_operand() {
    std::string token = std::move(tokens_.front());
    tokens_.pop_front();
    if (token.front() == '"' || token.front() == '`') {
      if (token.find_first_of("\\{") != token.npos) return {};
      return {GoKind::literal, token.substr(1, token.size() - 2)};
    }
    if (token.find_first_not_of("0123456789") == token.npos) return {GoKind::literal, token};
    GoValue value;
    if (token == "(") {
      value = read_call();
      if (tokens_.empty() || !tokens_.front().starts_with(')')) return {};
      token = std::move(tokens_.front());
      tokens_.pop_front();
    } else {
      value = scope_.variables[token.substr(0, token.find('.'))];
    }
    // Mustache has only the values of the innermost list.
    if (value.depth != 0 && value.depth != scope_.depth) return {};
    const std::size_t dot = token.find('.');
    return dot == token.npos || token == "." ? value : instance_field(value, token.substr(dot + 1));
  }

  static GoValue instance_field(const GoValue& instance, const std::string& field) {
    static const Texts tags{{"Address", "{{address}}"}, {"NodeAddress", "{{address}}"},
                            {"Port", "{{port}}"},       {"ID", "{{name}}"},
                            {"AllocID", "{{name}}"},    {"Node", "{{hostname}}"}};
    const auto tag = tags.find(field);
    if (tag == tags.end()) return {};
    if (instance.kind == GoKind::item) return {GoKind::output, tag->second};
    if (instance.kind != GoKind::head) return {};
    return {GoKind::output, opening(instance.text) + opening("first") + tag->second +
                                closing("first") + closing(instance.text)};
  }

  GoValue call(const std::string& function, const std::vector<GoValue>& arguments) const {
    const GoValue& first = arguments.front();
    const GoValue& last = arguments.back();
    const bool is_list = first.kind == GoKind::list || first.kind == GoKind::sample;
    const bool is_name = last.kind == GoKind::literal && rules::is_id(last.text);
    if (arguments.size() == 3 && function == "nomadService" && is_name)
      return {first.text == "1" ? GoKind::sample : GoKind::list, "services." + last.text};
    if (arguments.size() == 1) {
      if ((function == "service" || function == "nomadService") && is_name)
        return {GoKind::list, "services." + last.text};
      if (function == "env" && first.kind == GoKind::literal) return variable(first.text);
      if (function == "len" && is_list) return {GoKind::length, first.text};
      if (function == "not" && first.kind == GoKind::position)
        return {GoKind::is_first, "", first.depth};
    }
    if (arguments.size() != 2 || last.kind != GoKind::literal || last.text != "0") return {};
    if (function == "index" && is_list) return {GoKind::head, first.text};
    if (function == "eq" && first.kind == GoKind::position)
      return {GoKind::is_first, "", first.depth};
    // As a condition, a number means that it is not 0.
    const bool is_number = first.kind == GoKind::position || first.kind == GoKind::length;
    return is_number && (function == "ne" || function == "gt") ? first : GoValue();
  }

  GoValue variable(const std::string& name) const {
    const std::string reference = "${" + name + "}";
    const std::size_t findings = group_.findings.size();
    std::string value = with_values(reference, "", group_, task_);
    group_.findings.resize(findings);
    if (value == reference) {
      if (name.empty() || name != variable_name(name)) return {};
      // The task's own `env` may have it. Nomad renders a missing variable as an empty text.
      return {GoKind::output, opening("env." + name) + "{{.}}" + closing("env." + name)};
    }
    const std::size_t open = value.find("$(");
    if (const std::size_t close = value.find(')', open); close != std::string::npos)
      value.replace(close, 1, "}}").replace(open, 2, "{{env.");
    return {GoKind::output, value};
  }

  const Group& group_;
  const std::string& task_;
  std::string out_;
  std::deque<std::string> tokens_;  // The rest of the current action.
  Scope scope_;
  std::vector<Block> blocks_;
};

}  // namespace

std::optional<std::string> translate_template(const std::string& text, const Group& group,
                                              const std::string& task) {
  return TemplateTranslator(group, task).run(text);
}

}  // namespace cluster::importing::nomad
