#include "api/rules/placement_rules.hpp"

#include <algorithm>
#include <utility>

#include "api/rules/job_names.hpp"
#include "api/rules/spot.hpp"
#include "base/task/task_settings_fields.hpp"
#include "base/text/parse.hpp"

namespace cluster::jobs {
namespace {

using Operator = PlacementOperator;

bool names_job(Operator rule) { return rule == Operator::near || rule == Operator::apart; }

bool is_about_agent(Operator rule) {
  return rule == Operator::is || rule == Operator::like || rule == Operator::unlike;
}

// True if one is a version of the same service as the other.
bool is_other_version(const JobSpec& a, const JobSpec& b) {
  return !a.service.empty() && a.service == b.service && a.id != b.id;
}

// Clients of Mesos and Marathon know an agent by the name in its attribute "hostname", if it has
// one. Returns null if the rule is about another attribute.
const std::string* other_hostname(const AgentRecord& agent, const std::string& attribute) {
  if (attribute != "hostname") return nullptr;
  const auto told = agent.attributes.find(attribute);
  return told == agent.attributes.end() || told->second.empty() ? nullptr : &told->second;
}

}  // namespace

const std::string* attribute_of(const AgentRecord& agent, const std::string& name) {
  if (name == "hostname") return &agent.hostname;
  if (name == "agent") return &agent.id.value();
  if (const auto label = agent.labels.find(name); label != agent.labels.end())
    return &label->second;
  const auto found = agent.attributes.find(name);
  return found == agent.attributes.end() ? nullptr : &found->second;
}

std::string PlacementRules::why_never(const JobSpec& job, std::size_t stage,
                                      const AgentRecord& agent) {
  if (avoids_spot(job.stages[stage].settings) && is_spot(agent)) return spot_refusal;
  if (job.stages[stage].settings.placement.empty()) return {};
  return PlacementRules(job, stage).why_always_broken(agent);
}

std::string PlacementRules::why_always_broken(const AgentRecord& agent) {
  const Class its_class = class_of(agent);
  for (std::size_t i = 0; i < rules_.size(); ++i) {
    const Rule& rule = rules_[i];
    const bool is_for_ever = rule.spec.weight == 0 && is_about_agent(rule.spec.rule);
    const Group& group = rule.groups[classes_[its_class][i]];
    if (is_for_ever && !group.matches) return why(its_class, i);
  }
  return {};
}

PlacementRules::PlacementRules(const JobSpec& job, std::size_t stage) : job_(job), stage_(stage) {
  for (const PlacementRule& rule : job.stages[stage].settings.placement) add(rule, {});
}

void PlacementRules::add_from(const JobSpec& other) {
  if (other.id == job_.id || is_other_version(other, job_)) return;
  for (const StageSpec& stage : other.stages) {
    for (const PlacementRule& rule : stage.settings.placement) {
      if (rule.rule != Operator::apart || rule.weight > 0 || !is_called(job_, rule.value)) continue;
      PlacementRule mirrored = rule;
      mirrored.value = other.id.value();
      add(std::move(mirrored), other.service.empty() ? other.id.value() : other.service);
    }
  }
}

void PlacementRules::add(PlacementRule spec, std::string owner) {
  Rule rule{.spec = std::move(spec), .owner = std::move(owner), .groups = {{}}};
  const std::string& value = rule.spec.value;
  if (rule.spec.rule == Operator::like || rule.spec.rule == Operator::unlike) {
    rule.pattern.emplace(value);
  }
  if (rule.spec.rule == Operator::at_most) {
    rule.limit = to_number<std::uint32_t>(value).value_or(0);
  }
  has_spread_ = has_spread_ || rule.spec.rule == Operator::spread;
  // The first group has the agents without the attribute.
  rule.groups.front().matches = rule.spec.rule == Operator::unlike;
  rules_.push_back(std::move(rule));
}

std::vector<std::string> PlacementRules::names() const {
  std::vector<std::string> names;
  for (const Rule& rule : rules_) {
    if (names_job(rule.spec.rule)) names.push_back(rule.spec.value);
  }
  return names;
}

bool PlacementRules::counts(const JobSpec& other) const {
  return other.id == job_.id || is_other_version(other, job_) ||
         std::ranges::any_of(rules_, [&](const Rule& rule) {
           return names_job(rule.spec.rule) && is_called(other, rule.spec.value);
         });
}

std::uint32_t PlacementRules::group_of(Rule& rule, const AgentRecord& agent) {
  const std::string* value = attribute_of(agent, rule.spec.attribute);
  if (value == nullptr) return 0;
  const auto new_group = [&rule](bool matches) {
    rule.groups.push_back({.has_value = true, .matches = matches});
    return static_cast<std::uint32_t>(rule.groups.size() - 1);
  };
  if (is_about_agent(rule.spec.rule)) {
    const auto fits = [&rule](const std::string& text) {
      return rule.spec.rule == Operator::is ? text == rule.spec.value : rule.pattern->matches(text);
    };
    const std::string* other = other_hostname(agent, rule.spec.attribute);
    const bool fits_any = fits(*value) || (other != nullptr && fits(*other));
    const bool matches = fits_any == (rule.spec.rule != Operator::unlike);
    if (rule.groups.size() == 1) {
      new_group(false);
      new_group(true);
    }
    return matches ? 2 : 1;
  }
  const auto known = rule.values.find(*value);
  if (known != rule.values.end()) return known->second;
  return rule.values.emplace(*value, new_group(false)).first->second;
}

PlacementRules::Class PlacementRules::class_of(const AgentRecord& agent) {
  std::vector<std::uint32_t> groups;
  groups.reserve(rules_.size());
  for (Rule& rule : rules_) groups.push_back(group_of(rule, agent));
  const auto [known, is_new] =
      class_by_groups_.try_emplace(groups, static_cast<Class>(classes_.size()));
  if (is_new) classes_.push_back(std::move(groups));
  return known->second;
}

void PlacementRules::count(Rule& rule, Group& group, std::int32_t own, std::int32_t others) {
  const Group before = group;
  group.own += static_cast<std::uint32_t>(own);
  group.others += static_cast<std::uint32_t>(others);
  rule.own += static_cast<std::uint32_t>(own);
  rule.others += static_cast<std::uint32_t>(others);
  if (!group.is_open) return;
  rule.own_levels.move(before.own, group.own);
  rule.all_levels.move(before.own + before.others, group.own + group.others);
}

// Returns true if the fewest tasks of any value have changed.
bool PlacementRules::update_least(Rule& rule) {
  const std::pair before{rule.own_min, rule.all_min};
  rule.own_min = rule.own_levels.least();
  rule.all_min = rule.all_levels.least();
  const bool has_changed = before != std::pair{rule.own_min, rule.all_min};
  if (has_changed) ++improvements_;
  return has_changed;
}

void PlacementRules::add_tasks(Class number, const JobSpec& of, std::size_t stage,
                               std::int32_t tasks) {
  const bool is_own = of.id == job_.id && stage == stage_;
  const bool is_version = is_other_version(of, job_);
  for (std::size_t i = 0; i < rules_.size(); ++i) {
    Rule& rule = rules_[i];
    const std::uint32_t index = classes_[number][i];
    if (index == 0) continue;  // Agents without the attribute have nothing in common.
    Group& group = rule.groups[index];
    const bool is_first = rule.spec.rule == Operator::same && rule.own == 0;
    if (is_own || is_version) count(rule, group, is_own ? tasks : 0, is_own ? 0 : tasks);
    if ((is_first && (is_own || is_version)) || tasks < 0) ++improvements_;
    if (group.is_open) update_least(rule);
    if (is_version || !names_job(rule.spec.rule) || !is_called(of, rule.spec.value)) continue;
    if (group.named == 0) ++improvements_;
    group.named += static_cast<std::uint32_t>(tasks);
    rule.named += static_cast<std::uint32_t>(tasks);
  }
}

void PlacementRules::add_room(Class number, std::uint32_t tasks) {
  for (std::size_t i = 0; i < rules_.size(); ++i) {
    rules_[i].groups[classes_[number][i]].room += tasks;
  }
}

bool PlacementRules::set_open(const std::vector<bool>& is_open) {
  std::vector<std::pair<std::uint32_t, std::uint32_t>> before;
  for (Rule& rule : rules_) {
    before.emplace_back(rule.own_min, rule.all_min);
    rule.own_min = rule.all_min = UINT32_MAX;  // So it forbids nothing below.
    rule.own_levels.clear();
    rule.all_levels.clear();
    for (Group& group : rule.groups) group.is_open = false;
  }
  std::vector<Class> open;
  for (Class number = 0; number < is_open.size(); ++number) {
    if (is_open[number] && !judge(number).broken) open.push_back(number);
  }
  bool has_changed = false;
  for (std::size_t i = 0; i < rules_.size(); ++i) {
    Rule& rule = rules_[i];
    if (rule.spec.rule != Operator::spread) continue;
    for (Class number : open) {
      const std::uint32_t index = classes_[number][i];
      Group& group = rule.groups[index];
      if (index == 0 || std::exchange(group.is_open, true)) continue;
      rule.own_levels.add(group.own);
      rule.all_levels.add(group.own + group.others);
    }
    update_least(rule);
    has_changed = has_changed || before[i] != std::pair{rule.own_min, rule.all_min};
  }
  return has_changed;
}

bool PlacementRules::holds(const Rule& rule, const Group& group, bool with_others) const {
  const std::uint32_t here = group.own + (with_others ? group.others : 0);
  switch (rule.spec.rule) {
    case Operator::is:
    case Operator::like:
    case Operator::unlike: return group.matches;
    case Operator::unique: return group.has_value && here == 0;
    case Operator::at_most: return group.has_value && here < rule.limit;
    case Operator::same:
      return group.has_value && (here > 0 || rule.own + (with_others ? rule.others : 0) == 0);
    case Operator::spread:
      return group.has_value && here <= (with_others ? rule.all_min : rule.own_min);
    case Operator::near: {
      // The first task of a job that is to be near itself may run anywhere.
      const bool is_first = rule.named == 0 && is_called(job_, rule.spec.value);
      return group.has_value && (group.named > 0 || is_first);
    }
    case Operator::apart: return group.named == 0;
  }
  return true;
}

PlacementRules::Verdict PlacementRules::judge(Class number) const {
  Verdict verdict;
  const std::vector<std::uint32_t>& groups = classes_[number];
  for (std::size_t i = 0; i < rules_.size(); ++i) {
    const Rule& rule = rules_[i];
    const Group& group = rule.groups[groups[i]];
    const bool is_held = holds(rule, group, false);
    if (rule.spec.weight > 0) {
      if (!is_held) verdict.missing += rule.spec.weight;
    } else if (!is_held) {
      verdict.broken = i;
      return verdict;
    } else if (rule.others > 0 && !holds(rule, group, true)) {
      ++verdict.crowded;
    } else if (rule.spec.rule == Operator::same && rule.own == 0 &&
               group.room < job_.stages[stage_].instances) {
      ++verdict.crowded;  // All other tasks will have to follow the first one.
    }
  }
  return verdict;
}

std::string PlacementRules::why(Class number, std::size_t index, const MayName& may_name) const {
  const Rule& rule = rules_[index];
  const std::string attribute = rule.spec.attribute == "agent" ? "id" : rule.spec.attribute;
  const std::string& value = rule.spec.value;
  const bool has_value = rule.groups[classes_[number][index]].has_value;
  if (!has_value && rule.spec.rule != Operator::apart) return "it has no attribute " + attribute;
  const std::string with_same = " on an agent with the same " + attribute;
  switch (rule.spec.rule) {
    case Operator::is: return "its " + attribute + " is not " + value;
    case Operator::like: return "its " + attribute + " does not match " + value;
    case Operator::unlike: return "its " + attribute + " matches " + value;
    case Operator::unique: return "another task of it runs" + with_same;
    case Operator::same: return "its other tasks run on agents with another " + attribute;
    case Operator::spread: return "agents with another " + attribute + " have fewer of its tasks";
    case Operator::at_most: return value + " tasks of it run on agents with the same " + attribute;
    case Operator::near: return "no task of " + value + " runs" + with_same;
    case Operator::apart: break;
  }
  const std::string& other = rule.owner.empty() ? value : rule.owner;
  const bool is_named = may_name && may_name(other);
  return "a task of " + (is_named ? other : "another service") +
         ", which must run apart from it, runs" + with_same;
}

std::string PlacementRules::text_of(std::size_t index) const {
  const PlacementRule& rule = rules_[index].spec;
  std::string text(word_of(rule.rule));
  if (!rule.value.empty()) text += " " + rule.value;
  return text + " (" + rule.attribute + ")";
}

std::optional<std::size_t> PlacementRules::own_index(std::size_t rule) const {
  return rules_[rule].owner.empty() ? std::optional(rule) : std::nullopt;
}

}  // namespace cluster::jobs
