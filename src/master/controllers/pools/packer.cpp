#include "master/controllers/pools/packer.hpp"

#include <algorithm>
#include <cmath>
#include <iterator>
#include <tuple>
#include <variant>

#include "api/model/job_reserves.hpp"
#include "api/model/pool.hpp"
#include "base/check.hpp"
#include "base/task/task_ports.hpp"

namespace cluster::pools {
namespace {

// A filling tries the largest and the smallest groups until so many have not fitted, so that its
// time does not depend on the number of jobs.
constexpr int misses_max = 64;
constexpr double price_min = 1e-9;  // Free machines are compared by their size.

const StageSpec& stage_of(const Need& need) { return need.job->stages[need.stage]; }

bool is_about_host(const PlacementRule& rule) {
  return rule.attribute == "hostname" || rule.attribute == "agent" ||
         rule.attribute == pool_machine_attribute;
}

bool counts_tasks(const PlacementRule& rule) {
  return rule.weight == 0 && rule.rule != PlacementOperator::is &&
         rule.rule != PlacementOperator::like && rule.rule != PlacementOperator::unlike;
}

// Returns the agent of each launched task.
std::vector<const AgentRecord*> agents_of_tasks(const ClusterState& state, const JobTasks& tasks,
                                                const std::set<AgentId>& leaving) {
  std::vector<const AgentRecord*> agents;
  tasks.for_each_run([&](std::size_t, std::size_t, const JobTask& one) {
    if (one.state != JobTask::State::launched) return;
    const TaskRecord* task = state.find(TaskKey{jobs_framework(), one.task});
    const AgentRecord* agent = task == nullptr ? nullptr : state.find(task->agent);
    if (agent != nullptr && !leaving.contains(agent->id)) agents.push_back(agent);
  });
  return agents;
}

double dominant_share(const std::vector<std::int64_t>& part, const std::vector<std::int64_t>& all) {
  double share = 1e-6;
  for (std::size_t i = 0; i < part.size(); ++i) {
    if (all[i] > 0)
      share = std::max(share, static_cast<double>(part[i]) / static_cast<double>(all[i]));
  }
  return share;
}

}  // namespace

Packer::Packer(const Workload& workload, const ClusterState& state, const std::vector<Need>& needs,
               const std::vector<Offer>& offers, const std::set<AgentId>& leaving)
    : offers_(offers), candidates_(offers.size()) {
  for (const Need& need : needs) {
    for (const auto& [name, value] : stage_of(need).resources.values()) {
      const auto is_offered = [&key = name](const Offer& offer) {
        return offer.agent.total.values().contains(key);
      };
      if (std::holds_alternative<Scalar>(value) && std::ranges::count(names_, name) == 0 &&
          (offers.empty() || std::ranges::any_of(offers, is_offered)))
        names_.push_back(name);
    }
  }
  for (const Offer& offer : offers)
    totals_.push_back(amounts_of(offer.agent.total, count_ports(offer.agent.total)));
  groups_.reserve(needs.size());
  for (const Need& need : needs) {
    const StageSpec& stage = stage_of(need);
    Group group{.need = need,
                .filters = {*need.job, need.stage},
                .amounts = amounts_of(stage.resources, stage.settings.network.ports.size())};
    // A job that stands in for others has their ports, but not their network mode.
    if (!need.features.empty()) group.filters.set_needs(need.features);
    for (std::size_t i = 0; i < offers.size(); ++i) {
      const Offer& offer = offers[i];
      const std::uint32_t most = capacity_on(group, offer.agent, offer.features, offer.agent.total);
      if (most == 0) continue;
      candidates_[i].push_back({groups_.size(), most});
      const double value =
          std::max(offer.price, price_min) * dominant_share(group.amounts, totals_[i]);
      group.value = group.value == 0 ? value : std::min(group.value, value);
    }
    add_rules(group, state, workload.jobs_that_keep_apart(), leaving);
    if (group.rules && !group.rules->names().empty()) observers_.push_back(groups_.size());
    order_.push_back(groups_.size());
    groups_.push_back(std::move(group));
  }
  std::ranges::stable_sort(order_, {}, [this](std::size_t i) { return -groups_[i].value; });
  for (Candidates& its : candidates_) {
    its.sort([this](const Candidate& a, const Candidate& b) {
      return groups_[a.group].value > groups_[b.group].value;
    });
  }
}

std::uint32_t Packer::capacity_on(const Group& group, const AgentRecord& agent,
                                  const std::vector<AgentFeature>& features,
                                  const Resources& free) {
  const Need& need = group.need;
  // `free` is unreserved.
  const bool suits = !uses_only_reserved(stage_of(need)) &&
                     group.filters.judge({agent, &features, &free}, jobs::of_standing).fits();
  return suits ? jobs::capacity_for(stage_of(need), free) : 0;
}

Packer::Amounts Packer::amounts_of(const Resources& resources, std::size_t ports) const {
  Amounts amounts;
  for (const std::string& name : names_) amounts.push_back(resources.scalar(name).in_thousandths());
  amounts.push_back(static_cast<std::int64_t>(ports));
  return amounts;
}

// The rule `spread` compares only values that exist, so it becomes a limit for each value here.
// Spreading over hosts buys no machine, but no machine is given up against it either.
void Packer::add_rules(Group& group, const ClusterState& state,
                       const std::vector<const JobSpec*>& apart,
                       const std::set<AgentId>& leaving) const {
  const Need& need = group.need;
  if (apart.empty() && std::ranges::none_of(stage_of(need).settings.placement, counts_tasks))
    return;
  const auto running = agents_of_tasks(state, state.find(need.job->id)->tasks[need.stage], leaving);
  const auto job = std::make_shared<JobSpec>(*need.job);
  std::vector<PlacementRule>& placement = job->stages[need.stage].settings.placement;
  std::erase_if(placement, [&](const PlacementRule& rule) {
    return !counts_tasks(rule) ||
           (rule.rule == PlacementOperator::spread && is_about_host(rule) && leaving.empty());
  });
  for (PlacementRule& rule : placement) {
    group.needs_one_machine |= rule.rule == PlacementOperator::same && is_about_host(rule) &&
                               (stage_of(need).settings.gang || job->kind == JobKind::service);
    if (rule.rule != PlacementOperator::spread) continue;
    rule.rule = PlacementOperator::at_most;
    rule.value =
        std::to_string(is_about_host(rule) ? 1 : spread_limit(group, rule.attribute, running));
  }
  group.ruled = job;
  jobs::PlacementRules& checks = group.rules.emplace(*job, need.stage);
  for (const JobSpec* other : apart) checks.add_from(*other);
  if (checks.empty()) return group.rules.reset();
  if (checks.names().empty()) {
    for (const AgentRecord* agent : running)
      checks.add_tasks(checks.class_of(*agent), *job, need.stage, 1);
    return;
  }
  for (const auto& [id, other] : state.jobs()) {
    if (is_terminal(other.state) || !checks.counts(other.spec)) continue;
    for (std::size_t i = 0; i < other.tasks.size(); ++i) {
      for (const AgentRecord* agent : agents_of_tasks(state, other.tasks[i], leaving))
        checks.add_tasks(checks.class_of(*agent), other.spec, i, 1);
    }
  }
}

// Divides the tasks evenly among the values that new machines can have.
std::uint32_t Packer::spread_limit(const Group& group, const std::string& attribute,
                                   const std::vector<const AgentRecord*>& running) const {
  std::set<std::string> values;
  for (const Offer& offer : offers_) {
    const std::string* value = jobs::attribute_of(offer.agent, attribute);
    if (value != nullptr && capacity_on(group, offer.agent, offer.features, offer.agent.total) > 0)
      values.insert(*value);
  }
  if (values.empty()) return 1;
  std::size_t tasks = group.need.count;
  for (const AgentRecord* agent : running) {
    const std::string* value = jobs::attribute_of(*agent, attribute);
    if (value != nullptr && values.contains(*value)) ++tasks;
  }
  return static_cast<std::uint32_t>((tasks + values.size() - 1) / values.size());
}

void Packer::count(const AgentRecord& agent, std::size_t group, std::int32_t tasks) {
  const Need& need = groups_[group].need;
  const auto tell = [&](std::optional<jobs::PlacementRules>& checks) {
    if (checks && checks->counts(*need.job))
      checks->add_tasks(checks->class_of(agent), *need.job, need.stage, tasks);
  };
  tell(groups_[group].rules);
  for (const std::size_t other : observers_) {
    if (other != group) tell(groups_[other].rules);
  }
}

// Takes room for as many tasks of a group as may run on the agent, and counts them for the rules.
std::uint32_t Packer::place(const AgentRecord& agent, const Candidate& candidate, Amounts& free) {
  Group& group = groups_[candidate.group];
  std::int64_t most = std::min(candidate.count, group.need.count);
  for (std::size_t i = 0; i < free.size() && most > 0; ++i) {
    if (group.amounts[i] * most > free[i]) most = free[i] / group.amounts[i];
  }
  if (most == 0 || (group.needs_one_machine && most < group.need.count)) return 0;
  std::int64_t placed = 0;
  if (group.rules) {
    const auto its_class = group.rules->class_of(agent);
    for (; placed < most && !group.rules->judge(its_class).broken; ++placed)
      count(agent, candidate.group, 1);
  } else {
    placed = most;
    count(agent, candidate.group, static_cast<std::int32_t>(most));
  }
  for (std::size_t i = 0; i < free.size(); ++i) free[i] -= group.amounts[i] * placed;
  return static_cast<std::uint32_t>(placed);
}

// Changes nothing, except that it drops candidates of which no task is left.
Packer::Filling Packer::try_fill(const AgentRecord& agent, Candidates& candidates, Amounts free) {
  Filling filling;
  const auto misses = [&](const Candidate& candidate) {
    const std::uint32_t placed = place(agent, candidate, free);
    if (placed == 0) return !filling.taken.empty();
    filling.taken.push_back({candidate.group, placed});
    filling.value += placed * groups_[candidate.group].value;
    filling.tasks += placed;
    return false;
  };
  auto front = candidates.begin();
  for (int missed = 0; front != candidates.end() && missed < misses_max;) {
    if (groups_[front->group].need.count == 0) {
      front = candidates.erase(front);
    } else if (misses(*front++)) {
      ++missed;
    }
  }
  auto back = candidates.end();
  for (int missed = 0; back != front && missed < misses_max;) {
    if (--back != front && groups_[back->group].need.count == 0) {
      back = candidates.erase(back);
    } else if (misses(*back)) {
      ++missed;
    }
  }
  for (const Candidate& one : filling.taken)
    count(agent, one.group, -static_cast<std::int32_t>(one.count));
  return filling;
}

void Packer::commit(const AgentRecord& agent, const Filling& filling) {
  for (const Candidate& one : filling.taken) {
    Need& need = groups_[one.group].need;
    CLUSTER_CHECK(one.count <= need.count, "a task is placed once", need.job->id);
    need.count -= one.count;
    placed_.insert(need.job->id);
    count(agent, one.group, static_cast<std::int32_t>(one.count));
  }
}

std::optional<Resources> Packer::fill(const AgentRecord& agent,
                                      const std::vector<AgentFeature>& features,
                                      const Resources& free) {
  Candidates candidates;
  for (const std::size_t i : order_) {
    if (groups_[i].need.count == 0) continue;
    if (const std::uint32_t most = capacity_on(groups_[i], agent, features, free))
      candidates.push_back({i, most});
  }
  if (candidates.empty()) return std::nullopt;
  const Filling filling = try_fill(agent, candidates, amounts_of(free, count_ports(free)));
  if (filling.taken.empty()) return std::nullopt;
  commit(agent, filling);
  Resources left = free;
  for (const Candidate& one : filling.taken) {
    for (std::uint32_t i = 0; i < one.count; ++i)
      left -= stage_of(groups_[one.group].need).resources;
  }
  return left;
}

Purchase Packer::buy(const Slots& slots) const {
  Purchase best = Packer(*this).buy_greedily(slots, false);
  if (!best.full.empty() && !best.machines.empty()) {
    Purchase larger = Packer(*this).buy_greedily(slots, true);
    if (larger.left < best.left) best = std::move(larger);
  }
  std::ranges::stable_sort(best.machines, {}, &Offer::price);
  return best;
}

Purchase Packer::buy_greedily(Slots slots, bool prefers_large) {
  std::vector<AgentRecord> agents;
  for (const Offer& offer : offers_) agents.push_back(offer.agent);
  Purchase purchase;
  for (const Group& group : groups_) purchase.left += group.need.count;
  // One machine that is not full may cost less than several that are. These are the alternatives,
  // by the tasks that they leave and their price.
  std::tuple<std::uint64_t, double, std::size_t, const Offer*> ending{purchase.left, 0, 0, nullptr};
  while (purchase.left > 0) {
    const std::string name = "~" + std::to_string(purchase.machines.size());
    Filling best;
    std::size_t chosen = 0;
    double best_score = 0;
    purchase.full.clear();
    for (std::size_t i = 0; i < offers_.size(); ++i) {
      const Offer& offer = offers_[i];
      agents[i].id =
          AgentId(agents[i].hostname = agents[i].attributes[pool_machine_attribute] = name);
      Filling filling = try_fill(agents[i], candidates_[i], totals_[i]);
      if (filling.tasks == 0) continue;
      if (slots[offer.pool] == 0) {
        purchase.full.insert(offer.pool);
        continue;
      }
      ending = std::min(ending, {purchase.left - filling.tasks, purchase.price + offer.price,
                                 purchase.machines.size(), &offer});
      const double yield = filling.value / std::max(offer.price, price_min);
      // The exponents only break ties: for the cheaper machine, or else for the larger one.
      const double score = prefers_large ? filling.value * std::pow(yield, 1e-3)
                                         : yield * std::pow(filling.value, 1e-3);
      if (score <= best_score) continue;
      best_score = score;
      best = std::move(filling);
      chosen = i;
    }
    if (best.tasks == 0) break;
    commit(agents[chosen], best);
    --slots[offers_[chosen].pool];
    purchase.machines.push_back(&offers_[chosen]);
    purchase.price += offers_[chosen].price;
    purchase.left -= best.tasks;
  }
  if (const auto& [left, price, before, last] = ending; last != nullptr) {
    purchase.machines.resize(before);
    purchase.machines.push_back(last);
    purchase.price = price;
    purchase.left = left;
  }
  if (purchase.left == 0) purchase.full.clear();
  purchase.jobs = placed_;
  return purchase;
}

}  // namespace cluster::pools
