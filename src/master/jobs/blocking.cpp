// Finds out what a class of waiting jobs lacks, and which events may provide it
// (blocked_classes.hpp). A class is blocked only for a reason that holds for all its jobs.
#include <algorithm>

#include "api/model/pool.hpp"
#include "api/model/volume_backups.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/spec_rules.hpp"
#include "cluster/project_names.hpp"
#include "master/jobs/colocation_pages.hpp"
#include "master/jobs/colocations.hpp"
#include "master/jobs/gangs.hpp"
#include "master/jobs/reserved_claims.hpp"
#include "master/jobs/round.hpp"
#include "master/state/task_secrets.hpp"

namespace cluster::jobs {

void JobCore::unblock(const ClusterEvent& event) {
  using Kind = ClusterEvent::Kind;
  if (event.kind == Kind::secret_changed) blocked_.on({Trigger::Kind::secrets});
  if (event.kind == Kind::agent_registered || event.kind == Kind::agent_changed ||
      event.kind == Kind::agent_lost || event.kind == Kind::format_raised)
    blocked_.on({Trigger::Kind::cluster});
  if (event.kind != Kind::document_changed) return;
  if (event.document.starts_with(evacuation_documents) ||
      documents::volume_recoveries.has_name(event.document) ||
      documents::pools.has_name(event.document))
    blocked_.on({Trigger::Kind::cluster});
  if (const auto service = service_of_volumes(event.document))
    blocked_.on({Trigger::Kind::service, *service});
  if (const auto page = documents::colocations.key_of(event.document)) {
    const std::string project = project_of_page(*page);
    blocked_.on({Trigger::Kind::groups, project == default_project ? "" : project});
    for (const JobRecord* job : jobs_in_page(registry_, event.document)) {
      instances_.refine(job->spec.id);
      groups_.on_changed(job);
    }
  }
}

void JobCore::forget_starved() {
  starved_.clear();
  blocked_.on({Trigger::Kind::holds});
}

void JobCore::update_classes(Time now) {
  const WaitingJobs::Changes changes = instances_.update_waiting();
  for (const JobClass& its_class : changes.classes) {
    if (instances_.waiting().classes().contains(its_class)) {
      blocked_.activate(its_class);
      waits_.add(its_class, now);
      if (its_class.may_hold_room) holding_classes_.insert(its_class);
    } else {
      blocked_.remove(its_class);
      waits_.remove(its_class);
      if (holds_.gather(its_class, std::nullopt)) forget_starved();
      holding_classes_.erase(its_class);
    }
  }
  for (const JobQueueKey& order : changes.jobs) {
    groups_.on_changed(registry_.find(order.job));
    update_stalled(now, order);
    kept_.on_changed(order.job);
  }
}

// Returns true, and records why, if no job of the class can get a place in the rest of the round.
// `order` has just failed. A simple class may also be examined without an attempt.
bool JobCore::park(const JobTurns::Class& jobs, const JobQueueKey& order, bool was_tried,
                   Round& round) {
  const JobClass& its_class = jobs.first;
  if (!was_tried && !its_class.is_simple) return false;
  const JobProgress& book = instances_.jobs().at(order);
  Blockage blockage;
  for (std::size_t i = jobs.second.at(order); i < book.stages.size(); ++i) {
    if (JobInstances::launchable(book, book.stages[i]) == 0) continue;
    if (!add_blockage({order, i}, its_class, was_tried, blockage, round)) return false;
    if (its_class.is_simple) break;
  }
  if (blockage.failures.empty() || (blockage.preempts && !its_class.is_refined)) return false;
  if (blockage.preempts) {
    round.preempting.emplace(its_class, blockage);  // `make_room` may block it for longer.
    blockage.is_lasting = false;
  }
  if (was_tried && blockage.is_lasting) ++round.settled;
  blocked_.block(its_class, std::move(blockage));
  return true;
}

// Returns false if the stage, or the same stage of another job of its class, may have a place.
bool JobCore::add_blockage(const StageKey& stage, const JobClass& its_class, bool was_tried,
                           Blockage& blockage, Round& round) {
  const JobSpec& job = instances_.record(stage.first).spec;
  const StageSpec& spec = job.stages[stage.second];
  StageFailure& failure = blockage.failures[stage.second] = failure_of(stage);
  for (std::string_view role = role_of(spec); !role.empty(); role = rules::role_around(role))
    blockage.triggers.insert({Trigger::Kind::quota, std::string(role)});
  if (uses_reserved(spec)) blockage.triggers.insert({Trigger::Kind::reserves});
  if (its_class.is_refined && !registry::missing_secret(registry_, spec.settings).empty()) {
    blockage.triggers.insert({Trigger::Kind::secrets});
    return true;
  }
  if (can_outrank(job, stage.second, round.market.allocator)) {
    blockage.preempts = true;
  } else if (preempts_by_default(job, stage.second)) {
    blockage.triggers.insert({Trigger::Kind::victims});
  }
  if (has_ties(spec.settings)) {
    blockage.triggers.insert({Trigger::Kind::cluster});
    blockage.triggers.insert({Trigger::Kind::service, job.service});
  }
  if ((!was_tried || !failure.refusal.empty()) && lacks_quota(stage, blockage, round)) return true;
  blockage.preempts |= is_within_guarantee(spec, round.market.allocator);
  if (std::string why = why_limit_is_kept(stage, spec, round.market.allocator); !why.empty()) {
    if (blockage.preempts) return false;  // It may be kept for another job of this class.
    failure.refusal = reasons::quota_exceeded.of(std::move(why)).with("role", role_of(spec));
    blockage.is_lasting = false;
  } else if (!failure.refusal.empty()) {
    // No trigger tells when the reason ends. Unless ports are lacking, it may be this job's own.
    blockage.is_lasting = false;
    return its_class.is_refined && !its_class.precedence.is_service && !blockage.preempts &&
           !refusal_of_ports(stage, round.market).empty();
  }
  if (has_ties(spec.settings)) {
    if (!its_class.is_refined && awaits_group_commit(spec, round)) {
      blockage.is_lasting = false;
      return true;
    }
    const auto has_home = [&](std::uint32_t i) {
      return homes_.home_of(job, i, stage.second).has_value();
    };
    if (std::ranges::any_of(instances_to_try(stage), has_home))
      return its_class.is_refined && lacks_room_at_home(stage, blockage);
  }
  if (rooms_.is_full_for(spec)) {
    blockage.add_need(spec);
    return true;
  }
  if (!was_tried || !its_class.is_refined) return false;
  if (!holds_.empty() && its_class.is_simple && !blockage.preempts && starved_.contains(stage) &&
      !room_maker_.keeps_room()) {
    // All room that is large enough is held for others.
    blockage.add_need(spec);
    blockage.triggers.insert({Trigger::Kind::holds});
    return true;
  }
  // Only a launch can use up the places that an earlier search of this round has found.
  if (const auto known = round.with_places.find(its_class);
      known != round.with_places.end() && known->second == round.placed)
    return false;
  if (lacks_places(stage, blockage)) return true;
  round.with_places[its_class] = round.placed;
  return false;
}

bool JobCore::lacks_quota(const StageKey& stage, Blockage& blockage, const Round& round) const {
  const JobSpec& job = instances_.record(stage.first).spec;
  const StageSpec& spec = job.stages[stage.second];
  const std::size_t ready = instances_.jobs().at(stage.first).stages[stage.second].ready.size();
  Claim claim{jobs_framework(), AgentId(), gang_resources(spec, spec.settings.gang ? ready : 1),
              account_of(job, stage.second)};
  if (uses_only_reserved(spec) ||
      !agents_within_quota(spec, claim.account, rooms_, round.market.allocator).empty())
    return false;
  const auto refusal_text = [&] {
    const auto refusal = round.market.allocator.refusal_of(claim);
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
std::set<std::uint32_t> JobCore::instances_to_try(const StageKey& stage) const {
  const auto& ready = instances_.jobs().at(stage.first).stages[stage.second].ready;
  if (volumes_of(instances_.record(stage.first).spec, 0).empty()) return {*ready.begin()};
  return ready;
}

// If room is reserved for the instance, the attempt has touched its agent, which unblocks it again.
bool JobCore::lacks_room_at_home(const StageKey& stage, Blockage& blockage) const {
  const JobSpec& job = instances_.record(stage.first).spec;
  const StageSpec& spec = job.stages[stage.second];
  for (const std::uint32_t index : instances_to_try(stage)) {
    const AgentId home = homes_.home_of(job, index, stage.second).value_or(AgentId());
    const AgentRoom* room = rooms_.find(home);
    if (home.empty() || (room != nullptr && has_room_for(spec, room->free_for(spec)))) return false;
    blockage.triggers.insert({Trigger::Kind::agent, home.value()});
  }
  // A group that is in use changes its agent only with an evacuation, or when that is gone.
  for (const VolumeMount& mount : spec.settings.volumes) {
    if (mount.kind == VolumeKind::persistent)
      blockage.triggers.insert({Trigger::Kind::groups, spec.settings.project});
  }
  if (lacks_group_home(registry_, spec.settings))
    blockage.triggers.insert({Trigger::Kind::groups, spec.settings.project});
  return true;
}

bool JobCore::lacks_places(const StageKey& stage, Blockage& blockage) {
  const JobSpec& job = instances_.record(stage.first).spec;
  const WaitingStage waiting{
      .number = stage.second,
      .ready = instances_.jobs().at(stage.first).stages[stage.second].ready.size()};
  std::string demand = demand_text(job, waiting);
  std::shared_ptr<PlaceWatch> watch = blocked_.find_watch(demand);
  if (!watch && !blockage.watches.contains(demand)) {
    watch = std::make_shared<PlaceWatch>(job, waiting);
    for (const auto& [agent, room] : rooms_.all()) {
      watch->update(registry_, rooms_, agent);
      if (watch->is_satisfied()) return false;
    }
  }
  blockage.watches.emplace(std::move(demand), std::move(watch));
  blockage.triggers.insert({Trigger::Kind::cluster});
  return true;
}

StageFailure JobCore::failure_of(const StageKey& stage) const {
  const auto& waiting = instances_.waiting().jobs();
  const auto job = waiting.find(stage.first);
  StageFailure failure;
  if (const Blockage* blockage = job == waiting.end() ? nullptr : blocked_.find(job->second)) {
    const auto own = blockage->failures.find(stage.second);
    failure = (own == blockage->failures.end() ? blockage->failures.begin() : own)->second;
  }
  if (const auto own = refused_.find(stage); own != refused_.end()) failure.refusal = own->second;
  if (const auto own = forbidden_.find(stage); own != forbidden_.end())
    failure.forbidden = own->second;
  return failure;
}

}  // namespace cluster::jobs
