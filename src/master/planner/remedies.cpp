#include "master/planner/remedies.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "base/task/task_ports.hpp"
#include "base/task/task_settings_fields.hpp"

namespace cluster::planner {
namespace {

constexpr std::size_t tries_max = 20;  // For each kind of change.

using Amounts = std::map<std::string, Scalar>;

// "200 MB less memory and 0.5 cpus less"
std::string text_of(const Amounts& amounts) {
  std::string text;
  for (const auto& [name, amount] : amounts) {
    const std::string number = (text.empty() ? "" : " and ") + amount.to_string();
    const bool is_size = name == "mem" || name == "disk";
    text += is_size ? number + " MB less " + (name == "mem" ? "memory" : "disk space")
                    : number + " " + name + " less";
  }
  return text;
}

// Returns how much of which resource is missing. None: it is no amount but, for example, a port.
std::optional<Amounts> missing_in(const Resources& free, const Resources& need) {
  Amounts missing;
  Resources rest = need;
  for (const auto& [name, value] : need.values()) {
    const auto* amount = std::get_if<Scalar>(&value);
    if (amount == nullptr) continue;
    if (*amount > free.scalar(name)) missing[name] = *amount - free.scalar(name);
    rest.set(name, Scalar());
  }
  if (!free.contains(rest)) return std::nullopt;
  return missing;
}

// The agents that lack only resources, with what they lack, the least first.
std::vector<Amounts> shortages(const StageCheck& check, const std::vector<Finding>& findings) {
  std::vector<Amounts> all;
  for (const Finding& finding : findings) {
    if (finding.obstacle != Obstacle::room && finding.obstacle != Obstacle::size) continue;
    const Resources& need = check.stage().resources;
    const auto missing = missing_in(check.free_on(finding.agent->id), need);
    if (missing && !missing->empty()) all.push_back(*missing);
  }
  // Compares the largest share of a resource that is missing.
  const auto share = [&](const Amounts& missing) {
    double most = 0;
    for (const auto& [name, amount] : missing) {
      most = std::max(most, amount.to_double() / check.stage().resources.scalar(name).to_double());
    }
    return std::pair(missing.size(), most);
  };
  std::ranges::stable_sort(all, {}, share);
  return all;
}

std::string names_of_agents(const std::vector<const AgentRecord*>& agents) {
  if (agents.size() == 1) return "agent " + agents.front()->id.value();
  if (agents.size() > 3) return std::to_string(agents.size()) + " agents";
  std::string text = "agents ";
  for (std::size_t i = 0; i < agents.size(); ++i) {
    if (i > 0) text += i + 1 == agents.size() ? " and " : ", ";
    text += agents[i]->id.value();
  }
  return text;
}

void add_smaller_task(StageCheck& check, const std::vector<Finding>& findings,
                      std::vector<std::string>& changes) {
  const std::vector<Amounts> all = shortages(check, findings);
  for (std::size_t i = 0; i < std::min(all.size(), tries_max); ++i) {
    JobSpec smaller = check.job();
    for (StageSpec& stage : smaller.stages) {
      if (stage.name != check.stage().name) continue;
      for (const auto& [name, amount] : all[i]) {
        stage.resources.set(name, stage.resources.scalar(name) - amount);
      }
      // A task without a resource that it asked for would hardly be the same.
      const bool is_left = std::ranges::all_of(
          all[i], [&](const auto& one) { return stage.resources.scalar(one.first) > Scalar(); });
      if (!is_left || !check.would_run({.job = &smaller, .repaired = {}, .added_like = {}})) break;
      changes.push_back("let it ask for " + text_of(all[i]));
      return;
    }
  }
}

void add_other_class(const StageCheck& check, const std::vector<Finding>& findings,
                     std::vector<std::string>& changes) {
  const auto helps = [&](TaskClass other) {
    return std::ranges::any_of(findings, [&](const Finding& finding) {
      return finding.obstacle == Obstacle::room &&
             jobs::has_room_for(check.stage(), check.room_with_class(finding.agent->id, other));
    });
  };
  const TaskClass own = check.stage().settings.task_class;
  if (own == TaskClass::best_effort) return;
  const bool is_service = check.job().kind == JobKind::service;
  if (is_service && own == TaskClass::standard && !helps(TaskClass::batch) &&
      helps(TaskClass::production))
    changes.emplace_back("let it preempt batch tasks: class = \"production\"");
  if (is_service) return;
  if (!may_evict(check.stage()) && helps(TaskClass::batch))
    changes.emplace_back("let it preempt best-effort tasks: class = \"batch\"");
  if (helps(TaskClass::best_effort))
    changes.emplace_back("let it use reserved but idle capacity: class = \"best-effort\"");
}

void add_other_resources(StageCheck& check, std::vector<std::string>& changes) {
  const StageSpec& own = check.stage();
  if (own.settings.reserved == ReservedResources::prefer ||
      (own.settings.role.empty() && !uses_reserved(own)))
    return;
  JobSpec wider = check.job();
  for (StageSpec& stage : wider.stages) stage.settings.reserved = ReservedResources::prefer;
  if (!check.would_run({.job = &wider, .repaired = {}, .added_like = {}})) return;
  changes.emplace_back(
      "let it use both unreserved resources and those of its role: reserved = \"prefer\"");
}

void add_repairs(StageCheck& check, const std::vector<Finding>& findings,
                 std::vector<std::string>& changes) {
  std::size_t tries = 0;
  for (const Finding& finding : findings) {
    const bool is_out =
        finding.obstacle == Obstacle::out_of_service || finding.obstacle == Obstacle::unusable;
    if (!is_out || ++tries > tries_max) continue;
    const AgentRecord& agent = *finding.agent;
    if (agent.service == AgentRecord::Service::draining) continue;  // It is meant to be empty.
    if (!check.would_run({.job = nullptr, .repaired = agent.id, .added_like = {}})) continue;
    if (finding.is_down) {
      changes.push_back("end the maintenance: `cluster agents maintain --cancel " +
                        agent.id.value() + "`");
      return;
    }
    const bool is_reactivated = agent.service != AgentRecord::Service::active;
    const std::string name = "agent " + agent.id.value();
    changes.push_back(is_reactivated ? "reactivate " + name + ": `cluster agents reactivate " +
                                           agent.id.value() + "`"
                                     : "repair " + name + ": " + finding.why);
    return;
  }
}

void add_softer_rules(StageCheck& check, const std::vector<Finding>& findings,
                      std::vector<std::string>& changes) {
  std::vector<bool> was_tried(check.stage().settings.placement.size());
  for (const Finding& finding : findings) {
    if (!finding.rule || was_tried[*finding.rule]) continue;
    was_tried[*finding.rule] = true;
    JobSpec softer = check.job();
    for (StageSpec& stage : softer.stages) {
      if (stage.name == check.stage().name) stage.settings.placement[*finding.rule].weight = 1;
    }
    if (!check.would_run({.job = &softer, .repaired = {}, .added_like = {}})) continue;
    const PlacementRule& rule = check.stage().settings.placement[*finding.rule];
    changes.push_back("make the placement rule \"" + std::string(word_of(rule.rule)) + "\" for " +
                      rule.attribute + " a preference: weight = 1");
  }
}

void add_agent(StageCheck& check, const std::vector<Finding>& findings,
               std::vector<std::string>& changes) {
  std::size_t tries = 0;
  for (const Finding& finding : findings) {
    if (finding.obstacle == Obstacle::away || ++tries > tries_max) continue;
    const AgentId& id = finding.agent->id;
    if (!check.would_run({.job = nullptr, .repaired = {}, .added_like = id})) continue;
    changes.push_back("add an agent like " + id.value() + ", with " +
                      finding.agent->total.to_string());
    return;
  }
}

}  // namespace

std::vector<std::string> reasons_of(const StageCheck& check, const std::vector<Finding>& findings) {
  std::map<std::string, std::vector<const AgentRecord*>> agents;
  for (const Finding& finding : findings) {
    if (finding.obstacle == Obstacle::none) continue;
    std::string why = finding.why;
    if (finding.obstacle == Obstacle::size) {
      const StageSpec& stage = check.stage();
      const bool lacks_ports =
          count_ports(finding.agent->total) == 0 &&
          (count_ports(stage.resources) > 0 || !stage.settings.network.ports.empty());
      why = lacks_ports ? "it offers no ports: add ports:[31000-32000] to its --resources"
                        : "it is too small";
    }
    if (finding.obstacle == Obstacle::room) {
      const auto missing = missing_in(check.free_on(finding.agent->id), check.stage().resources);
      why = "too little is free";
      if (missing && !missing->empty()) {
        // The amounts differ from agent to agent, so only the names are part of the reason.
        why = is_best_effort(check.stage()) ? "too little is free or reclaimable of "
                                            : "too little is free of ";
        for (const auto& [name, amount] : *missing) {
          why += (why.ends_with(' ') ? "" : " and ") + (name == "mem" ? "memory" : name);
        }
      } else {
        why = missing ? "it has too few free ports" : "the ports that it needs are taken";
      }
    }
    agents[why].push_back(finding.agent);
  }
  std::vector<std::pair<std::size_t, std::string>> lines;
  for (const auto& [why, its] : agents)
    lines.emplace_back(its.size(), names_of_agents(its) + ": " + why);
  std::ranges::stable_sort(lines, std::greater<>(), &std::pair<std::size_t, std::string>::first);
  std::vector<std::string> reasons;
  for (auto& [count, line] : lines) reasons.push_back(std::move(line));
  if (findings.empty()) reasons.emplace_back("no agents are registered");
  return reasons;
}

std::vector<std::string> remedies_for(StageCheck& check, const std::vector<Finding>& findings) {
  std::vector<std::string> changes;
  add_smaller_task(check, findings, changes);
  add_other_class(check, findings, changes);
  add_other_resources(check, changes);
  add_repairs(check, findings, changes);
  add_softer_rules(check, findings, changes);
  add_agent(check, findings, changes);
  return changes;
}

}  // namespace cluster::planner
