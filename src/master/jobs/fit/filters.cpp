#include "master/jobs/fit/filters.hpp"

#include <algorithm>
#include <array>

#include "api/model/job_reserves.hpp"
#include "api/rules/spot.hpp"
#include "api/rules/stage_needs.hpp"
#include "base/task/task_ports.hpp"
#include "master/jobs/held/ledger.hpp"

namespace cluster::jobs {
namespace {

bool reject_for(std::string why, Verdict& verdict) {
  if (why.empty()) return false;
  verdict.why = std::move(why);
  return true;
}

}  // namespace

bool has_room_for(const StageSpec& stage, const Resources& free) {
  const NetworkSettings& network = stage.settings.network;
  return free.contains(stage.resources) &&
         (network.ports.empty() || count_ports(free) >= network.ports.size());
}

std::uint32_t capacity_for(const StageSpec& stage, const Resources& free) {
  std::int64_t capacity = UINT32_MAX;
  for (const auto& [name, value] : stage.resources.values()) {
    const auto* amount = std::get_if<Scalar>(&value);
    if (amount == nullptr) return 1;  // Two tasks cannot have the same port.
    capacity = std::min(capacity, free.scalar(name).in_thousandths() / amount->in_thousandths());
  }
  if (const std::size_t ports = stage.settings.network.ports.size(); ports > 0) {
    capacity = std::min(capacity, static_cast<std::int64_t>(count_ports(free) / ports));
  }
  return static_cast<std::uint32_t>(capacity);
}

Verdict Filters::judge(const Candidate& candidate, Obstacles ignored) const {
  static constexpr auto chain = std::to_array<std::pair<Obstacle, Filter>>({
      {Obstacle::away, &Filters::is_away},
      {Obstacle::out_of_service, &Filters::is_out_of_service},
      {Obstacle::reserved, &Filters::is_reserved},
      {Obstacle::size, &Filters::is_too_small},
      {Obstacle::feature, &Filters::lacks_feature},
      {Obstacle::spot, &Filters::may_be_reclaimed},
      {Obstacle::executor, &Filters::lacks_executor},
      {Obstacle::rule, &Filters::breaks_rule},
      {Obstacle::unusable, &Filters::is_unusable},
      {Obstacle::room, &Filters::lacks_room},
      {Obstacle::held, &Filters::is_held},
  });
  Verdict verdict;
#pragma GCC unroll 16  // A round asks for each agent, and this makes the calls direct.
  for (const auto& [obstacle, rejects] : chain) {
    if (ignored.contains(obstacle) || !(this->*rejects)(candidate, verdict)) continue;
    verdict.obstacle = obstacle;
    break;
  }
  return verdict;
}

void Filters::respect(const Ledger& ledger, const JobRecord& record, WallTime now) {
  ledger_ = &ledger;
  record_ = &record;
  now_ = now;
}

const std::vector<std::string>& Filters::needs() const {
  if (!needs_) needs_ = needs_of_stage(job_, number_);
  return *needs_;
}

bool Filters::has_room_now(const Candidate& one) const {
  return one.free != nullptr && has_room_for(stage_, *one.free);
}

bool Filters::is_away(const Candidate& one, Verdict& verdict) const {
  switch (one.agent.state) {
    case AgentRecord::State::unreachable: return reject_for("it is unreachable", verdict);
    case AgentRecord::State::gone: return reject_for("it was declared gone", verdict);
    case AgentRecord::State::registered: break;
  }
  return false;
}

bool Filters::is_out_of_service(const Candidate& one, Verdict& verdict) const {
  switch (one.agent.service) {
    case AgentRecord::Service::deactivated: return reject_for("it is deactivated", verdict);
    case AgentRecord::Service::draining: return reject_for("it is being drained", verdict);
    case AgentRecord::Service::drained: return reject_for("it is drained", verdict);
    case AgentRecord::Service::active: break;
  }
  return false;
}

// A best-effort task may reclaim what anybody leaves idle.
bool Filters::is_reserved(const Candidate& one, Verdict& verdict) const {
  if (one.agent.reservations.empty() && !uses_only_reserved(stage_)) return false;
  return !is_best_effort(stage_) && !has_room_now(one) &&
         reject_for(why_reservations_exclude(stage_, one.agent), verdict);
}

// With reclaimed capacity, more may be free than the agent has.
bool Filters::is_too_small(const Candidate& one, Verdict&) const {
  return !has_room_for(stage_, one.agent.total) && !has_room_now(one);
}

bool Filters::lacks_feature(const Candidate& one, Verdict& verdict) const {
  return one.features != nullptr && reject_for(unmet_need(needs(), *one.features), verdict);
}

bool Filters::may_be_reclaimed(const Candidate& one, Verdict& verdict) const {
  return avoids_spot(stage_.settings) && is_spot(one.agent) && reject_for(spot_refusal, verdict);
}

bool Filters::lacks_executor(const Candidate& one, Verdict& verdict) const {
  return executors_ && !executors_->contains(one.agent.id) &&
         reject_for("no task of stage " + stage_.settings.executor + ", the executor, runs there",
                    verdict);
}

bool Filters::breaks_rule(const Candidate& one, Verdict& verdict) const {
  if (stage_.settings.placement.empty()) return false;
  if (!rules_) rules_.emplace(job_, number_);
  return reject_for(rules_->why_always_broken(one.agent), verdict);
}

bool Filters::is_unusable(const Candidate& one, Verdict& verdict) const {
  if (one.problem == nullptr) return false;
  return reject_for(
      one.problem->empty() ? "it is not connected" : "it gets no tasks at present: " + *one.problem,
      verdict);
}

bool Filters::lacks_room(const Candidate& one, Verdict&) const {
  return one.free != nullptr && !has_room_for(stage_, *one.free);
}

bool Filters::is_held(const Candidate& one, Verdict& verdict) const {
  if (ledger_ == nullptr) return false;
  verdict.hold = ledger_->against(one.agent.id, *record_, number_, now_);
  return verdict.hold != nullptr && reject_for(why_held(*verdict.hold, job_), verdict);
}

}  // namespace cluster::jobs
