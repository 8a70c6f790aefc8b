#include "adapters/ecs/definition/placement.hpp"

#include <algorithm>
#include <optional>
#include <span>

namespace cluster::ecs {

using namespace json;

namespace {

constexpr std::size_t expression_size_max = 2000;

std::string attribute_named(std::string_view subject) {
  constexpr std::string_view prefix = "attribute:";
  if (has_word("ec2InstanceId instanceId host", subject)) return "agent";
  if (subject == "attribute:ecs.availability-zone") return "zone";
  return std::string(subject.starts_with(prefix) ? subject.substr(prefix.size()) : "");
}

// Splits at spaces and around operators. Without "or", parentheses that group mean nothing.
std::vector<std::string_view> expression_words(std::string_view text) {
  std::vector<std::string_view> words;
  while (true) {
    const bool is_pattern = !words.empty() && has_word("=~ !~ matches not_matches", words.back());
    text.remove_prefix(
        std::min(text.find_first_not_of(is_pattern ? " " : " \t\n,[]()'\""), text.size()));
    if (text.empty()) return words;
    const bool is_sign = has_word("== != =~ !~ && ||", text.substr(0, 2));
    std::string_view word =
        text.substr(0, is_sign ? 2 : text.find_first_of(is_pattern ? " " : " \t\n,[]()'\"=!&|", 1));
    text.remove_prefix(word.size());
    while (word.ends_with(')') && std::ranges::count(word, ')') > std::ranges::count(word, '('))
      word.remove_suffix(1);
    words.push_back(word);
  }
}

std::optional<PlacementRule> comparison_of(std::span<const std::string_view> words) {
  if (words.size() < 2) return std::nullopt;
  const std::string_view sign = words[1];
  const auto values = words.subspan(2);
  const bool is_negated = sign.starts_with('!') || sign.starts_with("not_");
  PlacementRule rule{.attribute = attribute_named(words[0]),
                     .rule = is_negated ? PlacementOperator::unlike : PlacementOperator::like};
  if (has_word("exists !exists not_exists", sign) && values.empty()) {
    rule.value = ".*";
  } else if (has_word("=~ !~ matches not_matches", sign) && values.size() == 1) {
    rule.value = values.front();
  } else if (has_word("in !in not_in", sign) ||
             (has_word("== != equals not_equals", sign) && values.size() == 1)) {
    for (const std::string_view value : values) {
      if (has_word("or ||", value)) return std::nullopt;
      rule.value += (rule.value.empty() ? "" : "|") + literal_pattern(value);
    }
  }
  if (rule.attribute.empty() || rule.value.empty()) return std::nullopt;
  return rule;
}

}  // namespace

std::string literal_pattern(std::string_view text) {
  std::string pattern;
  for (const char c : text) {
    if (std::string_view("\\.^$|?*+()[]{}").find(c) != std::string_view::npos) pattern += '\\';
    pattern += c;
  }
  return pattern;
}

Result<std::vector<PlacementRule>> parse_expression(std::string_view text) {
  if (text.size() > expression_size_max)
    return Error{Errc::invalid_argument, "has more than 2000 characters"};
  const std::vector<std::string_view> words = expression_words(text);
  std::vector<PlacementRule> rules;
  for (auto first = words.begin();; ++first) {
    const auto end = std::find_if(first, words.end(),
                                  [](std::string_view word) { return has_word("and &&", word); });
    const auto rule = comparison_of({first, end});
    if (!rule) {
      return Error{Errc::invalid_argument,
                   "is not supported: compare attribute:NAME or ec2InstanceId by ==, !=, in, "
                   "not_in, =~, !~, exists or !exists, and join comparisons by \"and\""};
    }
    const PlacementRule always{
        .attribute = "ecs.os-type", .rule = PlacementOperator::like, .value = "linux"};
    if (*rule != always) rules.push_back(*rule);
    if (end == words.end()) return rules;
    first = end;
  }
}

void read_placement(ObjectReader& in, std::vector<PlacementRule>& rules) {
  in.each("placementConstraints", [&](const Json& item, const std::string& at) {
    ObjectReader constraint(item, at, in.findings());
    const std::string type = constraint.text("type");
    if (type == "distinctInstance")
      return rules.push_back({.attribute = "agent", .rule = PlacementOperator::unique});
    if (type != "memberOf") return constraint.fatal("type", "is distinctInstance or memberOf");
    const auto parsed = parse_expression(constraint.text("expression"));
    if (!parsed) return constraint.fatal("expression", parsed.error().context);
    rules.insert(rules.end(), parsed->begin(), parsed->end());
  });
  std::uint32_t weight = 32;  // Each of up to five strategies outweighs all later ones.
  in.each("placementStrategy", [&](const Json& item, const std::string& at) {
    ObjectReader strategy(item, at, in.findings());
    const std::string type = strategy.text("type");
    if (type == "random") return;
    if (type != "spread") return strategy.refuse("type", "is not supported: use spread or random");
    const std::string attribute = attribute_named(strategy.text("field"));
    if (attribute.empty()) return strategy.fatal("field", "is instanceId, host or attribute:NAME");
    weight = std::max(weight / 2, 1u);
    rules.push_back({.attribute = attribute, .rule = PlacementOperator::spread, .weight = weight});
  });
}

void read_architecture(ObjectReader& platform, std::vector<PlacementRule>& rules) {
#if defined(__aarch64__)
  constexpr std::string_view own = "ARM64";
  constexpr const char* other_names = "amd64|x86_64";
#else
  constexpr std::string_view own = "X86_64";
  constexpr const char* other_names = "arm64|aarch64";
#endif
  const std::string wanted = platform.text("cpuArchitecture");
  if (wanted.empty()) return;
  if (!has_word("X86_64 ARM64", wanted))
    return platform.fatal("cpuArchitecture", "is X86_64 or ARM64");
  rules.push_back({.attribute = "arch",
                   .rule = wanted == own ? PlacementOperator::unlike : PlacementOperator::like,
                   .value = other_names});
}

}  // namespace cluster::ecs
