#include "agentlib/monitor/eviction.hpp"

#include <algorithm>

#include "base/task/task_memory.hpp"

namespace cluster::agentlib {

namespace {

constexpr std::int64_t bytes_per_mb = 1 << 20;
constexpr double pressure_max = 10;  // Percent.
constexpr Duration shortage_max = std::chrono::seconds(2);
constexpr double crowded_share = 0.95;
constexpr Duration crowded_max = std::chrono::seconds(10);
constexpr Duration cpu_sample_min = std::chrono::milliseconds(500);
// Tasks can always grow a little, so that they are evicted instead of stalling at the ceiling.
constexpr std::int64_t growth_min = 16 * bytes_per_mb;

double in_seconds(Duration duration) { return std::chrono::duration<double>(duration).count(); }

TaskKey key_of(const TaskUsage& usage) { return {usage.framework, usage.task}; }

std::int64_t used_bytes(const TaskUsage& usage) {
  return static_cast<std::int64_t>(usage.memory_bytes);
}

std::int64_t requested_bytes(const TaskUsage& usage) {
  return mebibytes_to_bytes(memory_request_of(usage.resources));
}

// A task may grow by a tenth before the next measurement, as far as it has reserved that.
std::int64_t margin_bytes(const TaskUsage& usage) {
  return std::clamp<std::int64_t>(requested_bytes(usage) - used_bytes(usage), 0,
                                  used_bytes(usage) / 10);
}

std::int64_t requested_millicpus(const TaskUsage& usage) {
  return (usage.resources.cpus() + usage.resources.scalar(revocable_cpus)).in_thousandths();
}

std::int64_t sum_over(const Eviction::Usages& tasks, std::int64_t (*amount)(const TaskUsage&)) {
  std::int64_t sum = 0;
  for (const TaskUsage& usage : tasks) sum += amount(usage);
  return sum;
}

void throttle_all(const Eviction::Usages& tasks, Eviction::Verdict& verdict) {
  for (const TaskUsage& usage : tasks) verdict.throttled.insert(key_of(usage));
}

}  // namespace

Eviction::Verdict Eviction::judge(Time now, const MachineLoad& load, const Usages& ordinary,
                                  Usages best_effort) {
  const auto earlier = std::exchange(leaving_, {});
  for (const TaskUsage& usage : best_effort) {
    if (earlier.contains(key_of(usage))) leaving_[key_of(usage)] = used_bytes(usage);
  }
  std::erase_if(best_effort, [&](const TaskUsage& one) { return leaving_.contains(key_of(one)); });
  Verdict verdict{.is_under_pressure = !leaving_.empty()};
  if (load.memory_bytes > 0) judge_memory(now, load, ordinary, best_effort, verdict);
  judge_cpus(now, load, ordinary, best_effort, verdict);
  return verdict;
}

Eviction::Room Eviction::memory_room(const MachineLoad& load, const Usages& ordinary,
                                     const Usages& staying) const {
  const auto available = static_cast<std::int64_t>(load.available_bytes);
  const auto reserve =
      std::min(static_cast<std::int64_t>(load.memory_bytes) / 20, 512 * bytes_per_mb);
  Room room{.bytes = available - reserve,
            .why = "the machine has " + std::to_string(available / bytes_per_mb) + " MB left"};
  for (const auto& [key, bytes] : leaving_) room.bytes += bytes;
  room.with_margin = room.bytes - reserve / 2;
  // If all requests fit, the masters would send an evicted task straight back.
  const std::int64_t total = mebibytes_to_bytes(total_.mem());
  if (sum_over(ordinary, requested_bytes) + sum_over(staying, requested_bytes) <= total)
    return room;
  const std::int64_t needed = sum_over(ordinary, used_bytes);
  const std::int64_t left = total - needed - sum_over(staying, used_bytes);
  room.bytes = std::min(room.bytes, left);
  if (const auto safe = left - sum_over(ordinary, margin_bytes); safe < room.with_margin) {
    room.with_margin = safe;
    room.why = "they use " + std::to_string(needed / bytes_per_mb) + " of the agent's " +
               total_.mem().to_string() + " MiB";
  }
  return room;
}

void Eviction::judge_memory(Time now, const MachineLoad& load, const Usages& ordinary,
                            Usages& staying, Verdict& verdict) {
  Room room = memory_room(load, ordinary, staying);
  // With much free memory, stalls come from a task at its own limit, which no eviction helps.
  bool stalls =
      load.memory_pressure >= pressure_max && load.available_bytes < load.memory_bytes / 4;
  const bool is_short = stalls || room.with_margin < 0;
  short_since_ = is_short ? std::min(short_since_, now) : time_never;
  if (is_short) verdict.is_under_pressure = true;
  if (ordinary.empty() && staying.size() <= 1) return;  // There is nobody to protect.
  std::int64_t ceiling = sum_over(staying, used_bytes) + std::max(room.bytes, growth_min);
  for (const auto& [key, bytes] : leaving_) ceiling += bytes;
  verdict.memory_ceiling = static_cast<std::uint64_t>(ceiling);
  if (!is_short) return;
  if (room.bytes >= 0 && now - short_since_ < shortage_max) return throttle_all(staying, verdict);
  while (!staying.empty() && (std::exchange(stalls, false) || room.with_margin < 0)) {
    const auto victim = std::ranges::max_element(staying, {}, [](const TaskUsage& usage) {
      return std::pair(used_bytes(usage) > requested_bytes(usage), used_bytes(usage));
    });
    evict(staying, victim, "other tasks need the memory: " + room.why, verdict);
    room = memory_room(load, ordinary, staying);
  }
  short_since_ = time_never;
}

void Eviction::judge_cpus(Time now, const MachineLoad& load, const Usages& ordinary,
                          Usages& staying, Verdict& verdict) {
  measure_cpus(now, load, ordinary);
  if (crowded_since_ == time_never) return;
  const std::int64_t unreserved = std::max<std::int64_t>(
      total_.cpus().in_thousandths() - sum_over(ordinary, requested_millicpus), 0);
  const auto is_overcommitted = [&] { return sum_over(staying, requested_millicpus) > unreserved; };
  if (now - crowded_since_ < crowded_max) {
    if (is_overcommitted()) throttle_all(staying, verdict);
    return;
  }
  verdict.is_under_pressure = true;
  while (is_overcommitted()) {
    evict(staying, std::ranges::max_element(staying, {}, requested_millicpus),
          "other tasks need all processors", verdict);
  }
}

void Eviction::measure_cpus(Time now, const MachineLoad& load, const Usages& ordinary) {
  if (sampled_at_ != time_never && now - sampled_at_ < cpu_sample_min) return;
  const Time began = std::exchange(sampled_at_, now);
  const auto before = std::exchange(cpu_times_, {});
  Duration used{};
  for (const TaskUsage& usage : ordinary) {
    const Duration time = usage.cpu_user + usage.cpu_system;
    cpu_times_[key_of(usage)] = time;
    if (const auto known = before.find(key_of(usage)); known != before.end())
      used += std::max(time - known->second, Duration{});
  }
  const double cpus = std::min(total_.cpus().to_double(), load.cpus);
  const bool is_crowded =
      used > Duration{} && in_seconds(used) >= crowded_share * cpus * in_seconds(now - began);
  crowded_since_ = is_crowded ? std::min(crowded_since_, began) : time_never;
}

void Eviction::evict(Usages& staying, Usages::iterator victim, std::string why, Verdict& verdict) {
  const TaskKey key = key_of(*victim);
  leaving_[key] = used_bytes(*victim);
  verdict.throttled.erase(key);  // It needs the processor to stop cleanly.
  verdict.victims.push_back({.key = key, .why = std::move(why)});
  staying.erase(victim);
}

}  // namespace cluster::agentlib
