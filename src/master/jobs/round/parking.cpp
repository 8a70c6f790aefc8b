#include "master/jobs/round/parking.hpp"

#include <algorithm>

#include "base/reasons/reasons.hpp"
#include "base/task/spec_rules.hpp"
#include "master/jobs/gangs.hpp"
#include "master/jobs/reserved_claims.hpp"
#include "master/state/task_secrets.hpp"

namespace cluster::jobs {

bool Parking::park(const JobTurns::Class& jobs, const JobQueueKey& order, bool was_tried) {
  const JobClass& its_class = jobs.first;
  if (!was_tried && !its_class.is_simple) return false;
  const JobProgress& book = parts_.instances.jobs().at(order);
  Blockage blockage;
  for (std::size_t i = jobs.second.at(order); i < book.stages.size(); ++i) {
    if (JobInstances::launchable(book, book.stages[i]) == 0) continue;
    if (!add_blockage({order, i}, its_class, was_tried, blockage)) return false;
    if (its_class.is_simple) break;
  }
  if (blockage.failures.empty() || (blockage.preempts && !its_class.is_refined)) return false;
  if (blockage.preempts) {
    preempting_.emplace(its_class, blockage);  // `make_room` may block it for longer.
    blockage.is_lasting = false;
  }
  if (was_tried && blockage.is_lasting) ++round_.settled;
  parts_.failures.blocked().block(its_class, std::move(blockage));
  return true;
}

// Returns false if the stage, or the same stage of another job of its class, may have a place.
bool Parking::add_blockage(const StageKey& stage, const JobClass& its_class, bool was_tried,
                           Blockage& blockage) {
  const JobSpec& job = parts_.job_of(stage);
  const StageSpec& spec = job.stages[stage.second];
  StageFailure& failure = blockage.failures[stage.second] = parts_.failures.of(stage);
  for (std::string_view role = role_of(spec); !role.empty(); role = rules::role_around(role))
    blockage.triggers.insert({Trigger::Kind::quota, std::string(role)});
  if (uses_reserved(spec)) blockage.triggers.insert({Trigger::Kind::reserves});
  if (its_class.is_refined && !registry::missing_secret(parts_.state, spec.settings).empty()) {
    blockage.triggers.insert({Trigger::Kind::secrets});
    return true;
  }
  if (can_outrank(job, stage.second, round_.market.allocator)) {
    blockage.preempts = true;
  } else if (preempts_by_default(job, stage.second)) {
    blockage.triggers.insert({Trigger::Kind::victims});
  }
  if (has_ties(spec.settings)) {
    blockage.triggers.insert({Trigger::Kind::cluster});
    blockage.triggers.insert({Trigger::Kind::service, job.service});
  }
  if ((!was_tried || !failure.refusal.empty()) && lacks_quota(stage, blockage)) return true;
  blockage.preempts |= is_within_guarantee(spec, round_.market.allocator);
  if (std::string why = parts_.why_limit_is_held(stage, round_.market.allocator); !why.empty()) {
    if (blockage.preempts) return false;  // It may be kept for another job of this class.
    failure.refusal = reasons::quota_exceeded.of(std::move(why)).with("role", role_of(spec));
    blockage.is_lasting = false;
  } else if (!failure.refusal.empty()) {
    // No trigger tells when the reason ends. Unless ports are lacking, it may be this job's own.
    blockage.is_lasting = false;
    return its_class.is_refined && !its_class.precedence.is_service && !blockage.preempts &&
           !parts_.refusal_of_ports(stage, round_.market).empty();
  }
  if (has_ties(spec.settings)) {
    if (!its_class.is_refined && round_.awaits_group_commit(spec)) {
      blockage.is_lasting = false;
      return true;
    }
    const auto has_home = [&](std::uint32_t i) {
      return parts_.homes.home_of(job, i, stage.second).has_value();
    };
    if (std::ranges::any_of(instances_to_try(stage), has_home))
      return its_class.is_refined && lacks_room_at_home(stage, blockage);
  }
  if (parts_.rooms.is_full_for(spec)) {
    blockage.add_need(spec);
    return true;
  }
  if (!was_tried || !its_class.is_refined) return false;
  if (parts_.ledger.holds_agents() && !parts_.ledger.has(HoldKind::preemption) &&
      its_class.is_simple && !blockage.preempts && parts_.failures.is_starved(stage)) {
    // All room that is large enough is held for others.
    blockage.add_need(spec);
    blockage.triggers.insert({Trigger::Kind::holds});
    return true;
  }
  // Only a launch can use up the places that an earlier search of this round has found.
  if (const auto known = with_places_.find(its_class);
      known != with_places_.end() && known->second == round_.placed)
    return false;
  if (lacks_places(stage, blockage)) return true;
  with_places_[its_class] = round_.placed;
  return false;
}

bool Parking::lacks_quota(const StageKey& stage, Blockage& blockage) const {
  const JobSpec& job = parts_.job_of(stage);
  const StageSpec& spec = job.stages[stage.second];
  const std::size_t ready = parts_.progress_of(stage).ready.size();
  Claim claim{jobs_framework(), AgentId(), gang_resources(spec, spec.settings.gang ? ready : 1),
              account_of(job, stage.second)};
  if (uses_only_reserved(spec) ||
      !agents_within_quota(spec, claim.account, parts_.rooms, round_.market.allocator).empty())
    return false;
  const auto refusal_text = [&] {
    const auto refusal = round_.market.allocator.refusal_of(claim);
    return refusal && !refusal->is_of_agent ? refusal->why : "";
  };
  std::string why = refusal_text();
  if (why.empty()) return false;
  if (auto& known = blockage.failures[stage.second].refusal; known.empty())
    known = reasons::quota_exceeded.of(std::move(why)).with("role", role_of(spec));
  // Only limits refuse an evictable task. What others' guarantees leave changes with every task.
  claim.account.is_evictable = true;
  if (refusal_text().empty()) blockage.is_lasting = false;
  claim.resources = {};
  if (!refusal_text().empty()) blockage.is_lasting = false;  // The framework is not known yet.
  return true;
}

// Returns the ready instances that may differ in their agents; see `find_next`.
std::set<std::uint32_t> Parking::instances_to_try(const StageKey& stage) const {
  const auto& ready = parts_.progress_of(stage).ready;
  if (volumes_of(parts_.job_of(stage), 0).empty()) return {*ready.begin()};
  return ready;
}

// If room is reserved for the instance, the attempt has touched its agent, which unblocks it again.
bool Parking::lacks_room_at_home(const StageKey& stage, Blockage& blockage) const {
  const JobSpec& job = parts_.job_of(stage);
  const StageSpec& spec = job.stages[stage.second];
  for (const std::uint32_t index : instances_to_try(stage)) {
    const AgentId home = parts_.homes.home_of(job, index, stage.second).value_or(AgentId());
    const AgentRoom* room = parts_.rooms.find(home);
    if (home.empty() || (room != nullptr && has_room_for(spec, room->free_for(spec)))) return false;
    blockage.triggers.insert({Trigger::Kind::agent, home.value()});
  }
  // A group that is in use changes its agent only with an evacuation, or when that is gone.
  for (const VolumeMount& mount : spec.settings.volumes) {
    if (mount.kind == VolumeKind::persistent)
      blockage.triggers.insert({Trigger::Kind::groups, spec.settings.project});
  }
  if (lacks_group_home(parts_.state, spec.settings))
    blockage.triggers.insert({Trigger::Kind::groups, spec.settings.project});
  return true;
}

bool Parking::lacks_places(const StageKey& stage, Blockage& blockage) {
  const JobSpec& job = parts_.job_of(stage);
  const WaitingStage waiting{.number = stage.second,
                             .ready = parts_.progress_of(stage).ready.size()};
  std::string demand = demand_text(job, waiting);
  std::shared_ptr<PlaceWatch> watch = parts_.failures.blocked().find_watch(demand);
  if (!watch && !blockage.watches.contains(demand)) {
    watch = std::make_shared<PlaceWatch>(job, waiting);
    for (const auto& [agent, room] : parts_.rooms.all()) {
      watch->update(parts_.state, parts_.rooms, agent);
      if (watch->is_satisfied()) return false;
    }
  }
  blockage.watches.emplace(std::move(demand), std::move(watch));
  blockage.triggers.insert({Trigger::Kind::cluster});
  return true;
}

}  // namespace cluster::jobs
