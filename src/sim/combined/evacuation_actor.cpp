// Evacuates one agent at a time, and sometimes cancels that. Afterwards the agent serves again,
// without the copies that were left over. After the faults, the evacuation ends and leaves no data.
#include <algorithm>

#include "api/model/evacuation.hpp"
#include "api/model/volume_set.hpp"
#include "api/wire/resource_messages.hpp"
#include "sim/combined/actors.hpp"
#include "sim/combined/volume_contents.hpp"

namespace cluster::sim {
namespace {

class EvacuationActor final : public Actor {
 public:
  EvacuationActor(Scene& scene, VolumeContents& contents) : scene_(scene), contents_(contents) {}

  void act(const ClusterState& state) override {
    std::deque<SimAgent>& agents = scene_.cluster.agents();
    const bool is_current = state.applied() == scene_.cluster.checker().newest();
    for (SimAgent& agent : agents) {
      if (agent.is_up && is_current && !scene_.sometimes(2))
        contents_.remove_leftovers(state, agent);
    }
    if (const AgentRecord* agent = find_evacuated(state)) return follow(state, *agent);
    const AgentId& id = agents[scene_.below(agents.size())].disk.identity.agent;
    if (!scene_.sometimes(contents_.find_last_copy(id).empty() ? 30 : 6)) return;
    scene_.request(wire::ChangeAgentRequest{
        id, AgentLabelChange{.labels = {{evacuation_label, evacuated_by_operator}}}});
    scene_.request(wire::ChangeAgentRequest{id, Service::draining});
  }

  std::string unsettled(const ClusterState& state) override {
    for (const auto& record : documents::evacuations.all(state)) {
      if (!record->sets.empty())
        return "sets have not left " + record.key() + ": " + to_json(*record);
    }
    const AgentRecord* agent = find_evacuated(state);
    if (agent == nullptr) return {};
    const std::string volume = contents_.find_last_copy(agent->id);
    return "the evacuation of " + agent->id.value() +
           (volume.empty() ? " goes on" : " has left " + volume);
  }

 private:
  using Service = AgentRecord::Service;

  static const AgentRecord* find_evacuated(const ClusterState& state) {
    for (const auto& [id, agent] : state.agents()) {
      if (agent.state != AgentRecord::State::gone && is_evacuated(agent) &&
          agent.labels.at(evacuation_label) == evacuated_by_operator)
        return &agent;
    }
    return nullptr;
  }

  void follow(const ClusterState& state, const AgentRecord& agent) {
    if (agent.service < Service::draining)
      return scene_.request(wire::ChangeAgentRequest{agent.id, Service::draining});
    const bool is_over =
        agent.service == Service::drained && contents_.find_last_copy(agent.id).empty() &&
        documents::evacuations.find(state, agent.id.value()).or_empty().sets.empty();
    if (!is_over && !scene_.sometimes(8)) return;
    scene_.coverage.count(is_over ? "an agent was evacuated" : "an evacuation was cancelled");
    scene_.request(wire::ChangeAgentRequest{agent.id, Service::active});
    scene_.request(
        wire::ChangeAgentRequest{agent.id, AgentLabelChange{.remove = {evacuation_label}}});
  }

  Scene& scene_;
  VolumeContents& contents_;
};

}  // namespace

std::unique_ptr<Actor> make_evacuation_actor(Scene& scene, VolumeContents& contents) {
  return std::make_unique<EvacuationActor>(scene, contents);
}

}  // namespace cluster::sim
