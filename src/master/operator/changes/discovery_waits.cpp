#include "master/operator/changes/discovery_waits.hpp"

#include <algorithm>
#include <utility>

namespace cluster::operators {
namespace {

// When no agent has connected for this long, the first pass does not wait for the others.
constexpr Duration return_gap_max = std::chrono::milliseconds(500);
constexpr Duration return_gap_per_agent = std::chrono::milliseconds(1);
// Many agents take longer than `return_max` to connect.
constexpr Duration return_time_per_agent = std::chrono::milliseconds(20);

}  // namespace

DiscoveryWaits::DiscoveryWaits(const ClusterState& state, InstanceTable& instances, Time now,
                               const InstanceLimits& limits, std::uint64_t term)
    : state_(state),
      instances_(instances),
      limits_(limits),
      began_at_(now),
      table_(state, instances),
      polls_(limits),
      mirrors_(state, term),
      connected_at_(now) {}

void DiscoveryWaits::on(Time now, const wire::GetInstances& request, std::stop_token cancel,
                        Reply reply) {
  if (request.mirror) return mirrors_.on(now, request, std::move(reply));
  polls_.on(now, request, std::move(cancel), std::move(reply));
}

void DiscoveryWaits::on_connection(const AgentId& agent) {
  has_connections_ = true;
  table_.mark(agent);
}

// Returns when the agents that are still missing count as absent, unless another one connects. All
// agents get the tasks of absent ones, so giving up too early would overload the leader.
Time DiscoveryWaits::end_of_returns() const {
  const auto agents = std::ssize(state_.agents());
  return std::min(connected_at_ + std::max(return_gap_max, agents * return_gap_per_agent),
                  began_at_ + std::max(limits_.return_max, agents * return_time_per_agent));
}

// Each agent that returns to a new leader would have the groups of all its tasks listed again.
bool DiscoveryWaits::are_agents_returning(Time now, const InstanceSources& sources) {
  if (now >= end_of_returns()) return false;
  for (auto one = state_.agents().lower_bound(awaited_); one != state_.agents().end(); ++one) {
    awaited_ = one->first;
    if (one->second.state == AgentRecord::State::registered && !sources.has_reported(awaited_))
      return true;
  }
  return false;
}

bool DiscoveryWaits::has_round_work() const {
  return polls_.has_batched() || table_.is_marked() || table_.topics().has_changes() ||
         (polls_.has_held() && !instances_.awaits_agents()) || mirrors_.is_held();
}

Time DiscoveryWaits::deadline() const { return std::min(work_deadline(), mirrors_.deadline()); }

Time DiscoveryWaits::work_deadline() const {
  const bool is_urgent = polls_.has_urgent() || mirrors_.needs_pass();
  if (!polls_.has_begun()) return is_urgent ? first_pass_at_ : time_never;
  if (is_urgent || polls_.is_in_pass() || polls_.has_due() || mirrors_.has_due())
    return Time::min();
  return std::min(polls_.next_timer(), has_round_work() ? polls_.next_round() : time_never);
}

std::vector<DiscoveryAnswer> DiscoveryWaits::answer_due(Time now, const InstanceSources& sources) {
  std::vector<DiscoveryAnswer> answers;
  if (work_deadline() <= now) work(now, sources, answers);
  mirrors_.answer_watches(now, answers);
  return answers;
}

void DiscoveryWaits::work(Time now, const InstanceSources& sources,
                          std::vector<DiscoveryAnswer>& answers) {
  if (std::exchange(has_connections_, false)) connected_at_ = now;
  if (!polls_.has_begun() && are_agents_returning(now, sources)) {
    first_pass_at_ = now + limits_.pause;
    return;
  }
  if (!polls_.is_in_pass() && !polls_.has_due() && !mirrors_.has_due()) {
    polls_.begin_pass(now, has_round_work());
    mirrors_.begin_pass();
  }
  std::ptrdiff_t budget = limits_.turn_cost_max;
  if (polls_.is_in_pass() && table_.work(sources, budget)) {
    const std::set<AgentId> changed = table_.take_changed_agents();
    polls_.end_pass(table_.topics(), changed, !instances_.awaits_agents());
    mirrors_.end_pass(changed);
  }
  const Time settled_at = std::max(began_at_ + limits_.return_max, end_of_returns());
  const DiscoverySource source{
      .topics = table_.topics(),
      .projects_for = [this](const AgentId& agent) { return table_.projects_for(agent); },
      .is_known = [this](const AgentId& agent) { return state_.find(agent) != nullptr; },
      .cluster = std::to_string(state_.cluster().value()),
      .held_until = instances_.awaits_agents() ? settled_at : now};
  mirrors_.answer_due(now, source, budget, answers);
  polls_.answer_due(now, source, budget, answers);
  const std::ptrdiff_t cost = limits_.turn_cost_max - budget;
  visits_ += static_cast<std::uint64_t>(cost);
  polls_.rest(now, cost);
}

void DiscoveryWaits::stop(const wire::AdminBody& response) {
  polls_.stop(response);
  mirrors_.stop(response);
}

}  // namespace cluster::operators
