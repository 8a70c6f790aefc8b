#include "master/controllers/services/evacuation/targets.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "api/model/evacuation.hpp"
#include "api/model/job_reserves.hpp"
#include "api/model/volume_copy_support.hpp"
#include "master/jobs/fit/instance_places.hpp"
#include "master/jobs/held/volume_reservations.hpp"

namespace cluster::services {
namespace {

// Compares agents by the rules and features that the members of a set require.
class MemberRules {
 public:
  MemberRules(const EvacuationFacts& facts, const AgentId& from, const VolumeSet& set,
              const std::vector<SetMember>& members)
      : facts_(facts), set_(set), members_(members), stand_in_(jobs::stand_in_for(set)) {
    filters_.set_needs(set.demand.features);
    if (facts.news.features) features_ = facts.news.features();
    if (const auto source = features_.find(from); source != features_.end())
      source_problem_ = why_no_volume_copies(source->second.get());
    for (const TaskRecord* task : tasks_of_set(facts.state, from, set))
      runs_[task->job->job] = from;
    for (const SetMember& member : members) {
      // Rules that keep tasks together hold by themselves, because the members move together.
      const TaskSettings& settings = member.job->stages[member.stage].settings;
      const bool attracts = std::ranges::any_of(settings.placement, [](const PlacementRule& one) {
        return one.rule == PlacementOperator::near || one.rule == PlacementOperator::same;
      });
      if (member.job->service.empty() || !settings.colocate.empty() || attracts) continue;
      places_.try_emplace(member.job->id, facts.state, *facts.state.find(member.job->id));
    }
  }

  // Returns the weight of the preferences that the agent misses, or why it does not suit.
  Result<std::uint64_t> judge(const AgentRecord& agent, const Resources& free) {
    const auto no = [](std::string why) { return Error{Errc::not_found, std::move(why)}; };
    if (!source_problem_.empty())
      return no("the volumes cannot leave their agent: " + source_problem_);
    using enum jobs::Obstacle;
    const auto known = features_.find(agent.id);
    const auto* features = known == features_.end() ? nullptr : &known->second.get();
    // The members' roles decide about reservations.
    const jobs::Verdict verdict = filters_.judge({agent, features}, {size, reserved});
    if (verdict.obstacle == rule || verdict.obstacle == spot)
      return no("a placement rule forbids it: " + verdict.why);
    if (!verdict.fits()) return no(verdict.why);
    if (auto why = features == nullptr ? "" : why_no_volumes(*features); !why.empty())
      return no(std::move(why));
    bool has_room = free.contains(stand_in_.stages.front().resources);
    for (const SetMember& member : members_) {
      const JobRecord* job = facts_.state.find(member.job->id);
      if (job == nullptr || job->spec.kind != JobKind::service) continue;
      jobs::Filters filters(*member.job, member.stage);
      filters.respect(facts_.bookings, *job, facts_.at.wall);
      const jobs::Verdict its = filters.judge({agent}, {size, spot, rule});
      if (its.obstacle == reserved) return no(its.why);
      if (its.obstacle == held) return no("it is reserved for another role");
      has_room = has_room && jobs::has_room_for(member.job->stages[member.stage], free);
    }
    if (!has_room) return no("it has no room for " + set_.demand.resources);
    std::uint64_t missing = 0;
    for (auto& [job, places] : places_) {
      const auto rank = places.rank_of(agent.id, runs_[job]);
      if (!rank) return no("a placement rule forbids it");
      missing += rank->missing;
    }
    return missing;
  }

 private:
  std::string why_no_volumes(const std::vector<AgentFeature>& features) const {
    std::string why = why_no_volume_copies(features);
    for (const SetMember& member : members_) {
      if (!why.empty() || set_.external.empty()) break;
      why = why_inaccessible(facts_.homes.of(member.job->service).volumes, *member.job,
                             member.instance, features);
    }
    return why;
  }

  const EvacuationFacts& facts_;
  const VolumeSet& set_;
  const std::vector<SetMember>& members_;
  const JobSpec stand_in_;
  jobs::Filters filters_{stand_in_, 0};
  FeaturesByAgent features_;
  std::string source_problem_;
  std::map<JobId, jobs::InstancePlaces> places_;
  std::map<JobId, AgentId> runs_;  // Has the source for jobs that have a task there.
};

// A set that has reserved its room gives way only to sets whose tasks have stopped.
std::map<AgentId, Resources> promised_to_others(const EvacuationFacts& facts,
                                                const VolumeUsers& users,
                                                const PlannedSets& planned, const VolumeSet& set) {
  std::map<AgentId, Resources> promised;
  const auto add = [&](const AgentId& agent, const Resources& more) {
    if (promised[agent].compatible(more)) promised[agent] += more;
  };
  for (const auto& [agent, record] : planned) {
    for (const VolumeSet& other : record.sets) {
      const bool counts = set.to.empty() ? other.reserves_room() : other.holds_tasks();
      if (counts && &other != &set) add(AgentId(other.to), jobs::resources_of(other));
    }
  }
  if (!set.to.empty()) return promised;
  for (const std::string& service : users.with_homes) {
    for (const auto& one : jobs::reservations_of(facts.state, facts.homes, service))
      add(one.agent, one.resources);
  }
  return promised;
}

// The list of a cancelled evacuation must be removed first, because it would lack the new volumes.
bool accepts_sets(const ClusterState& state, const AgentRecord& agent) {
  return agent.state == AgentRecord::State::registered &&
         agent.service == AgentRecord::Service::active && !agent.maintenance &&
         !is_evacuated(agent) && !state.documents().contains(document_of_evacuation(agent.id));
}

}  // namespace

SetTarget find_set_target(const EvacuationFacts& facts, const VolumeUsers& users,
                          const PlannedSets& planned, const AgentId& from, const VolumeSet& set,
                          const std::vector<SetMember>& members, const std::set<AgentId>& avoided) {
  MemberRules rules(facts, from, set, members);
  std::map<AgentId, Resources> promised = promised_to_others(facts, users, planned, set);
  const StageSpec no_member;
  SetTarget result{.problem = "no other agent is in service"};
  std::optional<std::pair<std::uint64_t, Scalar>> best;
  for (const auto& [id, agent] : facts.state.agents()) {
    if (!accepts_sets(facts.state, agent) || avoided.contains(id)) continue;
    if (!set.to.empty() && set.to != id.value()) continue;
    Resources free =
        unused_on(facts.state, agent,
                  members.empty() ? no_member : members.front().job->stages[members.front().stage]);
    if (free.compatible(promised[id])) free -= promised[id];
    const Result<std::uint64_t> missing = rules.judge(agent, free);
    const std::string unsuitable = "agent " + id.value() + " does not suit, because ";
    if (!missing || !facts.has_reported(id)) {
      if (!result.occupied.empty()) continue;
      result.problem = unsuitable + (missing ? "it is not connected" : missing.error().context);
    } else if (is_occupied(facts, planned, set, id)) {
      result.occupied.push_back(id.value());
      result.problem = unsuitable +
                       "it has another volume of the same name; add an agent, remove one with "
                       "`cluster volumes remove`, or drain with --force";
    } else if (const std::pair rank{*missing, Scalar() - free.cpus()}; !best || rank < *best) {
      best = rank;
      result.agent = id;
    }
  }
  return best ? SetTarget{.agent = result.agent} : result;
}

bool is_occupied(const EvacuationFacts& facts, const PlannedSets& planned, const VolumeSet& set,
                 const AgentId& agent) {
  for (const std::string& volume : set.volumes) {
    const VolumeCopy* copy = facts.copy_on(agent, volume);
    if (copy != nullptr && copy->identity.superseded_by == 0) return true;
    for (const auto& [from, record] : planned) {
      for (const VolumeSet& other : record.sets) {
        if (&other != &set && other.to == agent.value() && other.has(volume)) return true;
      }
    }
  }
  return !tasks_of_set(facts.state, agent, {.volumes = set.volumes}).empty();
}

}  // namespace cluster::services
