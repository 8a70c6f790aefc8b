#include "master/handover.hpp"

#include <chrono>

namespace cluster::master {
namespace {

// An agent tries all masters in turn, and waits for the leader between two of them.
constexpr Duration report_age_max = std::chrono::seconds(60);
// Counting reads all agents, so a large cluster is counted less often.
constexpr Duration count_pause_per_agent = std::chrono::microseconds(100);
// A new leader may still be busy with the handshakes of agents that have no home.
constexpr Duration admission_time_per_agent = std::chrono::milliseconds(20);

}  // namespace

void Handover::reset(Time now) {
  reports_.clear();
  ignored_until_ = now + agent_timeout_;
}

bool Handover::on_report(Time now, const ClusterState& state, const AgentId& agent) {
  const AgentRecord* record = state.find(agent);
  const Time admitted_at = ignored_until_ + admission_time_per_agent * std::ssize(state.agents());
  if (now < admitted_at || record == nullptr || record->state == AgentRecord::State::gone) {
    return false;
  }
  reports_[agent] = now;
  if (now < next_count_) return false;
  next_count_ = now + count_pause_per_agent * static_cast<Duration::rep>(state.agents().size());
  std::erase_if(reports_, [&](const auto& one) { return one.second + report_age_max < now; });
  std::size_t others = 0;
  for (const auto& [id, other] : state.agents()) {
    if (other.state == AgentRecord::State::registered && !reports_.contains(id)) ++others;
  }
  if (reports_.size() <= others) return false;
  reset(now);
  return true;
}

}  // namespace cluster::master
