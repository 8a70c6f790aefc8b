// Deploys, scales and moves the services of a project: `web` scales itself, `db` is ordered,
// `app` and `cache` are a co-location group with volumes, `notes` only has a volume, and the
// instances of `files` share one.
//
// Each new record of a service is right (sim/tasks/service_rules.hpp). After the faults, all
// deployments and moves end, and exactly the wanted instances run.
#include <algorithm>

#include "api/model/colocation.hpp"
#include "api/model/project_scope.hpp"
#include "api/wire/service_messages.hpp"
#include "cluster/project_names.hpp"
#include "sim/combined/actors.hpp"
#include "sim/tasks/service_rules.hpp"

namespace cluster::sim {
namespace {

class ServiceActor final : public Actor {
 public:
  explicit ServiceActor(Scene& scene) : scene_(scene) {
    scene.sites[metrics_url] = [this](const services::HttpRequest&) {
      if (scene_.sometimes(3)) load_ = scene_.below(400);
      return services::HttpAnswer{
          .status = 200,
          .body = R"({"status": "success", "data": {"resultType": "vector", "result": [)"
                  R"({"metric": {}, "value": [0, ")" +
                  std::to_string(load_) + R"("]}]}})"};
    };
  }

  void act(const ClusterState& state) override {
    for (const std::string name : service_names) {
      const auto service = documents::services.find(state, qualified_name(main_project, name));
      if (scene_.phase == RunPhase::removal) {
        if (service && !service->is_stopping) change(name, {.action = Action::remove});
      } else if (!service || has_failed(*service) || scene_.sometimes(40)) {
        deploy(name);
      }
    }
    if (scene_.sometimes(30))
      change("db", {.action = Action::scale, .number = 1 + scene_.below(2), .is_forced = true});
    for (const Action action : {Action::move_volumes, Action::cancel_move}) {
      if (scene_.sometimes(12))
        change("db", {.action = action, .volume = {.instance = scene_.below(2)}});
    }
  }

  void on_event(const ClusterEvent& event, const ClusterState& state) override {
    const auto name = documents::services.key_of(event.document);
    if (!name) return;
    const auto after = documents::services.find(state, *name);
    const auto before = std::exchange(records_[*name], after);
    if (!after) return;
    if (const std::string problem = problem_of_change(state, before.get(), *after);
        !problem.empty())
      scene_.violated("service " + *name + " " + problem);
    if (!before) return;
    if (is_scaled_by_rules(*before, *after))
      scene_.coverage.count("a service was scaled by its rules");
    if (before->current != 0 && before->current < after->current)
      scene_.coverage.count("a version replaced another");
  }

  std::string unsettled(const ClusterState& state) override {
    for (const char* plain : service_names) {
      const std::string name = qualified_name(main_project, plain);
      const std::string problem = problem_of_service(state, name);
      if (!problem.empty()) return "service " + name + " " + problem;
    }
    return {};
  }

 private:
  using Action = wire::ServiceAction;
  static constexpr const char* service_names[] = {"web", "db", "app", "cache", "notes", "files"};
  static constexpr const char* metrics_url = "http://load";

  static bool has_failed(const ServiceRecord& service) {
    return service.deployment && service.deployment->state == DeploymentState::failed;
  }

  void change(const std::string& name, wire::ChangeServiceRequest request) {
    request.name = qualified_name(main_project, name);
    scene_.request(std::move(request));
  }

  void deploy(const std::string& name) {
    const bool is_in_group = name == "app" || name == "cache";
    const bool is_plain = name == "notes" || name == "files";
    JobSpec job = job_of_user(name, JobKind::service, is_in_group || name == "notes" ? 1 : 2,
                              is_plain ? "0.1" : "0.5");
    job.stages.front().command.argv = {"serve", std::to_string(scene_.requests())};
    TaskSettings& tasks = job.stages.front().settings;
    ServiceSettings settings;
    settings.deployment.deadline = std::chrono::seconds(40);
    if (name == "web") {
      tasks.placement = {{"zone", PlacementOperator::spread, ""}};
      settings.scaling.instances_min = 1;
      settings.scaling.instances_max = 3;
      settings.scaling.interval = settings.scaling.down_after = std::chrono::seconds(10);
      settings.scaling.rules = {{.name = "load",
                                 .metric = ScalingMetric::prometheus,
                                 .target = 100,
                                 .query = "load",
                                 .url = metrics_url}};
    } else {
      tasks.volumes = {{.kind = VolumeKind::persistent,
                        .source = name + "-data",
                        .target = "/data",
                        .shared = name == "files"}};
      tasks.ordered = name == "db";
      settings.volume_moves = tasks.ordered && scene_.sometimes(2);
    }
    if (is_in_group) join_colocation_group(tasks, application_group);
    scene_.request(
        wire::DeployRequest{.job = qualified(job, main_project).value(), .settings = settings});
  }

  std::string problem_of_service(const ClusterState& state, const std::string& name) {
    const auto service = documents::services.find(state, name);
    if (scene_.phase == RunPhase::removal) return service ? "is still there" : "";
    if (!service) return "does not exist";
    if (is_deploying(*service) || has_failed(*service))
      return "has not been deployed" + scene_.why_waiting(name);
    const auto stored = documents::volumes.find(state, name);
    const ServiceVolumes& volumes = stored.or_empty();
    if (std::ranges::any_of(volumes.moves, is_under_way)) return "still moves: " + to_json(volumes);
    std::uint32_t running = 0;
    for (const auto& [key, task] : state.tasks()) {
      if (is_terminal(task.status.state) || !scene_.cluster.checker().is_running(key)) continue;
      const JobSpec& job = state.find(task.job->job)->spec;
      if (job.service != name) continue;
      if (job.version != service->current) return "has old instances";
      ++running;
    }
    if (running == service->instances) return {};
    return "runs " + std::to_string(running) + " of " + std::to_string(service->instances) +
           " instances" + scene_.why_waiting(name);
  }

  Scene& scene_;
  std::map<std::string, TypedDocument<ServiceRecord>> records_;
  std::uint32_t load_ = 150;
};

}  // namespace

std::unique_ptr<Actor> make_service_actor(Scene& scene) {
  return std::make_unique<ServiceActor>(scene);
}

}  // namespace cluster::sim
