#include "master/parts/agent_health.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "master/shared_problems.hpp"

namespace cluster::master {
namespace {

constexpr Duration pause_first = std::chrono::seconds(1);
constexpr Duration pause_max = std::chrono::minutes(5);
constexpr Duration unclear_pause_max = std::chrono::seconds(10);

}  // namespace

void AgentHealth::report(std::vector<wire::AgentProblem> problems, Time now) {
  const bool was_blocked = says_blocked();
  reported_ = std::move(problems);
  if (!was_blocked || says_blocked()) return;
  end_pause(now);
  failures_ = std::min(failures_, 1u);
}

bool AgentHealth::says_blocked() const {
  return std::ranges::any_of(reported_, &wire::AgentProblem::blocks_launches);
}

void AgentHealth::launch_failed(const TaskStatus& status, const std::string& owner, Time now) {
  why_ = status.message.empty() ? status.reason : status.message;
  if (status.reason == wire::dropped_source) {  // Other agents may reach the server.
    failures_ = std::max(failures_, 1u);
    return;
  }
  if (is_paused(now)) return;
  if (!owner.empty() && (suspect_.empty() || suspect_ == owner)) {
    suspect_ = owner;
    failures_ = std::max(failures_, 1u);
    return;
  }
  suspect_.clear();
  const Duration longest = status.reason == wire::dropped_unclear ? unclear_pause_max : pause_max;
  Duration pause = pause_first;
  for (std::uint32_t i = 0; i < failures_ && pause < longest; ++i) pause *= 2;
  paused_until_ = now + std::min(pause, longest);
  ++failures_;
}

bool AgentHealth::is_blocked(Time now) const { return is_paused(now) || says_blocked(); }

const wire::AgentProblem* AgentHealth::disk_fault() const {
  const auto found = std::ranges::find_if(reported_, wire::is_disk_fault);
  return found == reported_.end() ? nullptr : &*found;
}

std::string AgentHealth::caution(bool hides_tasks) const {
  if (failures_ > 0 && hides_tasks) return shared_message({.kind = problem_launches});
  if (failures_ > 0) return "the last launch on it failed: " + why_;
  const auto own = std::ranges::find(reported_, std::string(), &wire::AgentProblem::peer);
  if (own == reported_.end()) return {};
  return hides_tasks ? shared_message(*own) : own->message;
}

std::vector<wire::AgentProblem> AgentHealth::problems(Time now) const {
  std::vector<wire::AgentProblem> all = reported_;
  if (failures_ == 0) return all;
  std::string text = "the last launch failed: " + why_;
  if (is_paused(now)) {
    const auto left = std::chrono::ceil<std::chrono::seconds>(paused_until_ - now);
    text += "; the next is tried in " + std::to_string(left.count()) + " s";
  }
  all.push_back(
      {.kind = problem_launches, .message = std::move(text), .blocks_launches = is_paused(now)});
  return all;
}

}  // namespace cluster::master
