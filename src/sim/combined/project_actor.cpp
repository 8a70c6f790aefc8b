// Creates the main project, and creates, uses, removes and releases another one again and again.
//
// Each job has the role of its project, and thereby its quota (sim/tasks/checker.hpp). A project's
// name is released only when its jobs have ended. After the faults, all batches end.
#include "api/model/colocation.hpp"
#include "api/model/project.hpp"
#include "api/model/project_scope.hpp"
#include "api/wire/project_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "sim/combined/actors.hpp"

namespace cluster::sim {
namespace {

class ProjectActor final : public Actor {
 public:
  explicit ProjectActor(Scene& scene) : scene_(scene) {}

  void act(const ClusterState& state) override {
    using Action = wire::ProjectAction;
    if (!documents::projects.find(state, main_project)) change(main_project, Action::create);
    if (!state.roles().contains(trial_project)) {
      return scene_.request(
          wire::SetQuotaRequest{.role = trial_project, .limit = {{"cpus", Scalar::whole(1)}}});
    }
    if (scene_.sometimes(10)) submit();  // This also happens while the project does not exist.
    const auto project = documents::projects.find(state, trial_project);
    if (!project) {
      if (scene_.sometimes(2)) change(trial_project, Action::create);
    } else if (project->is_removed) {
      change(trial_project, scene_.sometimes(8) ? Action::create : Action::release);
    } else if (scene_.phase != RunPhase::faults || scene_.sometimes(15)) {
      change(trial_project, Action::remove);
    }
  }

  void on_event(const ClusterEvent& event, const ClusterState& state) override {
    const bool is_release = event.kind == ClusterEvent::Kind::document_changed &&
                            documents::projects.has_name(event.document) &&
                            !state.documents().contains(event.document);
    if (is_release) scene_.coverage.count("a project was released");
    if (!is_release && event.kind != ClusterEvent::Kind::job_submitted) return;
    for (const auto& [id, job] : state.jobs()) {
      const std::string name = project_of(job.spec);
      if (name.empty() || is_terminal(job.state)) continue;
      const auto project = documents::projects.find(state, name);
      if (!project) return scene_.violated("job " + id.value() + " has no project");
      if (role_of(job.spec) != project->role)
        scene_.violated("job " + id.value() + " lacks the role of its project");
    }
  }

  std::string unsettled(const ClusterState& state) override {
    for (const auto& [id, job] : state.jobs()) {
      if (job.spec.kind == JobKind::batch && !is_terminal(job.state))
        return "batch " + id.value() + " has not ended" + scene_.why_waiting(id.value());
    }
    return documents::projects.find(state, trial_project) ? "a project is not released" : "";
  }

 private:
  static constexpr const char* trial_project = "lab";

  void change(const std::string& name, wire::ProjectAction action) {
    scene_.request(wire::ChangeProjectRequest{.name = name, .action = action, .role = name});
  }

  void submit() {
    JobSpec job =
        job_of_user("trial" + std::to_string(scene_.requests()), JobKind::batch, 3, "0.5");
    if (scene_.sometimes(3)) job.settings.job_time_max = std::chrono::seconds(10);
    // The main project has a group of the same name.
    job.stages.front().settings.colocate =
        scene_.sometimes(2) ? application_group : temporary_group_prefix + job.name;
    scene_.request(wire::SubmitJobRequest{qualified(job, trial_project).value()});
  }

  Scene& scene_;
};

}  // namespace

std::unique_ptr<Actor> make_project_actor(Scene& scene) {
  return std::make_unique<ProjectActor>(scene);
}

}  // namespace cluster::sim
