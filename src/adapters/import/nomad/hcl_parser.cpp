#include <algorithm>
#include <cctype>
#include <utility>

#include "adapters/import/nomad/hcl.hpp"
#include "adapters/import/nomad/hcl_scanner.hpp"
#include "base/text/parse.hpp"

namespace cluster::importing {
namespace {

using Kind = HclExpression::Kind;

constexpr int hcl_nesting_max = 64;
constexpr int hcl_blocks_max = 24;  // Each is two levels of a document.

struct HclOperator {
  std::string_view sign;
  int rank;
};
// Longer signs come before those that they begin with.
constexpr HclOperator hcl_operators[] = {{"||", 1}, {"&&", 2}, {"==", 3}, {"!=", 3}, {">=", 4},
                                         {"<=", 4}, {">", 4},  {"<", 4},  {"+", 5},  {"-", 5},
                                         {"*", 6},  {"/", 6},  {"%", 6}};

// In "1 + 1 + 1" and "a.b.c", the tree grows although the parser does not recurse.
bool has_excess_levels(const HclExpression& expression, int levels_left = 2 * hcl_nesting_max) {
  return levels_left == 0 || std::ranges::any_of(expression.parts, [&](const HclExpression& part) {
           return has_excess_levels(part, levels_left - 1);
         });
}

class HclParser : HclScanner {
 public:
  explicit HclParser(std::string_view text) : HclScanner(text) {}

  Result<HclBody> parse() {
    HclBody body = read_body(0);
    if (is_right_ && at_ < text_.size()) fail("'}' closes no block");
    if (!is_right_) return Error{Errc::invalid_argument, error_};
    return body;
  }

  Result<HclExpression> parse_alone() {
    crosses_lines_ = true;
    HclExpression expression = read_expression(0);
    skip_space();
    if (is_right_ && at_ < text_.size()) fail("the expression ends before this");
    if (!is_right_) return Error{Errc::invalid_argument, error_};
    return expression;
  }

 private:
  // Reads attributes and blocks up to '}' or the end.
  HclBody read_body(int depth) {
    HclBody body;
    if (depth > hcl_blocks_max) return fail("the blocks are nested too deeply"), body;
    while (is_right_) {
      skip_lines();
      if (at_ >= text_.size() || peek() == '}') return body;
      const int line = line_of_now();
      std::string name = peek() == '"' ? read_plain_text() : read_name();
      skip_space();
      if (is_right_ && peek() == '=') {
        ++at_;
        skip_space();
        body.attributes.push_back(
            {.name = std::move(name), .value = read_expression(0), .line = line});
        skip_space();
        if (peek() == ',') ++at_;  // Between attributes on one line.
        continue;
      }
      if (!is_right_) return body;
      read_block(HclBlock{.type = std::move(name), .line = line}, depth, body);
    }
    return body;
  }

  void read_block(HclBlock block, int depth, HclBody& body) {
    while (is_right_ && peek() != '{') {
      if (peek() != '"' && !is_letter(peek())) {
        return fail("expected '=' or '{' after " + block.type);
      }
      block.labels.push_back(peek() == '"' ? read_plain_text() : read_name());
      skip_space();
    }
    if (!is_right_) return;
    ++at_;
    block.body = read_body(depth + 1);
    if (is_right_ && peek() != '}') return fail("the block " + block.type + " has no '}'");
    ++at_;
    body.blocks.push_back(std::move(block));
  }

  HclExpression read_expression(int depth) {
    HclExpression condition = read_binary(0, depth);
    skip_space();
    if (!is_right_ || peek() != '?') return condition;
    ++at_;
    HclExpression choice{.kind = Kind::conditional};
    choice.parts.push_back(std::move(condition));
    choice.parts.push_back(read_expression(depth + 1));
    skip_space();
    expect(':');
    choice.parts.push_back(read_expression(depth + 1));
    return choice;
  }

  HclExpression read_binary(int rank_min, int depth) {
    HclExpression left = read_unary(depth);
    while (is_right_) {
      skip_space();
      const auto* sign = std::ranges::find_if(
          hcl_operators, [&](const HclOperator& one) { return rest().starts_with(one.sign); });
      if (sign == std::end(hcl_operators) || sign->rank <= rank_min) break;
      at_ += sign->sign.size();
      HclExpression both{.kind = Kind::binary, .name = std::string(sign->sign)};
      both.parts.push_back(std::move(left));
      both.parts.push_back(read_binary(sign->rank, depth + 1));
      left = std::move(both);
      if (has_excess_levels(left)) fail("the expression has too many operators; split it");
    }
    return left;
  }

  HclExpression read_unary(int depth) {
    if (depth > hcl_nesting_max) return fail("the values are nested too deeply"), HclExpression();
    skip_space();
    const char sign = peek();
    if (sign != '-' && sign != '!') return read_members(depth);
    ++at_;
    HclExpression negated{.kind = Kind::unary, .name = std::string(1, sign)};
    negated.parts.push_back(read_unary(depth + 1));
    return negated;
  }

  // a.b[0]["c"].*.d
  HclExpression read_members(int depth) {
    const std::size_t begin = at_;
    HclExpression value = read_primary(depth);
    int count = 0;
    while (is_right_ && (peek() == '.' || peek() == '[') && !rest().starts_with("...")) {
      if (++count > hcl_nesting_max) return fail("the value has too many members"), value;
      const bool is_index = text_[at_++] == '[';
      HclExpression outer{.kind = is_index ? Kind::index : Kind::member};
      outer.parts.push_back(std::move(value));
      if (peek() == '*') {
        ++at_;
        if (is_index) expect(']');
        outer.kind = Kind::each_member;
        if (peek() == '.') {
          ++at_;
          outer.name = read_name();
        }
      } else if (is_index) {
        outer.parts.push_back(across_lines([&] { return read_expression(depth + 1); }));
        skip_lines();
        expect(']');
      } else if (std::isdigit(static_cast<unsigned char>(peek())) != 0) {
        outer.kind = Kind::index;
        outer.parts.push_back(read_number());
      } else {
        outer.name = read_name();
      }
      outer.source = since(begin);
      value = std::move(outer);
      if (has_excess_levels(value)) fail("the value has too many members");
    }
    return value;
  }

  HclExpression read_primary(int depth) {
    const char c = peek();
    if (c == '"') return read_text(depth);
    if (rest().starts_with("<<")) return read_heredoc(depth);
    if (c == '[') return across_lines([&] { return read_list(depth); });
    if (c == '{') return read_object(depth);
    if (c == '(') {
      ++at_;
      HclExpression inner = across_lines([&] { return read_expression(depth + 1); });
      skip_lines();
      expect(')');
      return inner;
    }
    if (std::isdigit(static_cast<unsigned char>(c)) != 0) return read_number();
    if (!is_letter(c)) return fail("expected a value"), HclExpression();
    const std::size_t begin = at_;
    const std::string word = read_name();
    if (word == "true" || word == "false") return {.value = word == "true"};
    if (word == "null") return {};
    if (peek() == '(') return read_call(word, depth);
    return {.kind = Kind::reference, .name = word, .source = since(begin)};
  }

  HclExpression read_call(const std::string& name, int depth) {
    HclExpression call{.kind = Kind::call, .name = name};
    ++at_;
    return across_lines([&] {
      read_items(')', [&] {
        call.parts.push_back(read_expression(depth + 1));
        skip_space();
        if (!rest().starts_with("...")) return;
        at_ += 3;
        call.second_name = "...";  // The last argument is a list of arguments.
      });
      return std::move(call);
    });
  }

  HclExpression read_list(int depth) {
    ++at_;
    skip_lines();
    if (is_at_word("for")) return read_for(Kind::for_list, ']', depth);
    HclExpression list{.kind = Kind::list};
    read_items(']', [&] { list.parts.push_back(read_expression(depth + 1)); });
    return list;
  }

  template <class F>
  void read_items(char end, F read) {
    while (is_right_) {
      skip_lines();
      if (peek() == end) return void(++at_);
      read();
      skip_lines();
      if (peek() == ',') {
        ++at_;
      } else if (is_right_ && peek() != end) {
        return fail(std::string("expected ',' or '") + end + "'");
      }
    }
  }

  HclExpression read_object(int depth) {
    ++at_;
    skip_lines();
    if (is_at_word("for")) {
      return across_lines([&] { return read_for(Kind::for_object, '}', depth); });
    }
    const bool before = std::exchange(crosses_lines_, false);  // A line's end separates fields.
    HclExpression object{.kind = Kind::object};
    while (is_right_) {
      skip_lines();
      if (peek() == '}') break;
      if (is_letter(peek())) {
        object.parts.push_back({.value = read_name()});
      } else {
        object.parts.push_back(read_expression(depth + 1));
      }
      skip_space();
      if (is_right_ && peek() != '=' && peek() != ':') fail("expected '=' after a key");
      ++at_;
      object.parts.push_back(read_expression(depth + 1));
      skip_lines();
      if (peek() == ',') ++at_;
    }
    ++at_;
    crosses_lines_ = before;
    return object;
  }

  // for k, v in list : k => v if condition
  HclExpression read_for(Kind kind, char end, int depth) {
    HclExpression loop{.kind = kind};
    at_ += 3;
    skip_lines();
    loop.name = read_name();
    skip_lines();
    if (peek() == ',') {
      ++at_;
      skip_lines();
      loop.second_name = read_name();
      skip_lines();
    }
    if (!is_at_word("in")) return fail("expected 'in'"), loop;
    at_ += 2;
    loop.parts.push_back(read_expression(depth + 1));
    skip_lines();
    expect(':');
    loop.parts.push_back(read_expression(depth + 1));
    skip_lines();
    if (kind == Kind::for_object) {
      if (!rest().starts_with("=>")) return fail("expected '=>'"), loop;
      at_ += 2;
      loop.parts.push_back(read_expression(depth + 1));
      skip_lines();
    }
    if (is_at_word("if")) {
      at_ += 2;
      loop.parts.push_back(read_expression(depth + 1));
      skip_lines();
    }
    expect(end);
    return loop;
  }

  HclExpression read_number() {
    const std::size_t begin = at_;
    while (std::isalnum(static_cast<unsigned char>(peek())) != 0 || peek() == '.') ++at_;
    const std::string number = since(begin);
    if (const auto whole = to_number<std::uint64_t>(number)) return {.value = *whole};
    if (const auto part = to_number<double>(number)) return {.value = *part};
    at_ = begin;
    fail("'" + number.substr(0, 40) + "' is no number; put text in quotes");
    return {};
  }

  // The label of a block, or the name of an attribute.
  std::string read_plain_text() {
    const HclExpression text = read_text(0);
    if (text.kind == Kind::literal && text.value.is_string()) return text.value.get<std::string>();
    // Another program was to replace what is in braces. Whoever uses the name reports it.
    std::string name;
    for (const HclExpression& part : text.parts) {
      name += part.value.is_string() ? part.value.get<std::string>() : "${" + part.source + "}";
    }
    return name;
  }

  HclExpression read_text(int depth) {
    std::string literal;
    std::vector<HclExpression> parts;
    for (++at_; is_right_;) {
      const char c = peek();
      if (at_ >= text_.size() || c == '\n')
        return fail("the text has no closing quote"), HclExpression();
      if (c == '"') break;
      if (c == '\\') {
        ++at_;
        literal += read_escaped();
      } else {
        read_template_part(literal, parts, depth);
      }
    }
    ++at_;
    return joined(std::move(literal), std::move(parts));
  }

  // Other texts with "%{", such as patterns of Logstash, are literal in earlier versions of Nomad.
  bool is_directive() const {
    if (!rest().starts_with("%{")) return false;
    std::string_view words = rest().substr(2, 40);
    words.remove_prefix(std::min(words.find_first_not_of("~ "), words.size()));
    return words.starts_with("if ") || words.starts_with("for ");
  }

  // Reads one character, or "${...}".
  void read_template_part(std::string& literal, std::vector<HclExpression>& parts, int depth) {
    if (rest().starts_with("$${") || rest().starts_with("%%{")) {
      literal += rest().substr(1, 2);
      at_ += 3;
      return;
    }
    if (is_directive()) {
      parts.push_back({.value = std::exchange(literal, {})});
      parts.push_back({.kind = Kind::call, .name = "%{ ... }"});
    }
    if (!rest().starts_with("${") || *failures_left_ == 0) {
      literal += text_[at_++];
      return;
    }
    const std::size_t begin = at_;
    at_ += 2;
    if (peek() == '~') {
      ++at_;
      literal.erase(literal.find_last_not_of(" \t\r\n") + 1);
    }
    HclExpression value = across_lines([&] { return read_expression(depth + 1); });
    skip_lines();
    const bool strips = peek() == '~';
    if (strips) ++at_;
    if (is_right_ && peek() == '}') {
      ++at_;
      while (strips && std::isspace(static_cast<unsigned char>(peek())) != 0) ++at_;
      parts.push_back({.value = std::exchange(literal, {})});
      parts.push_back(std::move(value));
      return;
    }
    // Earlier versions of Nomad left what they did not understand, such as ${A:-b}, to a shell.
    --*failures_left_;
    is_right_ = true;
    at_ = begin + 2;
    literal += "${";
  }

  static HclExpression joined(std::string literal, std::vector<HclExpression> parts) {
    if (parts.empty()) return {.value = std::move(literal)};
    if (!literal.empty()) parts.push_back({.value = std::move(literal)});
    return {.kind = Kind::text, .parts = std::move(parts)};
  }

  // <<EOF or <<-EOF, up to a line with only the mark.
  HclExpression read_heredoc(int depth) {
    at_ += 2;
    const bool is_indented = peek() == '-';
    if (is_indented) ++at_;
    const std::string mark = read_name();
    skip_line();
    std::vector<std::string_view> lines;
    while (is_right_) {
      if (at_ >= text_.size()) return fail("the text has no closing " + mark), HclExpression();
      const std::size_t begin = at_;
      skip_line();
      std::string_view line = text_.substr(begin, at_ - begin);
      std::string_view word = line.substr(std::min(line.find_first_not_of(" \t"), line.size()));
      word = word.substr(0, word.find_last_not_of(" \t\r\n") + 1);
      if (word == mark) {
        at_ = begin + line.find(mark) + mark.size();
        break;
      }
      lines.push_back(line);
    }
    std::size_t common = is_indented ? std::string::npos : 0;
    for (const std::string_view line : lines) {
      const std::size_t indent = line.find_first_not_of(" \t");
      if (indent != line.npos && line[indent] != '\n' && line[indent] != '\r') {
        common = std::min(common, indent);
      }
    }
    std::string text;
    for (std::string_view line : lines) {
      line.remove_prefix(std::min(common, line.find_last_not_of("\r\n") + 1));
      text += line.substr(0, line.find_last_not_of("\r\n") + 1);
      text += '\n';
    }
    return templated(text, depth);
  }

  // Reads the templates within a text that has no escaped characters.
  HclExpression templated(const std::string& text, int depth) {
    HclParser inner(text);
    inner.failures_left_ = failures_left_;
    std::string literal;
    std::vector<HclExpression> parts;
    while (inner.at_ < text.size()) inner.read_template_part(literal, parts, depth + 1);
    return joined(std::move(literal), std::move(parts));
  }

  // Each "${" that is no template costs a second reading of what follows.
  std::size_t own_failures_left_ = 100;
  std::size_t* failures_left_ = &own_failures_left_;
};

}  // namespace

Result<HclBody> parse_hcl(std::string_view text) { return HclParser(text).parse(); }

Result<HclExpression> parse_hcl_expression(std::string_view text) {
  return HclParser(text).parse_alone();
}

}  // namespace cluster::importing
