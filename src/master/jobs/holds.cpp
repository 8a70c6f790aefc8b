#include "master/jobs/holds.hpp"

#include <utility>

#include "api/model/importance.hpp"
#include "master/jobs/time_limits.hpp"

namespace cluster::jobs {

Holds::Holds(const ClusterState& state)
    : state_(state), bookings_(bookings_in(state.documents())), is_due_(!bookings_.empty()) {}

bool Holds::on(const ClusterEvent& event) {
  using Kind = ClusterEvent::Kind;
  // The allocator knows nothing of an agent that has registered again.
  if (event.kind == Kind::agent_registered && limits_.erase(event.agent) > 0) is_due_ = true;
  if (event.kind != Kind::document_changed || !booking_of_document(event.document)) return false;
  bookings_ = Bookings(bookings_in(state_.documents()));
  return is_due_ = true;
}

bool Holds::await(std::optional<AwaitedRoom> room) {
  if (awaited_ == room) return false;
  awaited_ = std::move(room);
  guaranteed_.clear();
  return is_due_ = true;
}

bool Holds::review_guarantee(const StageKey& key, const Resources& need,
                             const Allocator& allocator) {
  const JobRecord* waiting = awaited_ ? state_.find(awaited_->stage.first.job) : nullptr;
  if (waiting == nullptr) return false;
  const std::string& role = role_of(state_.find(key.first.job)->spec.stages[key.second]);
  const std::string& holder = role_of(waiting->spec.stages[awaited_->stage.second]);
  return allocator.is_guaranteed(role, need, holder) ? guaranteed_.insert(key).second
                                                     : guaranteed_.erase(key) > 0;
}

bool Holds::allows(const AgentId& agent, const StageKey& key, WallTime now) const {
  const bool is_awaited = awaited_ && awaited_->agents.contains(agent);
  if (bookings_.empty() && !is_awaited) return true;
  const JobRecord* job = state_.find(key.first.job);
  if (job == nullptr) return true;
  return bookings_.against(agent, *job, key.second, now) == nullptr &&
         !(is_awaited && is_in_the_way(key, *job, now));
}

// Larger tasks, and those that are as large, have their turn in the usual order. Many small ones
// would take each gap before it is large enough.
bool Holds::is_in_the_way(const StageKey& key, const JobRecord& job, WallTime now) const {
  const JobRecord* waiting = state_.find(awaited_->stage.first.job);
  if (waiting == nullptr || waiting == &job || waiting->state != JobState::active) return false;
  if (guaranteed_.contains(key)) return false;
  const StageSpec& first = waiting->spec.stages[awaited_->stage.second];
  const StageSpec& stage = job.spec.stages[key.second];
  const Importance importance = importance_of_waiting(first);
  // Instances of services have to come back when they have failed, also those without a class.
  if (importance_of_running(job.spec, key.second) > importance) return false;
  if (!first.settings.gang && stage.resources.contains(first.resources)) return false;
  const bool gives_way_to_it = may_evict(first) && gives_way(stage) &&
                               importance_of_running(job.spec, key.second) < importance;
  if (gives_way_to_it) return false;
  const auto end = latest_end(job, key.second, now);
  return !awaited_->start || !end || *end > *awaited_->start;
}

std::string Holds::against(const AgentId& agent, const StageKey& key, WallTime now) const {
  const JobRecord* job = state_.find(key.first.job);
  if (job == nullptr || allows(agent, key, now)) return {};
  if (const BookingRecord* booking = bookings_.against(agent, *job, key.second, now)) {
    return "it is " + text_of(*booking);
  }
  return "it is held for a larger job that has waited longer";
}

std::vector<AgentId> Holds::limit_offers(Allocator& allocator) {
  std::vector<AgentId> changed;
  if (!std::exchange(is_due_, false)) return changed;
  std::map<AgentId, std::string> limits = bookings_.offered_to();
  if (awaited_) {
    for (const AgentId& agent : awaited_->agents) limits[agent].clear();
  }
  for (const auto& [agent, role] : limits_) {
    if (!limits.contains(agent)) allocator.set_offered_to(agent, std::nullopt);
  }
  for (const auto& [agent, role] : limits) {
    const auto known = limits_.find(agent);
    if (known != limits_.end() && known->second == role) continue;
    allocator.set_offered_to(agent, role);
    changed.push_back(agent);
  }
  limits_ = std::move(limits);
  return changed;
}

}  // namespace cluster::jobs
