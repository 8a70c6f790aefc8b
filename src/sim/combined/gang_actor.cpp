// Submits gangs, one after the other. Most need more machines than the cluster has without its
// pool.
//
// A member starts again only when all members of the previous run have ended. A gang succeeds only
// if all members have succeeded in the same run, and in the end each gang does.
#include <set>

#include "api/wire/task_messages.hpp"
#include "sim/combined/actors.hpp"

namespace cluster::sim {
namespace {

class GangActor final : public Actor {
 public:
  explicit GangActor(Scene& scene) : scene_(scene) {}

  void act(const ClusterState& state) override {
    const JobId id("gang" + std::to_string(ended_.size()));
    if (state.find(id) != nullptr || !scene_.sometimes(8)) return;
    JobSpec job = job_of_user(id.value(), JobKind::batch, 2 + scene_.below(3), "3");
    job.stages.front().settings.gang = true;
    if (scene_.sometimes(3)) job.stages.front().settings.task_class = TaskClass::best_effort;
    scene_.request(wire::SubmitJobRequest{job});
  }

  void on_event(const ClusterEvent& event, const ClusterState& state) override {
    using Kind = ClusterEvent::Kind;
    const JobRecord* job = event.job ? state.find(event.job) : nullptr;
    if (job == nullptr || !job->spec.stages.front().settings.gang) return;
    Run& run = runs_[event.job];
    if (event.kind == Kind::task_launched) on_launch(run, *state.find(event.task));
    if (event.kind == Kind::task_ended) {
      --run.open;
      if (state.find(event.task)->status.state == TaskState::finished) ++run.succeeded;
    }
    if (!is_terminal(job->state) || run.open > 0 || !ended_.insert(event.job).second) return;
    scene_.coverage.count("a gang succeeded");
    if (job->state != JobState::succeeded || run.succeeded != job->tasks.front().size())
      scene_.violated(event.job.value() +
                      " has ended without a run in which all members succeeded");
  }

 private:
  struct Run {
    std::set<std::uint32_t> ranks;
    std::size_t open = 0;
    std::size_t succeeded = 0;
  };

  void on_launch(Run& run, const TaskRecord& task) {
    if (run.open == 0 && !run.ranks.empty()) {
      scene_.coverage.count("a gang restarted as a whole");
      run = {};
    }
    ++run.open;
    if (!run.ranks.insert(task.job->index).second)
      scene_.violated(name_of(task.key) + " joins the members of an earlier run");
  }

  Scene& scene_;
  std::map<JobId, Run> runs_;  // The latest run of each gang.
  std::set<JobId> ended_;
};

}  // namespace

std::unique_ptr<Actor> make_gang_actor(Scene& scene) { return std::make_unique<GangActor>(scene); }

}  // namespace cluster::sim
