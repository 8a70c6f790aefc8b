#include "master/controllers/services/departures.hpp"

#include <algorithm>
#include <cstddef>
#include <limits>
#include <map>
#include <string>
#include <tuple>
#include <unordered_map>
#include <utility>
#include <vector>

#include "api/model/service_volumes.hpp"
#include "api/rules/placement_rules.hpp"

namespace cluster::services {
namespace {

using Operator = PlacementOperator;

// The wanted instances in the order in which they go. Each call of `prefer` makes a new criterion
// the first one, and the earlier ones decide where it says nothing.
class Order {
 public:
  Order(const ClusterState& state, const Instances& now) {
    std::unordered_map<AgentId, std::size_t> numbers;
    for (const Instance& one : now.all) {
      if (!one.is_wanted) continue;
      const auto [number, is_new] = numbers.try_emplace(one.agent, agents_.size());
      if (is_new) agents_.push_back(state.find(one.agent));
      order_.push_back({.one = &one, .agent = number->second});
    }
    std::ranges::sort(order_, {}, [](const Candidate& candidate) {
      return std::tuple(urgency(candidate), -candidate.one->launched_at.time_since_epoch().count(),
                        -std::int64_t{candidate.one->index});
    });
  }

  // Null stands for instances that were not started.
  const std::vector<const AgentRecord*>& agents() const { return agents_; }

  // `values` has a value for each agent. Instances on agents with the highest value go first.
  void prefer(const std::vector<std::uint64_t>& values) {
    for (Candidate& candidate : order_) candidate.value = values[candidate.agent];
    sort();
  }
  // `groups` has the number of each agent's group. Instances of the largest groups go first; each
  // one that goes makes its group smaller.
  void prefer_largest(const std::vector<std::size_t>& groups) {
    std::vector<std::uint64_t> left(groups.size());
    for (const Candidate& candidate : order_) ++left[groups[candidate.agent]];
    for (Candidate& candidate : order_) candidate.value = left[groups[candidate.agent]]--;
    sort();
  }

  std::vector<const Instance*> instances() const {
    std::vector<const Instance*> all;
    all.reserve(order_.size());
    for (const Candidate& candidate : order_) all.push_back(candidate.one);
    return all;
  }

 private:
  struct Candidate {
    const Instance* one = nullptr;
    std::size_t agent = 0;  // Its index in `agents_`.
    std::uint64_t value = 0;
  };

  // Whatever the criteria say, these differences come first.
  static std::tuple<bool, Instance::Health, bool> urgency(const Candidate& candidate) {
    return {!candidate.one->must_leave, candidate.one->health, candidate.one->is_running};
  }
  void sort() {
    std::ranges::stable_sort(order_, [](const Candidate& a, const Candidate& b) {
      return std::tuple(urgency(a), b.value) < std::tuple(urgency(b), a.value);
    });
  }

  std::vector<const AgentRecord*> agents_;
  std::vector<Candidate> order_;
};

// The agents with the same value of an attribute.
struct Grouping {
  bool is_required = false;  // By a rule that is no preference.
  std::size_t count = 0;
  std::vector<std::size_t> groups{};  // For each agent.
};

Grouping group_by(const PlacementRule& rule, const std::vector<const AgentRecord*>& agents) {
  Grouping grouping{.is_required = rule.weight == 0};
  std::map<std::string, std::size_t> known;
  for (const AgentRecord* agent : agents) {
    const std::string* value =
        agent == nullptr ? nullptr : jobs::attribute_of(*agent, rule.attribute);
    // Agents without the attribute have nothing in common.
    const std::size_t group =
        value == nullptr ? grouping.count : known.try_emplace(*value, grouping.count).first->second;
    grouping.groups.push_back(group);
    grouping.count = std::max(grouping.count, group + 1);
  }
  return grouping;
}

std::vector<Grouping> groupings_of(const StageSpec& stage,
                                   const std::vector<const AgentRecord*>& agents) {
  std::vector<Grouping> all;
  for (const PlacementRule& rule : stage.settings.placement) {
    const bool is_about_groups = rule.rule == Operator::spread || rule.rule == Operator::unique ||
                                 rule.rule == Operator::at_most;
    if (is_about_groups) all.push_back(group_by(rule, agents));
  }
  // The last one decides first: a zone has several racks, and each rack several agents.
  std::ranges::stable_sort(all, [](const Grouping& a, const Grouping& b) {
    return std::pair(a.is_required, b.count) < std::pair(b.is_required, a.count);
  });
  return all;
}

// Returns for each agent the weights of the preferences about it that it does not fulfil.
std::vector<std::uint64_t> misfits_of(const JobSpec& job,
                                      const std::vector<const AgentRecord*>& agents) {
  jobs::PlacementRules rules(job, 0);
  std::vector<std::uint64_t> misfits;
  for (const AgentRecord* agent : agents) {
    if (agent == nullptr) {
      misfits.push_back(0);
      continue;
    }
    // No task is counted, so rules about other tasks say the same of all agents.
    const auto verdict = rules.judge(rules.class_of(*agent));
    misfits.push_back(verdict.broken ? std::numeric_limits<std::uint64_t>::max() : verdict.missing);
  }
  return misfits;
}

bool has_numbered_data(const Instances& now) { return !volumes_of(now.job->spec, 0).empty(); }

std::vector<const Instance*> departure_order(const ClusterState& state, const Instances& now) {
  Order order(state, now);
  if (has_numbered_data(now)) {
    // The next version starts the lowest numbers, and must find the data that was in use.
    std::vector<const Instance*> all = order.instances();
    std::ranges::sort(all, std::ranges::greater(), &Instance::index);
    return all;
  }
  std::vector<std::size_t> agents(order.agents().size());
  for (std::size_t i = 0; i < agents.size(); ++i) agents[i] = i;
  order.prefer_largest(agents);
  const JobSpec& job = now.job->spec;
  if (job.stages.front().settings.placement.empty()) return order.instances();
  const std::vector<Grouping> groupings = groupings_of(job.stages.front(), order.agents());
  const auto required = std::ranges::find(groupings, true, &Grouping::is_required);
  for (auto one = groupings.begin(); one != required; ++one) order.prefer_largest(one->groups);
  order.prefer(misfits_of(job, order.agents()));
  for (auto one = required; one != groupings.end(); ++one) order.prefer_largest(one->groups);
  return order.instances();
}

}  // namespace

SetInstances stop(const ClusterState& state, const Instances& now, const Choice& choice,
                  WallTime at) {
  std::vector<std::uint32_t> chosen;
  for (const Instance& one : now.all) {
    if (one.is_wanted) chosen.push_back(one.index);
  }
  // The order is expensive, and does not matter if all instances go.
  if (std::min({choice.count, choice.ready_max, choice.surplus}) >= chosen.size())
    return want(now, std::move(chosen), false, at);
  chosen.clear();
  std::vector<const Instance*> order = departure_order(state, now);
  // The first ones are those that may go at all.
  std::uint32_t surplus = choice.surplus;
  std::erase_if(order, [&surplus](const Instance* one) {
    if (one->must_leave) return false;
    if (surplus == 0) return true;
    --surplus;
    return false;
  });
  if (!has_numbered_data(now)) std::ranges::stable_sort(order, {}, &Instance::health);
  std::uint32_t ready_left = choice.ready_max;
  for (const Instance* one : order) {
    if (chosen.size() == choice.count) break;
    const bool is_limited = one->health == Instance::Health::ready ||
                            (one->health == Instance::Health::doubtful && choice.keeps_doubtful);
    if (is_limited && ready_left-- == 0) break;
    chosen.push_back(one->index);
  }
  return want(now, std::move(chosen), false, at);
}

}  // namespace cluster::services
