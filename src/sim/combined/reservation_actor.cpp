// Reserves disk for the volumes of a project's framework. An operator removes the project with its
// volumes, whose requests may be late, while its owner may create it again.
//
// A volume is destroyed only while its project is removed, and lies within its reservation. After
// the faults, the agents remove all volumes, and the disk is free again.
#include <chrono>
#include <set>

#include "api/model/project.hpp"
#include "api/wire/project_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "base/task/framework_names.hpp"
#include "sim/combined/actors.hpp"

namespace cluster::sim {
namespace {

class ReservationActor final : public Actor {
 public:
  explicit ReservationActor(Scene& scene) : scene_(scene) {}

  void act(const ClusterState& state) override {
    const auto project = documents::projects.find(state, owner);
    if (!project) return scene_.sometimes(2) ? change(wire::ProjectAction::create) : void();
    for (const auto& [id, agent] : state.agents()) {
      if (agent.state != AgentRecord::State::registered) continue;
      if (project->is_removed) {
        clear(agent, project.revision());
      } else if (agent.volumes.empty() && scene_.sometimes(4)) {
        scene_.request(
            request_for(agent, agent.reservations.empty() ? Kind::reserve : Kind::create_volume));
      }
    }
    if (project->is_removed) {
      if (scene_.sometimes(3)) change(wire::ProjectAction::create);
    } else if (scene_.phase != RunPhase::faults || scene_.sometimes(10)) {
      change(wire::ProjectAction::remove);
    }
  }

  void on_event(const ClusterEvent& event, const ClusterState& state) override {
    const AgentRecord* agent = event.agent ? state.find(event.agent) : nullptr;
    if (agent == nullptr || agent->state == AgentRecord::State::gone) return;
    if (has_ready_volume(*agent)) {
      holders_.insert(agent->id);
      if (agent->reservations.empty())
        scene_.violated("the volume on " + agent->id.value() + " has lost its reservation");
    } else if (holders_.erase(agent->id) > 0) {
      scene_.coverage.count("a reserved volume was destroyed");
      if (!documents::projects.find(state, owner)->is_removed)
        scene_.violated("a living project has lost its reserved volume on " + agent->id.value());
    }
  }

  std::string unsettled(const ClusterState& state) override {
    for (const auto& [id, agent] : state.agents()) {
      if (!agent.volumes.empty() || !agent.reservations.empty())
        return id.value() + " keeps a reservation or its volume";
    }
    return {};
  }

 private:
  using Kind = OperationRecord::Kind;
  static constexpr const char* owner = "vault";

  static bool has_ready_volume(const AgentRecord& agent) {
    return !agent.volumes.empty() && agent.volumes.front().state == Volume::State::ready;
  }

  static wire::ChangeReservationRequest request_for(const AgentRecord& agent, Kind kind) {
    const Holders holders{Holder{.role = owner}};
    return {.agent = agent.id,
            .kind = kind,
            .reservation = {holders, Resources::parse("disk:10").value()},
            .volume = {.id = VolumeId(framework_id_in(owner) + "data"),
                       .holders = holders,
                       .disk = Scalar::whole(10)}};
  }

  void change(wire::ProjectAction action) {
    scene_.request(wire::ChangeProjectRequest{.name = owner, .action = action, .role = owner});
  }

  // Sends what `ProjectApi::remove` sends. The state must refuse to unreserve a volume's disk.
  void clear(const AgentRecord& agent, std::uint64_t revision) {
    if (!agent.reservations.empty()) scene_.request(request_for(agent, Kind::unreserve));
    if (!has_ready_volume(agent)) return;
    wire::ChangeReservationRequest request = request_for(agent, Kind::destroy_volume);
    request.project_revision = revision;
    scene_.world.after(std::chrono::milliseconds(scene_.below(5000)), [this, request] {
      const SimMaster* leader = scene_.cluster.leader();
      if (leader == nullptr || leader->host->is_paused()) return;
      if (!documents::projects.find(leader->registry->state(), owner).or_empty().is_removed)
        scene_.coverage.count("a project returned before its volume was destroyed");
      scene_.request(request);
    });
  }

  Scene& scene_;
  std::set<AgentId> holders_;  // They have a volume that is ready.
};

}  // namespace

std::unique_ptr<Actor> make_reservation_actor(Scene& scene) {
  return std::make_unique<ReservationActor>(scene);
}

}  // namespace cluster::sim
