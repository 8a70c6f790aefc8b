// The rules for `TaskSettings::placement`.

#include "base/task/setting_checks.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_settings_fields.hpp"
#include "base/text/parse.hpp"
#include "base/text/text_pattern.hpp"

namespace cluster::rules {
namespace {

constexpr std::size_t rules_max = 50;

std::string problem_of_pattern(const std::string& place, const std::string& value) {
  const std::string problem = value.empty() ? "it is empty" : TextPattern(value).problem();
  if (problem.empty()) return {};
  return place + ".value is " + quoted_setting(value) +
         "; write a regular expression for the whole value, such as \"web-.*\" (" + problem + ")";
}

std::string problem_of_count(const std::string& place, const std::string& value) {
  if (to_number<std::uint32_t>(value).value_or(0) > 0) return {};
  return place + ".value is " + quoted_setting(value) +
         "; write how many tasks may run on agents with the same value, such as 2";
}

std::string problem_of_rule(const std::string& place, const PlacementRule& rule) {
  if (rule.attribute.empty()) {
    return place +
           ".attribute is empty; write an attribute of agents, \"hostname\", or \"agent\" for "
           "their "
           "ids";
  }
  const std::string word = "\"" + std::string(word_of(rule.rule)) + "\"";
  switch (rule.rule) {
    case PlacementOperator::is:
      if (!rule.value.empty()) return {};
      return place + ".value is missing; write the value that " + rule.attribute + " must have";
    case PlacementOperator::like:
    case PlacementOperator::unlike: return problem_of_pattern(place, rule.value);
    case PlacementOperator::at_most: return problem_of_count(place, rule.value);
    case PlacementOperator::near:
    case PlacementOperator::apart:
      if (is_scoped_id(rule.value)) return {};
      return place + ".value is " + quoted_setting(rule.value) + "; the rule " + word +
             " needs the name of a service or job";
    case PlacementOperator::unique:
    case PlacementOperator::same:
    case PlacementOperator::spread: break;
  }
  if (rule.value.empty()) return {};
  return place + ".value is set, but the rule " + word + " needs none; leave it out";
}

}  // namespace

std::string problem_of_placement(const std::vector<PlacementRule>& placement) {
  if (placement.size() > rules_max) {
    return "placement has " + std::to_string(placement.size()) + " rules; the most is " +
           std::to_string(rules_max);
  }
  return problem_of_items("placement", placement, problem_of_rule);
}

}  // namespace cluster::rules
