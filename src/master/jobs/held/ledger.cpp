#include "master/jobs/held/ledger.hpp"

#include <algorithm>
#include <compare>

#include "api/model/importance.hpp"
#include "api/model/project_scope.hpp"
#include "base/task/spec_rules.hpp"
#include "master/jobs/time_limits.hpp"
#include "master/reservation_holder.hpp"
#include "master/state/team_importance.hpp"

namespace cluster::jobs {
namespace {

FrameworkId payer_of(const Hold& hold) {
  return hold.holder.kind == HoldKind::restart ? master::restart_holder(hold.agent)
                                               : master::reservation_holder(hold.agent);
}

// The allocator never recovers more than is held, so this may be repeated.
void recover_charge(const Hold& hold, Allocator& allocator) {
  allocator.recover(payer_of(hold), hold.agent, hold.held, Time::min(), hold.account);
}

// True if tasks of the stage may be ended for others at any time: their class says so, and they
// leave no volume behind.
bool gives_way(const StageSpec& stage) {
  const TaskClass its_class = stage.settings.task_class;
  const bool has_volume = std::ranges::any_of(stage.settings.volumes, [](const VolumeMount& one) {
    return one.kind == VolumeKind::persistent;
  });
  return (its_class == TaskClass::batch || its_class == TaskClass::best_effort) && !has_volume;
}

bool ends_in_time(const Hold& hold, const JobRecord& job, std::size_t stage, WallTime now) {
  const auto end = latest_end(job, stage, now);
  return hold.needed_at && end && *end <= *hold.needed_at;
}

bool is_held_for(const Hold& hold, const JobRecord& job, std::size_t stage) {
  return hold.stage.first.job == job.spec.id && hold.stage.second == stage;
}

bool is_booked_against(const Hold& hold, const JobRecord& job, std::size_t number, WallTime now) {
  const StageSpec& stage = job.spec.stages[number];
  if (rules::is_role_within(role_of(stage), hold.account.role)) return false;
  if (hold.booking->state == BookingState::active || hold.needed_at <= now) return true;
  return !gives_way(stage) && !ends_in_time(hold, job, number, now);
}

// Larger tasks, and those that are as large, have their turn in the usual order. Many small ones
// would take each gap before it is large enough.
bool ranks_below(const auto& state, const Hold& hold, const JobSpec& job, std::size_t number) {
  const auto& [order, its_number] = hold.stage;
  const JobRecord* waiting = registry::tables_of(state).jobs.get(order.job);
  if (waiting == nullptr || order.job == job.id || waiting->state != JobState::active ||
      its_number >= waiting->spec.stages.size())
    return false;
  const StageSpec& first = waiting->spec.stages[its_number];
  const StageSpec& stage = job.stages[number];
  const Importance running = registry::running_importance_for(
      state, importance_of_running(job, number), role_of(stage), role_of(first));
  // Instances of services have to come back when they have failed, also those without a class.
  if (job.kind == JobKind::service &&
      running > registry::waiting_importance_for(state, first, role_of(stage)))
    return false;
  if (std::is_gt(compare_precedence(state, precedence_of(job, number), role_of(stage),
                                    precedence_of(waiting->spec, its_number), role_of(first))))
    return false;
  if (!first.settings.gang && stage.resources.contains(first.resources)) return false;
  return !gives_way(stage) ||
         !registry::may_preempt_in(state, waiting->spec, its_number, running, role_of(stage));
}

// True if a task of the stage, together with the held one, exceeds the limit of a common role.
bool exceeds_common_limit(const Hold& hold, const StageSpec& stage, const Allocator& allocator) {
  std::string common = hold.account.role;
  while (!common.empty() && !rules::is_role_within(role_of(stage), common))
    common.resize(rules::role_around(common).size());
  if (common.empty()) return false;
  Resources both;
  for (const auto& [name, value] : hold.wanted.values()) {
    const Scalar own = stage.resources.scalar(name);
    if (own > Scalar()) both.set(name, own + hold.wanted.scalar(name));
  }
  // Only limits refuse an evictable task.
  const auto refusal = allocator.refusal_of(
      {jobs_framework(), AgentId(), both, {.role = common, .is_evictable = true}});
  return refusal && !refusal->is_of_agent;
}

// The fair order breaks a tie between idle roles by their age, which is no reason to wait.
bool role_tree_is_idle(const std::string& role, const Allocator& allocator) {
  return std::ranges::none_of(allocator.role_uses(), [&](const RoleUse& use) {
    return !use.used.empty() && rules::is_role_within(role, use.role);
  });
}

// True if the share of the stage's role lets it start before the task for which agents are held.
bool comes_first_by_share(const auto& state, const Hold& hold, const JobSpec& job,
                          std::size_t stage, const Allocator& allocator) {
  const std::string& role = role_of(job.stages[stage]);
  const std::string& holder = hold.account.role;
  if (hold.holder.kind == HoldKind::gathering) {
    return std::is_eq(compare_precedence(state, precedence_of(job, stage), role, hold.precedence,
                                         holder)) &&
           !hold.yielding.contains(role) && allocator.goes_before(role, holder);
  }
  // A team holds idle machines only against roles that have a larger share.
  return !is_best_effort(job.stages[stage]) &&
         !registry::importance_reaches(registry::tables_of(state), holder, role) &&
         (allocator.goes_before(role, holder) || role_tree_is_idle(role, allocator));
}

}  // namespace

std::string why_held(const Hold& hold, const JobSpec& job) {
  if (hold.booking) {
    // A project's members may lack the permission to see the other role. This runs for each agent
    // of the booking, so it must not copy their list.
    return "it is " + text_of(BookingRecord{
                          .role = project_of(job).empty() ? hold.booking->role : "another role",
                          .from = hold.booking->from,
                          .until = hold.booking->until,
                          .state = hold.booking->state});
  }
  if (hold.holder.kind == HoldKind::preemption)
    return "it is held for a task that preempts others there";
  if (hold.holder.kind == HoldKind::backfill)
    return "it is held for a larger job that has waited longer";
  return hold.precedence.is_service ? "it is held for a service that waits"
                                    : "it is held for a larger job that comes first";
}

Hold& Ledger::add(Hold hold) {
  Rows& rows = rows_[hold.holder];
  if (rows.empty()) ++holders_[std::to_underlying(hold.holder.kind)];
  Hold& row = rows.emplace_back(std::move(hold));
  std::vector<const Hold*>& its = by_agent_[row.agent];
  its.insert(std::ranges::upper_bound(its, row.holder, {}, &Hold::holder), &row);
  on_changed(row.holder.kind);
  return row;
}

void Ledger::add(const HeldRooms& copied) {
  for (const Hold& row : copied.rows) add(row);
  exempt_.insert(copied.exempt.begin(), copied.exempt.end());
}

Ledger::Rows Ledger::remove(const Holder& holder) {
  auto known = rows_.extract(holder);
  if (!known) return {};
  for (const Hold& row : known.mapped()) {
    const auto its = by_agent_.find(row.agent);
    std::erase(its->second, &row);
    if (its->second.empty()) by_agent_.erase(its);
  }
  --holders_[std::to_underlying(holder.kind)];
  exempt_.erase(holder);
  on_changed(holder.kind);
  return std::move(known.mapped());
}

void Ledger::end_yielding(const Holder& holder) {
  for (Hold& row : rows_.at(holder)) row.yielding.clear();
  copy_.reset();
}

void Ledger::on_changed(HoldKind kind) {
  if (kind == HoldKind::restart || kind == HoldKind::volume) return;
  copy_.reset();
  is_due_ |= kind != HoldKind::preemption;
}

Ledger::Rows Ledger::release(const Holder& holder, Allocator& allocator) {
  Rows rows = remove(holder);
  for (const Hold& row : rows) recover_charge(row, allocator);
  return rows;
}

std::vector<Hold*> Ledger::release_on(const std::set<AgentId>& agents, HoldKind kind,
                                      Allocator& allocator) {
  std::set<Holder> holders;
  for (const AgentId& agent : agents) {
    for (const Hold* row : on(agent)) {
      if (row->holder.kind == kind) holders.insert(row->holder);
    }
  }
  std::vector<Hold*> released;
  for (const Holder& holder : holders) {
    for (Hold& row : rows_.at(holder)) {
      if (!agents.contains(row.agent)) continue;
      recover_charge(row, allocator);
      released.push_back(&row);
    }
  }
  return released;
}

void Ledger::charge(Hold& hold, Resources part, Allocator& allocator) {
  hold.held = std::move(part);
  allocator.charge(payer_of(hold), hold.agent, hold.held, hold.account);
}

Resources Ledger::free(Hold& hold, Allocator& allocator) {
  recover_charge(hold, allocator);
  return std::exchange(hold.held, {});
}

bool Ledger::holds_agents() const {
  using enum HoldKind;
  return has(booking) || has(backfill) || has(preemption) || has(gathering);
}

Ledger::Rows* Ledger::find(const Holder& holder) {
  const auto known = rows_.find(holder);
  return known == rows_.end() ? nullptr : &known->second;
}

const Ledger::Rows* Ledger::find(const Holder& holder) const {
  const auto known = rows_.find(holder);
  return known == rows_.end() ? nullptr : &known->second;
}

std::vector<Holder> Ledger::holders_named(HoldKind kind, const std::string& name) const {
  const auto its = std::ranges::subrange(rows_.lower_bound({kind, name, 0}),
                                         rows_.upper_bound({kind, name, SIZE_MAX}));
  std::vector<Holder> holders;
  for (const auto& [holder, rows] : its) holders.push_back(holder);
  return holders;
}

std::span<const Hold* const> Ledger::on(const AgentId& agent) const {
  const auto its = by_agent_.find(agent);
  return its == by_agent_.end() ? std::span<const Hold* const>() : its->second;
}

bool Ledger::has_on(const AgentId& agent, HoldKind kind) const {
  return has(kind) &&
         std::ranges::any_of(on(agent), [&](const Hold* row) { return row->holder.kind == kind; });
}

std::shared_ptr<const HeldRooms> Ledger::copy() const {
  if (copy_) return copy_;
  HeldRooms copied{.rows = {}, .exempt = exempt_};
  for (const HoldKind kind : {HoldKind::backfill, HoldKind::preemption, HoldKind::gathering}) {
    for (const auto& [holder, rows] : of(kind))
      copied.rows.insert(copied.rows.end(), rows.begin(), rows.end());
  }
  return copy_ = std::make_shared<const HeldRooms>(std::move(copied));
}

const Hold* Ledger::against(const AgentId& agent, const JobRecord& job, std::size_t stage,
                            WallTime now) const {
  if (!holds_agents()) return nullptr;
  for (const Hold* hold : on(agent)) {
    switch (hold->holder.kind) {
      case HoldKind::booking:
        if (is_booked_against(*hold, job, stage, now)) return hold;
        break;
      // Room that a stage has made by preemption is its own, whoever gathers there.
      case HoldKind::preemption: return is_held_for(*hold, job, stage) ? nullptr : hold;
      case HoldKind::backfill:
      case HoldKind::gathering:
        if (yields_to(*hold, job, stage) && !ends_in_time(*hold, job, stage, now)) return hold;
        break;
      case HoldKind::restart:
      case HoldKind::volume: return nullptr;
    }
  }
  return nullptr;
}

bool Ledger::yields_to(const Hold& hold, const JobRecord& job, std::size_t stage) const {
  const auto exempt = exempt_.find(hold.holder);
  if (exempt != exempt_.end() && exempt->second.contains({job.spec.id, stage})) return false;
  return std::visit([&](const auto* state) { return ranks_below(*state, hold, job.spec, stage); },
                    state_);
}

const Hold* Ledger::limit_against(const JobRecord& job, std::size_t number,
                                  const Allocator& allocator) const {
  if (!holds_agents()) return nullptr;
  const StageSpec& stage = job.spec.stages[number];
  for (const Hold* hold : on(AgentId()) | std::views::reverse) {
    const bool is_against =
        hold->holder.kind == HoldKind::preemption
            ? !is_held_for(*hold, job, number) &&
                  rules::is_role_within(role_of(stage), hold->account.role) &&
                  importance_of_waiting(stage) <= hold->importance
            : yields_to(*hold, job, number) && exceeds_common_limit(*hold, stage, allocator);
    if (is_against) return hold;
  }
  return nullptr;
}

bool Ledger::review_exemptions(const JobRecord& job, std::size_t stage, const Resources& need,
                               const Allocator& allocator) {
  const std::string& role = role_of(job.spec.stages[stage]);
  bool has_changed = false;
  for (const HoldKind kind : {HoldKind::backfill, HoldKind::gathering}) {
    if (!has(kind)) continue;
    for (const auto& [holder, rows] : of(kind)) {
      const Hold& hold = rows.front();
      if (kind == HoldKind::gathering && role == hold.account.role) continue;
      const auto comes_first = [&](const auto* state) {
        return comes_first_by_share(*state, hold, job.spec, stage, allocator);
      };
      const bool is_exempt =
          std::visit(comes_first, state_) || allocator.is_guaranteed(role, need, hold.account.role);
      std::set<StageId>& exempt = exempt_[holder];
      has_changed |= is_exempt ? exempt.emplace(job.spec.id, stage).second
                               : exempt.erase({job.spec.id, stage}) > 0;
    }
  }
  if (has_changed) copy_.reset();
  return has_changed;
}

std::map<AgentId, std::string> Ledger::offered_to() const {
  std::map<AgentId, std::string> limits;
  // The tasks of frameworks have no known end, so a reservation that has not begun stops offers,
  // unless another one has the agent until then.
  for (const auto& [holder, rows] : of(HoldKind::booking)) {
    for (const Hold& row : rows) {
      std::string& role = limits[row.agent];
      if (role.empty() && row.booking->state == BookingState::active) role = row.account.role;
    }
  }
  for (const HoldKind kind : {HoldKind::backfill, HoldKind::gathering}) {
    for (const auto& [holder, rows] : of(kind)) {
      for (const Hold& row : rows) {
        if (row.agent) limits[row.agent].clear();
      }
    }
  }
  return limits;
}

// The allocator knows nothing of an agent that has registered again.
void Ledger::on_registered(const AgentId& agent) { is_due_ |= offered_to_.erase(agent) > 0; }

std::vector<AgentId> Ledger::limit_offers(Allocator& allocator) {
  std::vector<AgentId> changed;
  if (!std::exchange(is_due_, false)) return changed;
  std::map<AgentId, std::string> limits = offered_to();
  for (const auto& [agent, role] : offered_to_) {
    if (!limits.contains(agent)) allocator.set_offered_to(agent, std::nullopt);
  }
  for (const auto& [agent, role] : limits) {
    const auto known = offered_to_.find(agent);
    if (known != offered_to_.end() && known->second == role) continue;
    allocator.set_offered_to(agent, role);
    changed.push_back(agent);
  }
  offered_to_ = std::move(limits);
  return changed;
}

}  // namespace cluster::jobs
