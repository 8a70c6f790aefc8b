#include "base/task/retry_rules.hpp"

#include <algorithm>
#include <optional>

#include "base/task/setting_checks.hpp"
#include "base/text/parse.hpp"

namespace cluster {
namespace {

struct CodeRange {
  std::int32_t first = 0, last = 0;
};

// Reads "75" or "64-78".
std::optional<CodeRange> parse_codes(std::string_view text) {
  const auto read = [](std::string_view digits) -> std::optional<std::int32_t> {
    const auto number = to_number<std::int32_t>(digits);
    return number && *number >= 0 && *number <= 255 ? number : std::nullopt;
  };
  const std::size_t dash = text.find('-');
  const auto first = read(text.substr(0, dash));
  const auto last = dash == text.npos ? first : read(text.substr(dash + 1));
  if (!first || !last || *last < *first) return std::nullopt;
  return CodeRange{*first, *last};
}

// Returns the rest of a text that begins with this word and a space.
std::optional<std::string_view> after_word(std::string_view text, std::string_view word) {
  if (!text.starts_with(word) || text.substr(word.size(), 1) != " ") return std::nullopt;
  return text.substr(word.size() + 1);
}

bool is_met(std::string_view rule, const TaskStatus& status) {
  const auto codes = after_word(rule, "exit");
  const auto signals = after_word(rule, "signal");
  if (!codes && !signals) return status.reason == rule;
  const auto range = parse_codes(codes ? *codes : *signals);
  if (!range || !status.exit) return false;
  const std::int32_t value = codes ? status.exit->code : status.exit->signal;
  const bool is_of_kind = (status.exit->signal != 0) == signals.has_value();
  return is_of_kind && value >= range->first && value <= range->last;
}

}  // namespace

bool is_retried(const std::vector<std::string>& retry_on, const TaskStatus& status) {
  return retry_on.empty() || std::ranges::any_of(retry_on, [&](const std::string& rule) {
           return is_met(rule, status);
         });
}

std::string problem_of_retry_rule(std::string_view rule) {
  const auto codes = after_word(rule, "exit");
  const auto signals = after_word(rule, "signal");
  const bool is_right = codes || signals ? parse_codes(codes ? *codes : *signals).has_value()
                                         : !rule.empty() && rule != "exit" && rule != "signal" &&
                                               rules::consists_of(rule, rules::variable_letters);
  if (is_right) return {};
  return "retry_on has " + rules::quoted_setting(rule) +
         "; write \"exit 75\", \"exit 64-78\", \"signal 9\" or a reason such as \"memory_limit\"";
}

}  // namespace cluster
