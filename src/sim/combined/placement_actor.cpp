// Checks where the tasks of all other actors are placed:
//
//   - The open tasks of a co-location group are on one agent.
//   - Subnets do not overlap. A task of a project has its own address in its agent's subnet.
#include "sim/combined/actors.hpp"

namespace cluster::sim {
namespace {

class PlacementActor final : public Actor {
 public:
  explicit PlacementActor(Scene& scene) : scene_(scene) {}

  void on_event(const ClusterEvent& event, const ClusterState& state) override {
    if (event.kind == ClusterEvent::Kind::agent_registered)
      check_subnet(state, *state.find(event.agent));
    if (event.kind != ClusterEvent::Kind::task_launched) return;
    const TaskRecord& task = *state.find(event.task);
    check_address(state, task);
    for (const auto& [key, other] : state.tasks()) {
      if (key != task.key && !is_terminal(other.status.state)) check_pair(state, task, other);
    }
  }

 private:
  static const TaskSettings& settings_of(const ClusterState& state, const TaskRecord& task) {
    return state.find(task.job->job)->spec.stages[task.job->stage].settings;
  }

  void check_subnet(const ClusterState& state, const AgentRecord& agent) {
    if (agent.network.subnet == 0) return;
    scene_.coverage.count("an agent got a subnet");
    for (const auto& [id, other] : state.agents()) {
      if (id != agent.id && other.network.subnet != 0 &&
          subnet_of(other.network).overlaps(subnet_of(agent.network)))
        scene_.violated("the subnets of " + id.value() + " and " + agent.id.value() + " overlap");
    }
    for (const auto& [key, task] : state.tasks()) {
      if (task.agent == agent.id && !is_terminal(task.status.state)) check_address(state, task);
    }
  }

  void check_address(const ClusterState& state, const TaskRecord& task) {
    if (settings_of(state, task).project.empty()) return;
    scene_.coverage.count("a task had an address");
    const AgentNetwork& network = state.find(task.agent)->network;
    if (network.subnet == 0 || !subnet_of(network).is_for_task(task.details->address))
      scene_.violated(name_of(task.key) + " has no address in the subnet of its agent");
  }

  void check_pair(const ClusterState& state, const TaskRecord& task, const TaskRecord& other) {
    const auto violated = [&](const char* what) {
      scene_.violated("tasks " + task.key.task.value() + " and " + other.key.task.value() + what);
    };
    if (task.details->address != 0 && task.details->address == other.details->address)
      violated(" have the same address");
    const TaskSettings& own = settings_of(state, task);
    const TaskSettings& its = settings_of(state, other);
    if (own.colocate.empty() || own.colocate != its.colocate || own.project != its.project) return;
    scene_.coverage.count("a task joined its co-location group");
    if (task.agent != other.agent) violated(" are in one group, but on different agents");
  }

  Scene& scene_;
};

}  // namespace

std::unique_ptr<Actor> make_placement_actor(Scene& scene) {
  return std::make_unique<PlacementActor>(scene);
}

}  // namespace cluster::sim
