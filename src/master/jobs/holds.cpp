#include "master/jobs/holds.hpp"

#include <algorithm>
#include <compare>
#include <utility>

#include "api/model/importance.hpp"
#include "base/task/spec_rules.hpp"
#include "master/jobs/bookings/booking_obstacle.hpp"
#include "master/jobs/time_limits.hpp"
#include "master/state/team_importance.hpp"

namespace cluster::jobs {
namespace {

// The fair order breaks a tie between idle roles by their age, which is no reason to wait.
bool role_tree_is_idle(const std::string& role, const Allocator& allocator) {
  return std::ranges::none_of(allocator.role_uses(), [&](const RoleUse& use) {
    return !use.used.empty() && rules::is_role_within(role, use.role);
  });
}

}  // namespace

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

bool Holds::gather(const JobClass& its_class, std::optional<GatheredRoom> room) {
  const bool had_one = gathered_.erase(its_class) > 0;
  is_due_ |= had_one || room.has_value();
  if (room) gathered_.emplace(its_class, *std::move(room));
  return had_one;
}

// A role has one hold for its batches. With its sub-roles, it leaves half of all to other teams.
bool Holds::may_gather(const JobClass& its_class, std::size_t classes_max) const {
  const bool is_service = its_class.precedence.is_service;
  std::size_t all = 0;
  std::size_t of_team = 0;
  const std::string team = its_class.role.substr(0, its_class.role.find('/'));
  for (const auto& [other, room] : gathered_) {
    if (other.precedence.is_service != is_service) continue;
    ++all;
    if (rules::is_role_within(other.role, team)) ++of_team;
    if (!is_service && other.role == its_class.role && other.in_team >= its_class.in_team)
      return false;
  }
  return all < classes_max && of_team < classes_max / 2 && !gathered_.contains(its_class);
}

void Holds::on_launch(const JobClass& its_class, Time now) {
  const auto known = gathered_.find(its_class);
  if (known == gathered_.end()) return;
  known->second.is_used = true;
  known->second.review_at = std::min(known->second.review_at, now + std::chrono::milliseconds(500));
}

bool Holds::is_gathered_before(const AgentId& agent, const JobClass& its_class) const {
  return std::ranges::any_of(gathered_, [&](const auto& other) {
    return other.second.room.agents.contains(agent) && other.first != its_class &&
           std::is_gteq(compare_precedence(state_, other.first.in_team, other.first.role,
                                           its_class.in_team, its_class.role));
  });
}

const JobClass* Holds::find_gathered(const AgentId& agent, const StageKey& key,
                                     WallTime now) const {
  for (const auto& [its_class, one] : gathered_) {
    if (one.room.agents.contains(agent) && !one.exempt.contains(key) &&
        is_in_the_way(one.room, key, now))
      return &its_class;
  }
  return nullptr;
}

bool Holds::keeps_limit_from(const StageKey& key, const Allocator& allocator) const {
  for (const auto& [its_class, one] : gathered_) {
    const StageSpec& stage = state_.find(key.first.job)->spec.stages[key.second];
    std::string common = its_class.role;
    while (!common.empty() && !rules::is_role_within(role_of(stage), common))
      common.resize(rules::role_around(common).size());
    if (common.empty() || one.exempt.contains(key) || !yields_to(one.room, key)) continue;
    Resources both;
    for (const auto& [name, value] : one.need.values()) {
      const Scalar own = stage.resources.scalar(name);
      if (own > Scalar()) both.set(name, own + one.need.scalar(name));
    }
    // Only limits refuse an evictable task.
    const auto refusal = allocator.refusal_of(
        {jobs_framework(), AgentId(), both, {.role = common, .is_evictable = true}});
    if (refusal && !refusal->is_of_agent) return true;
  }
  return false;
}

const AwaitedRoom* Holds::room_of(const StageKey& key) const {
  for (const auto& [its_class, one] : gathered_) {
    if (one.room.stage == key && !one.room.agents.empty()) return &one.room;
  }
  return awaited_ && awaited_->stage == key ? &*awaited_ : nullptr;
}

bool Holds::review_exemptions(const StageKey& key, const Resources& need,
                              const Allocator& allocator) {
  const JobSpec& job = state_.find(key.first.job)->spec;
  const std::string& role = role_of(job.stages[key.second]);
  bool has_changed = false;
  const auto update = [&](std::set<StageKey>& exempt, bool is_exempt) {
    has_changed |= is_exempt ? exempt.insert(key).second : exempt.erase(key) > 0;
  };
  if (const JobRecord* waiting = awaited_ ? state_.find(awaited_->stage.first.job) : nullptr) {
    const std::string& holder = role_of(waiting->spec.stages[awaited_->stage.second]);
    // A team holds idle machines only against roles that have a larger share.
    const bool is_first =
        !is_best_effort(job.stages[key.second]) &&
        !registry::importance_reaches(state_.tables(), holder, role) &&
        (allocator.goes_before(role, holder) || role_tree_is_idle(role, allocator));
    update(guaranteed_, is_first || allocator.is_guaranteed(role, need, holder));
  }
  for (auto& [holder, one] : gathered_) {
    if (role == holder.role) continue;
    const auto order = compare_precedence(state_, precedence_of(job, key.second), role,
                                          holder.in_team, holder.role);
    const bool is_first = std::is_eq(order) && (one.is_used || !one.yielding.contains(role)) &&
                          allocator.goes_before(role, holder.role);
    update(one.exempt, is_first || allocator.is_guaranteed(role, need, holder.role));
  }
  return has_changed;
}

bool Holds::allows(const AgentId& agent, const StageKey& key, WallTime now) const {
  const bool is_awaited = awaited_ && awaited_->agents.contains(agent);
  if (bookings_.empty() && !is_awaited) return true;
  const JobRecord* job = state_.find(key.first.job);
  if (job == nullptr) return true;
  return bookings_.against(agent, *job, key.second, now) == nullptr &&
         !(is_awaited && !guaranteed_.contains(key) && is_in_the_way(*awaited_, key, now));
}

// Larger tasks, and those that are as large, have their turn in the usual order. Many small ones
// would take each gap before it is large enough.
bool Holds::yields_to(const AwaitedRoom& room, const StageKey& key) const {
  const JobRecord* job = state_.find(key.first.job);
  const JobRecord* waiting = state_.find(room.stage.first.job);
  if (job == nullptr || waiting == nullptr || waiting == job ||
      waiting->state != JobState::active || room.stage.second >= waiting->spec.stages.size())
    return false;
  const StageSpec& first = waiting->spec.stages[room.stage.second];
  const StageSpec& stage = job->spec.stages[key.second];
  const Importance running = registry::running_importance_for(
      state_, importance_of_running(job->spec, key.second), role_of(stage), role_of(first));
  // Instances of services have to come back when they have failed, also those without a class.
  if (job->spec.kind == JobKind::service &&
      running > registry::waiting_importance_for(state_, first, role_of(stage)))
    return false;
  if (std::is_gt(compare_precedence(state_, precedence_of(job->spec, key.second), role_of(stage),
                                    precedence_of(waiting->spec, room.stage.second),
                                    role_of(first))))
    return false;
  if (!first.settings.gang && stage.resources.contains(first.resources)) return false;
  return !gives_way(stage) || !registry::may_preempt_in(state_, waiting->spec, room.stage.second,
                                                        running, role_of(stage));
}

bool Holds::is_in_the_way(const AwaitedRoom& room, const StageKey& key, WallTime now) const {
  if (!yields_to(room, key)) return false;
  const auto end = latest_end(*state_.find(key.first.job), key.second, now);
  return !room.start || !end || *end > *room.start;
}

std::string Holds::against(const AgentId& agent, const StageKey& key, WallTime now) const {
  const JobRecord* job = state_.find(key.first.job);
  if (job == nullptr) return {};
  if (allows(agent, key, now)) {
    const JobClass* holder = find_gathered(agent, key, now);
    if (holder == nullptr) return {};
    return holder->precedence.is_service ? "it is held for a service that waits"
                                         : "it is held for a larger job that comes first";
  }
  if (const BookingRecord* booking = bookings_.against(agent, *job, key.second, now)) {
    return booking_obstacle(*booking, job->spec);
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
  for (const auto& [its_class, one] : gathered_) {
    for (const AgentId& agent : one.room.agents) limits[agent].clear();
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
