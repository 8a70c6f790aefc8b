// Ordered services: their instances have fixed numbers, and start, stop and are replaced one by
// one.
//
// An instance of another version gets a number only after the end of the old one was committed, so
// the two never write to the volumes of that number at the same time.
#include <algorithm>
#include <ranges>

#include "master/controllers/services/round.hpp"
#include "master/service_rules/rollout.hpp"

namespace cluster::services {

// A number, and the instance that has it.
struct ServiceCore::Number {
  std::uint32_t index = 0;
  std::uint32_t goal = 0;     // The version that it should have; 0: the number is not needed.
  std::uint32_t version = 0;  // That of the instance.
  const Instance* instance = nullptr;  // None: no instance is wanted.
  const Instance* old = nullptr;       // It is not wanted any more, and may still run.

  bool is_ready() const {
    return instance != nullptr && instance->health == Instance::Health::ready;
  }
  // True if too few of the `ready` instances would be left without this one. One more than
  // `healthy` allows may be missing, or none could ever be replaced.
  bool is_missed(std::uint32_t ready, std::uint32_t healthy, std::uint32_t wanted) const {
    const std::uint32_t others = ready - (is_ready() ? 1 : 0);
    return instance != nullptr && instance->health != Instance::Health::down &&
           others < std::min(healthy, wanted - std::min(wanted, 1u));
  }
};

std::vector<ServiceCore::Number> ServiceCore::numbers_of(const Round& round) const {
  std::uint32_t needed = 0;
  if (!round.service.is_stopping) {
    for (const Goal& goal : round.goals) needed += goal.count;
  }
  std::vector<Number> numbers(needed);
  for (const auto& [version, now] : round.versions) {
    for (const Instance& one : now.all) {
      if (one.index >= numbers.size()) numbers.resize(one.index + 1);
      Number& number = numbers[one.index];
      if (one.is_wanted) {
        number.version = version;
        number.instance = &one;
      } else {
        number.old = &one;
      }
    }
  }
  for (std::uint32_t i = 0; i < numbers.size(); ++i) numbers[i].index = i;
  // Instances that have the new version keep it. After that, the lowest numbers get it.
  Goal fresh = round.goals.front();
  for (const bool has_it : {true, false}) {
    for (Number& number : numbers | std::views::take(needed)) {
      if (fresh.count == 0 || number.goal != 0 || (number.version == fresh.version) != has_it) {
        continue;
      }
      number.goal = fresh.version;
      --fresh.count;
    }
  }
  for (Number& number : numbers | std::views::take(needed)) {
    if (number.goal == 0) number.goal = round.goals.back().version;
  }
  return numbers;
}

// Makes the next change, if one is possible now. Returns true if it has proposed something.
bool ServiceCore::adjust_in_order(Round& round) {
  const std::vector<Number> numbers = numbers_of(round);
  const auto ready = static_cast<std::uint32_t>(std::ranges::count_if(numbers, &Number::is_ready));
  const std::uint32_t wanted = round.service.instances;
  const std::uint32_t healthy = ready_min(round.settings().deployment, wanted);
  round.live.is_healthy = ready >= healthy;
  round.is_even = std::ranges::all_of(numbers, [](const Number& number) {
    return number.version == number.goal && number.old == nullptr &&
           (number.instance == nullptr || !number.instance->must_leave);
  });
  const auto set = [&](std::uint32_t version, const Number& number, bool is_wanted) {
    propose(round, want(*round.find(version), {number.index}, is_wanted, round.at.wall));
    return true;
  };

  for (const Number& number : numbers | std::views::reverse) {
    if (number.goal != 0) continue;
    if (number.instance != nullptr) return set(number.version, number, false);
    if (number.old != nullptr && number.old->is_running) return false;
  }
  // Members that have data may be ready only with a quorum, so they do not wait for each other.
  const std::vector<VolumeHome>& homes = homes_.of(round.name).volumes.homes;
  for (const Number& number : numbers) {
    if (number.instance != nullptr || number.old != nullptr || round.find(number.goal) == nullptr)
      continue;
    const bool has_data =
        std::ranges::binary_search(homes, number.index, {}, &VolumeHome::instance);
    if (has_data || round.settings().parallel_start) return set(number.goal, number, true);
  }
  for (const Number& number : numbers) {
    if (number.goal == 0) continue;
    if (number.instance == nullptr) {
      if (number.old == nullptr) {
        return round.find(number.goal) != nullptr && set(number.goal, number, true);
      }
      if (number.old->is_running) return false;
      continue;  // Its agent cannot be reached, so the others do not wait for it.
    }
    const Instance& instance = *number.instance;
    const bool is_replaced = number.version != number.goal;
    if (is_replaced || (instance.must_leave && !leaves_with_volumes(round, instance.agent))) {
      const bool may_still_write = !instance.agent.empty() && !instance.is_running;
      if (may_still_write || number.is_missed(ready, healthy, wanted)) continue;
      if (is_replaced) return set(number.version, number, false);
      return kill(round, *round.find(number.version), number.index);
    }
    const Instances& version = *round.find(number.version);
    const bool waits = !number.is_ready() && !waits_for_agent(version, instance) &&
                       !round.tolerates(state_, version, instance);
    if (waits) return false;
  }
  return false;
}

// True if enough others are ready while this instance does not run.
bool ServiceCore::can_spare(const Round& round, std::uint32_t index) const {
  const std::vector<Number> numbers = numbers_of(round);
  if (index >= numbers.size()) return true;
  const auto ready = static_cast<std::uint32_t>(std::ranges::count_if(numbers, &Number::is_ready));
  const std::uint32_t wanted = round.service.instances;
  return !numbers[index].is_missed(ready, ready_min(round.settings().deployment, wanted), wanted);
}

// True if the instance can't run at present because its volumes are on an agent that is away or out
// of service.
bool ServiceCore::waits_for_agent(const Instances& version, const Instance& instance) const {
  if (!instance.agent.empty()) return !instance.is_running;
  const std::optional<AgentId> home = homes_.home_of(version.job->spec, instance.index);
  const AgentRecord* agent = home ? state_.find(*home) : nullptr;
  return home && (agent == nullptr || agent->state != AgentRecord::State::registered ||
                  agent->service != AgentRecord::Service::active);
}

// Kills the task of an instance that stays wanted. Returns false if that was requested already.
bool ServiceCore::kill(Round& round, const Instances& version, std::uint32_t index) {
  const TaskKey key{jobs_framework(), version.job->tasks.front()[index].task};
  const TaskRecord* task = state_.find(key);
  if (task == nullptr || task->kill_requested) return false;
  propose(round, KillTask{key});
  return true;
}

}  // namespace cluster::services
