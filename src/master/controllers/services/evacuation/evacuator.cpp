#include "master/controllers/services/evacuation/evacuator.hpp"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include "cluster/project_names.hpp"
#include "master/controllers/services/evacuation/set_move.hpp"
#include "master/controllers/services/move_requests.hpp"
#include "master/jobs/colocations.hpp"
#include "master/jobs/volume_locations.hpp"
#include "master/state/project_gate.hpp"
#include "master/state/volume_sets.hpp"

namespace cluster::services {
namespace {

bool has_same_parts(const VolumeSet& a, const VolumeSet& b) {
  return std::tie(a.volumes, a.external, a.groups) == std::tie(b.volumes, b.external, b.groups);
}

std::string key_of_set(const VolumeSet& set) {
  std::string key;
  for (const auto* names : {&set.volumes, &set.external, &set.groups}) {
    for (const std::string& name : *names) key += name + ',';
    key += ';';
  }
  return key;
}

// Sets that have a target stay until their moves end. The others follow the survey.
std::vector<VolumeSet> merge_survey(const std::vector<VolumeSet>& stored,
                                    const std::vector<SurveyedSet>& survey) {
  std::vector<VolumeSet> sets = stored;
  std::erase_if(sets, [](const VolumeSet& set) { return set.step == VolumeSetStep::waiting; });
  for (const SurveyedSet& one : survey) {
    const auto known = std::ranges::find_if(
        stored, [&](const VolumeSet& set) { return has_same_parts(set, one.set); });
    if (known == stored.end()) {
      sets.push_back(one.set);
    } else if (known->step == VolumeSetStep::waiting) {
      sets.push_back(*known);
    }
  }
  return sets;
}

// Tasks without a home follow a volume that exists only once. This is stored before the volume is
// listed, because they wait for an unlisted agent anyway.
std::optional<SetDocument> follow_new_volumes(const EvacuationRound& round,
                                              const std::vector<SurveyedSet>& survey) {
  std::set<std::string> listed;
  for (const VolumeSet& set : round.sets()) listed.insert(set.volumes.begin(), set.volumes.end());
  std::map<std::string, FollowedVolume> volumes;
  for (const SurveyedSet& one : survey) {
    for (const std::string& name : one.set.volumes) {
      auto others = round.facts.live_copies(name);
      const auto own = others.extract(round.from);
      if (listed.contains(name) || !others.empty() || owner_of_volume(name)) continue;
      volumes[name] = {round.from.value(), own ? own.mapped()->identity.role : ""};
    }
  }
  return jobs::follow_volumes(round.facts.state, volumes);
}

// Returns the agent's volumes that exist only once, but that no task has recorded: copies, restored
// volumes, and those that only earlier releases have used.
std::map<std::string, FollowedVolume> find_unrecorded_volumes(const EvacuationFacts& facts,
                                                              const AgentId& agent) {
  const VolumeReport* report = facts.news.volumes ? facts.news.volumes->of(agent) : nullptr;
  if (report == nullptr) return {};
  std::map<std::string, FollowedVolume> volumes;
  for (const auto& [name, copy] : report->copies) {
    const std::string project(project_of_name(name));
    if (copy.exists && copy.identity.superseded_by == 0 && copy.csi.driver.empty() &&
        jobs::lacks_volume_record(facts.state, name) &&
        !jobs::keeps_volumes_per_agent(facts.state, copy.identity.creator) &&
        facts.news.volumes->known_copies_of(name).size() == 1 &&
        registry::project_gate(facts.state.tables(), project) == ProjectGate::open)
      volumes[name] = {agent.value(), copy.identity.role};
  }
  return volumes;
}

bool awaits_agents(const EvacuationFacts& facts) {
  return std::ranges::any_of(facts.state.agents(), [&](const auto& entry) {
    return entry.second.state == AgentRecord::State::registered && !facts.is_connected(entry.first);
  });
}

}  // namespace

Evacuator::Evacuator(const ClusterState& state, master::KeyQueue& keys, const ServiceTuning& tuning,
                     Time now, Logger logger)
    : state_(state), keys_(keys), tuning_(tuning), logger_(std::move(logger)) {
  const jobs::Evacuations evacuations(state);
  for (const auto& [agent, record] : evacuations.all()) wake(agent, now);
  for (const AgentId& agent : evacuations.unlisted()) wake(agent, now);
}

void Evacuator::wake(const AgentId& agent, Time due) {
  sources_.try_emplace(agent);
  keys_.wake(document_of_evacuation(agent), due);
}

void Evacuator::on(Time now, const ClusterEvent& event) {
  if (event.kind == ClusterEvent::Kind::task_ended && sources_.contains(event.agent))
    wake(event.agent, now + tuning_.settle_interval);
}

void Evacuator::on_volumes(Time now, const AgentId& agent) {
  if (sources_.contains(agent) || registry::moves_volume_sets(state_.find(agent))) wake(agent, now);
  for (auto& [id, source] : sources_) {
    if (!source.sets.empty()) wake(id, now + tuning_.settle_interval);
  }
}

void Evacuator::on_result(Time now, const AgentId& agent, const Result<void>& result) {
  const std::string key = document_of_evacuation(agent);
  if (keys_.is_held(key)) keys_.release(key);
  if (!keys_.is_held(key)) sources_[agent].proposed.reset();
  wake(agent, result ? now : now + tuning_.refusal_interval);
}

void Evacuator::on_answer(Time now, const VolumeRequest& asked,
                          const Result<wire::VolumeProgress>& answer) {
  const auto source = sources_.find(agent_of_evacuation(asked.service));
  if (source == sources_.end()) return;
  for (auto& [key, live] : source->second.sets) {
    if (live.machine.on_response(now, {asked.agent, asked.change}, answer))
      wake(source->first, now);
  }
}

void Evacuator::reconcile(const AgentId& agent, const EvacuationFacts& facts,
                          ServiceEffects& effects) {
  if (std::exchange(users_at_, state_.applied()) != state_.applied() || !users_)
    users_ = std::make_shared<const VolumeUsers>(state_);
  const auto records = facts.homes.evacuations().all();
  PlannedSets planned(records.begin(), records.end());
  for (const auto& [other, source] : sources_) {
    if (source.proposed) planned[other] = *source.proposed;
  }
  const std::size_t before = effects.proposals.size();
  EvacuationRound round{facts, *users_, planned, agent, effects, logger_};
  examine(round, sources_[agent]);
  const std::string key = document_of_evacuation(agent);
  for (std::size_t i = before; i < effects.proposals.size(); ++i) keys_.hold(key);
  if (keys_.is_held(key) || round.next != time_never ||
      registry::moves_volume_sets(state_.find(agent)) || state_.documents().contains(key)) {
    return keys_.wake(key, round.next);
  }
  sources_.erase(agent);
  if (sources_.empty()) users_.reset();
}

void Evacuator::examine(EvacuationRound& round, Source& source) const {
  const std::string name = document_of_evacuation(round.from);
  const DocumentRecord* document = state_.documents().get(name);
  if (document != nullptr && !round.planned.contains(round.from)) return;  // It is too new.
  round.revision = document == nullptr ? 0 : document->revision;
  // The next leader must know these even if their agent is away. First, others may report copies.
  if (const auto volumes = find_unrecorded_volumes(round.facts, round.from); !volumes.empty()) {
    if (awaits_agents(round.facts)) {
      round.wake_after(tuning_.silence_interval);
    } else if (auto follow = jobs::follow_volumes(state_, volumes)) {
      return round.propose(*std::move(follow));
    }
  }
  const AgentRecord* agent = state_.find(round.from);
  const bool is_wanted = registry::moves_volume_sets(agent);
  std::vector<SurveyedSet> survey;
  if (is_wanted) {
    const bool will_report =
        agent->state == AgentRecord::State::registered && !round.facts.is_connected(round.from);
    if (document == nullptr && will_report) return round.wake_after(tuning_.silence_interval);
    survey = survey_agent(round.facts, round.users, round.planned, *agent);
    if (auto follow = follow_new_volumes(round, survey)) return round.propose(*std::move(follow));
  }

  std::vector<VolumeSet>& sets = round.sets();
  const std::vector<VolumeSet> stored = sets;
  sets = merge_survey(stored, survey);
  std::map<std::string, LiveSet> lives;
  for (auto set = sets.begin(); set != sets.end();) {
    const auto found = std::ranges::find_if(
        survey, [&](const SurveyedSet& one) { return has_same_parts(one.set, *set); });
    const std::string key = key_of_set(*set);
    lives.insert(source.sets.extract(key));
    const bool has_left =
        advance_set(round, *set, found == survey.end() ? nullptr : &*found, lives[key]);
    set = has_left ? sets.erase(set) : set + 1;
  }
  source.sets = std::move(lives);

  // Jobs and free room change without waking it.
  if (!sets.empty()) round.wake_after(tuning_.move_pause / 10);
  if (sets.empty() && !is_wanted) {
    if (document != nullptr) round.propose(RemoveDocument{name, round.revision});
  } else if (sets != stored || document == nullptr) {
    source.proposed = round.planned[round.from];
    round.propose(documents::evacuations.write(round.from.value(), *source.proposed, round.revision,
                                               round.facts.at.wall));
  }
}

}  // namespace cluster::services
