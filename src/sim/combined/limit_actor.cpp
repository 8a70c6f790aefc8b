// Gives the masters size limits, and deploys small services until it hits them.
//
// A deployment that would exceed a limit in the leader's state is never stored. The sums by which
// the leader decides agree with a scan. After the faults, the state has the masters' limits.
#include <algorithm>
#include <set>

#include "api/model/size_limits.hpp"
#include "api/wire/service_messages.hpp"
#include "master/state/totals.hpp"
#include "sim/combined/actors.hpp"

namespace cluster::sim {
namespace {

class LimitActor final : public Actor {
 public:
  explicit LimitActor(Scene& scene) : scene_(scene) {}

  void surround(SimMaster&, master::Surroundings& outside) override {
    outside.size_limits.services = services_max;
    outside.size_limits.instances = instances_max;
  }

  void act(const ClusterState& state) override {
    for (const auto& service : documents::services.all(state)) {
      if (!service->name.starts_with(name_prefix) || service->is_stopping) continue;
      if (scene_.phase != RunPhase::faults || scene_.sometimes(15))
        scene_.request(wire::ChangeServiceRequest{.name = service->name,
                                                  .action = wire::ServiceAction::remove});
    }
    if (has_limits(state) && scene_.sometimes(8)) deploy(scan(state));
  }

  void on_event(const ClusterEvent& event, const ClusterState& state) override {
    const auto name = documents::services.key_of(event.document);
    if (!name || event.kind != ClusterEvent::Kind::document_changed) return;
    if (excessive_.contains(*name)) scene_.violated("service " + *name + " exceeds a size limit");
    if (fitting_.erase(*name) > 0) scene_.coverage.count("a service took the last place");
    const registry::ClusterSize sums = registry::size_of_cluster(state);
    const registry::ClusterSize scanned = scan(state);
    if (sums.services != scanned.services || sums.instances != scanned.instances)
      scene_.violated("the size of the cluster differs from a scan");
  }

  std::string unsettled(const ClusterState& state) override {
    for (const std::string& name : documents::services.keys(state)) {
      if (name.starts_with(name_prefix)) return "service " + name + " is still there";
    }
    return has_limits(state) ? "" : "the size limits are not stored";
  }

 private:
  static constexpr const char* name_prefix = "filler";
  static constexpr std::uint32_t services_max = 8;  // The other actors need seven.
  static constexpr std::uint32_t instances_max = 30;

  static bool has_limits(const ClusterState& state) {
    const auto limits = documents::size_limits.find(state);
    return limits && limits->services == services_max && limits->instances == instances_max;
  }

  static registry::ClusterSize scan(const ClusterState& state) {
    registry::ClusterSize size;
    for (const auto& service : documents::services.all(state)) {
      ++size.services;
      size.instances += service->instances;
    }
    for (const auto& [id, job] : state.jobs()) {
      if (job.spec.kind != JobKind::service || !job.spec.service.empty() || is_terminal(job.state))
        continue;
      size.instances += std::ranges::count_if(job.tasks.front(), [&](const JobTask& task) {
        return task.state == JobTask::State::launched ||
               (task.state == JobTask::State::waiting && job.state == JobState::active);
      });
    }
    return size;
  }

  void deploy(const registry::ClusterSize& size) {
    const std::string name = name_prefix + std::to_string(scene_.requests());
    const bool is_large = scene_.sometimes(4);
    if (is_large || size.services >= services_max) {
      scene_.coverage.count("a deployment hit a size limit");
      excessive_.insert(name);
    } else if (size.services + 1 == services_max) {
      fitting_.insert(name);
    }
    const auto one_too_many = static_cast<std::uint32_t>(instances_max + 1 - size.instances);
    JobSpec job = job_of_user(name, JobKind::service, is_large ? one_too_many : 1, "0.1");
    job.stages.front().command.argv = {"serve"};
    scene_.request(wire::DeployRequest{.job = job});
  }

  Scene& scene_;
  std::set<std::string> excessive_;
  std::set<std::string> fitting_;  // These reach the limit exactly.
};

}  // namespace

std::unique_ptr<Actor> make_limit_actor(Scene& scene) {
  return std::make_unique<LimitActor>(scene);
}

}  // namespace cluster::sim
