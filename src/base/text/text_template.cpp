#include "base/text/text_template.hpp"

#include <algorithm>
#include <functional>

namespace cluster {
namespace {

using Kind = TemplatePart::Kind;

constexpr std::size_t nesting_max = 10;
constexpr std::size_t steps_max = 1'000'000;  // Nested lists could take for ever.
constexpr std::string_view blanks = " \t\r";

std::string_view without_blanks(std::string_view text) {
  const std::size_t first = std::min(text.find_first_not_of(" \t\r\n"), text.size());
  return text.substr(first, text.find_last_not_of(" \t\r\n") + 1 - first);
}

bool is_template_name(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '_' || c == '-';
  });
}

class TemplateReader {
 public:
  explicit TemplateReader(std::string_view text) : text_(text) {}

  Result<std::vector<TemplatePart>> read() {
    for (std::size_t begin = text_.find(open_); begin != text_.npos;
         begin = text_.find(open_, at_)) {
      if (auto taken = take_tag(begin); !taken) return std::move(taken).error();
    }
    add_text(text_.size());
    if (sections_.empty()) return std::move(parts_);
    const TemplatePart& last = parts_[sections_.back()];
    return template_error(last.line, "{{#" + last.text + "}} has no {{/" + last.text + "}}");
  }

 private:
  void add_text(std::size_t end) {
    if (end > at_) parts_.push_back({.text = std::string(text_.substr(at_, end - at_))});
  }

  Result<void> take_tag(std::size_t begin) {
    line_ += static_cast<std::size_t>(
        std::count(text_.begin() + static_cast<std::ptrdiff_t>(counted_),
                   text_.begin() + static_cast<std::ptrdiff_t>(begin), '\n'));
    counted_ = begin;
    std::size_t inner = begin + open_.size();
    // {{{name}}} means "not escaped", which is true for all values here.
    const bool has_three = open_ == "{{" && text_.substr(inner).starts_with('{');
    const std::string close = has_three ? "}}}" : close_;
    if (has_three) ++inner;
    const std::size_t last = text_.find(close, inner);
    if (last == text_.npos) return template_error(line_, open_ + " has no " + close);
    const std::string_view tag = without_blanks(text_.substr(inner, last - inner));
    const char sign = has_three || tag.empty() ? ' ' : tag.front();
    const std::size_t end = last + close.size();
    const bool has_output = std::string_view("#^/!=").find(sign) == std::string_view::npos;
    if (has_output) {
      add_text(begin);
      at_ = end;
    } else {
      skip_line(begin, end);
    }
    if (sign == '!') return {};
    if (sign == '=') return set_signs(tag);
    if (sign == '>') return template_error(line_, "a template cannot include another one");
    const bool has_sign = !has_output || sign == '&';
    return add(sign, without_blanks(tag.substr(has_sign ? 1 : 0)));
  }

  // Takes the text before a tag without output. If the tag stands alone on its line, that line is
  // left out.
  void skip_line(std::size_t begin, std::size_t end) {
    const std::string_view before = text_.substr(at_, begin - at_);
    const std::size_t newline = before.rfind('\n');
    const std::size_t indent = newline == before.npos ? 0 : newline + 1;
    const bool begins_line = indent > 0 || at_ == 0 || text_[at_ - 1] == '\n';
    const std::size_t next = std::min(text_.find_first_not_of(blanks, end), text_.size());
    const bool is_alone = begins_line && before.find_first_not_of(blanks, indent) == before.npos &&
                          (next == text_.size() || text_[next] == '\n');
    add_text(is_alone ? at_ + indent : begin);
    at_ = is_alone ? std::min(next + 1, text_.size()) : end;
  }

  Result<void> set_signs(std::string_view tag) {
    const std::string_view both =
        tag.size() > 1 && tag.ends_with('=') ? without_blanks(tag.substr(1, tag.size() - 2)) : "";
    const std::size_t space = std::min(both.find(' '), both.size());
    const std::string_view close = without_blanks(both.substr(space));
    if (close.empty() || both.find('=') != both.npos || close.find(' ') != close.npos) {
      return template_error(line_, "other signs are chosen as in {{=<% %>=}}");
    }
    open_ = both.substr(0, space);
    close_ = close;
    return {};
  }

  Result<void> add(char sign, std::string_view name) {
    if (!is_template_name(name)) {
      return template_error(line_, "write a name such as env.HOME between " + open_ + " and " +
                                       close_ + ", with letters, digits, '.', '_' and '-'");
    }
    if (sign == '/') {
      if (sections_.empty() || parts_[sections_.back()].text != name) {
        return template_error(
            line_, "{{/" + std::string(name) + "}} ends what has not begun" +
                       (sections_.empty()
                            ? std::string()
                            : "; {{/" + parts_[sections_.back()].text + "}} must come first"));
      }
      parts_[sections_.back()].end = parts_.size();
      sections_.pop_back();
      return {};
    }
    const bool is_section = sign == '#' || sign == '^';
    if (name == "." && !is_section) {  // It is the value of the innermost section.
      const auto around = std::find_if(sections_.rbegin(), sections_.rend(), [&](std::size_t part) {
        return parts_[part].kind == Kind::section;
      });
      if (around == sections_.rend()) {
        return template_error(line_, "{{.}} needs a section, as in {{#env.A}}{{.}}{{/env.A}}");
      }
      name = parts_[*around].text;
    }
    if (is_section && sections_.size() == nesting_max) {
      return template_error(
          line_, "there are more than " + std::to_string(nesting_max) + " sections in each other");
    }
    if (is_section) sections_.push_back(parts_.size());
    parts_.push_back({.kind = sign == '#'   ? Kind::section
                              : sign == '^' ? Kind::inverted
                                            : Kind::value,
                      .text = std::string(name),
                      .line = line_});
    return {};
  }

  const std::string_view text_;
  std::size_t at_ = 0;       // The text before this is taken.
  std::size_t counted_ = 0;  // `line_` is the line of this place.
  std::size_t line_ = 1;
  std::string open_ = "{{";
  std::string close_ = "}}";
  std::vector<TemplatePart> parts_;
  std::vector<std::size_t> sections_;  // They have begun and not ended.
};

class TemplateRenderer {
 public:
  TemplateRenderer(const std::vector<TemplatePart>& parts, const TemplateData& data,
                   std::size_t size_max)
      : parts_(parts), data_(data), size_max_(size_max) {}

  Result<std::string> run() {
    if (auto done = run(0, parts_.size()); !done) return std::move(done).error();
    return std::move(out_);
  }

 private:
  Result<void> run(std::size_t begin, std::size_t end) {
    for (std::size_t i = begin; i < end;) {
      const TemplatePart& part = parts_[i];
      const bool is_plain = part.kind == Kind::text;
      const std::string* value = is_plain ? &part.text : find(part.text);
      if (++steps_ > steps_max) return too_large();
      if (part.kind == Kind::section || part.kind == Kind::inverted) {
        if (auto done = run_section(i, value); !done) return done;
        i = part.end;
        continue;
      }
      if (value == nullptr) return template_error(part.line, part.text + " is not set");
      if (value->size() > size_max_ - out_.size()) return too_large();
      out_ += *value;
      ++i;
    }
    return {};
  }

  Result<void> run_section(std::size_t number, const std::string* value) {
    const TemplatePart& part = parts_[number];
    const bool is_inverted = part.kind == Kind::inverted;
    const auto list = data_.lists.find(part.text);
    if (list == data_.lists.end() || is_inverted) {
      const bool is_empty =
          list == data_.lists.end() ? value == nullptr || value->empty() : list->second.empty();
      return is_empty == is_inverted ? run(number + 1, part.end) : Result<void>();
    }
    for (const TemplateValues& item : list->second) {
      if (++steps_ > steps_max) return too_large();
      items_.push_back(&item);
      auto done = run(number + 1, part.end);
      items_.pop_back();
      if (!done) return done;
    }
    return {};
  }

  const std::string* find(const std::string& name) const {
    for (auto item = items_.rbegin(); item != items_.rend(); ++item) {
      if (const auto found = (*item)->find(name); found != (*item)->end()) return &found->second;
    }
    const auto found = data_.values.find(name);
    return found == data_.values.end() ? nullptr : &found->second;
  }

  Error too_large() const {
    return {Errc::invalid_argument,
            "it makes more than " + std::to_string(size_max_ >> 10) + " KiB, or repeats too much"};
  }

  const std::vector<TemplatePart>& parts_;
  const TemplateData& data_;
  const std::size_t size_max_;
  std::size_t steps_ = 0;
  std::string out_;
  std::vector<const TemplateValues*> items_;  // The innermost is the last.
};

}  // namespace

Result<TextTemplate> TextTemplate::parse(std::string_view text) {
  auto parts = TemplateReader(text).read();
  if (!parts) return std::move(parts).error();
  return TextTemplate(*std::move(parts));
}

Result<std::string> TextTemplate::render(const TemplateData& data, std::size_t size_max) const {
  return TemplateRenderer(parts_, data, size_max).run();
}

Error template_error(std::size_t line, const std::string& what) {
  return {Errc::invalid_argument, "line " + std::to_string(line) + ": " + what};
}

}  // namespace cluster
