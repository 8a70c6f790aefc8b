// Submits jobs with volumes that belong to no instance and no group: two series of batches that
// compete for one volume, and a service without versions. sim/combined/volume_contents.hpp checks
// what they find there, and that each writes alone.
#include "api/model/project_scope.hpp"
#include "api/wire/task_messages.hpp"
#include "sim/combined/actors.hpp"

namespace cluster::sim {
namespace {

class VolumeJobActor final : public Actor {
 public:
  explicit VolumeJobActor(Scene& scene) : scene_(scene) {}

  void act(const ClusterState& state) override {
    const JobSpec keeper = job_with_volume("keeper", JobKind::service, "kept");
    const JobRecord* service = state.find(keeper.id);
    if (scene_.phase == RunPhase::removal) {
      if (service != nullptr && !is_terminal(service->state))
        scene_.request(wire::StopJobRequest{keeper.id});
    } else if (service == nullptr && scene_.phase == RunPhase::faults) {
      scene_.request(wire::SubmitJobRequest{keeper});
    }
    continue_series(state, "tally", tallies_);
    continue_series(state, "rival", rivals_);
  }

 private:
  void continue_series(const ClusterState& state, const std::string& name, std::uint32_t& ended) {
    const JobSpec next = job_with_volume(name + std::to_string(ended), JobKind::batch, "tally");
    if (const JobRecord* batch = state.find(next.id)) {
      if (is_terminal(batch->state)) ++ended;
    } else if (scene_.sometimes(4)) {
      scene_.request(wire::SubmitJobRequest{next});
    }
  }

  static JobSpec job_with_volume(const std::string& name, JobKind kind, const std::string& volume) {
    JobSpec job = job_of_user(name, kind, 1, "0.1");
    job.stages.front().settings.volumes = {
        {.kind = VolumeKind::persistent, .source = volume, .target = "/data"}};
    return qualified(job, main_project).value();
  }

  Scene& scene_;
  // So many batches of each series have ended.
  std::uint32_t tallies_ = 0;
  std::uint32_t rivals_ = 0;
};

}  // namespace

std::unique_ptr<Actor> make_volume_job_actor(Scene& scene) {
  return std::make_unique<VolumeJobActor>(scene);
}

}  // namespace cluster::sim
