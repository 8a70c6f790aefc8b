#include "sim/tasks/jobs.hpp"

#include <utility>
#include <vector>

namespace cluster::sim {
namespace {

const JobId batch{"batch"};
const JobId service{service_id};
const JobId filler{"filler"};

StageSpec stage_of(std::string name, std::uint32_t instances) {
  StageSpec stage;
  stage.name = std::move(name);
  stage.command.argv = {"run"};
  stage.instances = instances;
  stage.resources = Resources::parse("cpus:0.5;mem:50").value();
  stage.attempts_max = 1000;
  stage.kill_grace = std::chrono::milliseconds(100);
  return stage;
}

void share(JobSpec& job, const std::string& role, TaskClass task_class) {
  for (StageSpec& stage : job.stages) {
    stage.settings.role = role;
    stage.settings.task_class = task_class;
  }
}

JobSpec batch_spec(bool is_sharing) {
  JobSpec job{.id = batch, .name = {}, .kind = JobKind::batch, .stages = {}};
  job.stages = {stage_of("map", 3), stage_of("reduce", 1)};
  job.stages[1].after = {"map"};
  if (is_sharing) share(job, "eng", TaskClass::batch);
  return job;
}

JobSpec service_spec(bool is_sharing) {
  JobSpec job{.id = service, .name = {}, .kind = JobKind::service, .stages = {stage_of("main", 2)}};
  if (is_sharing) share(job, "web/front", TaskClass::production);
  return job;
}

JobSpec filler_spec() {
  JobSpec job{.id = filler, .name = {}, .kind = JobKind::batch, .stages = {stage_of("main", 16)}};
  share(job, "", TaskClass::best_effort);
  return job;
}

SetQuota quota_of_eng() {
  return {.role = "eng",
          .guarantee = {{"cpus", Scalar::whole(1)}},
          .limit = {{"cpus", Scalar::whole(1)}}};
}

}  // namespace

void TaskJobs::act() {
  if (SimMaster* master = cluster_.leader()) {
    act_on(master->registry->state(), master->host->wall_now());
  }
  world_.after(std::chrono::milliseconds(200), [this] { act(); });
}

void TaskJobs::act_on(const ClusterState& state, WallTime now) {
  if (is_sharing_) {
    if (!state.roles().contains("eng")) return propose(quota_of_eng());
    if (state.find(filler) == nullptr) return propose(SubmitJob{.job = filler_spec(), .at = now});
  }
  if (state.find(batch) == nullptr) {
    propose(SubmitJob{.job = batch_spec(is_sharing_), .at = now});
  }
  if (pipeline_) act_on_pipeline(state, now);
  const JobRecord* running = state.find(service);
  if (running == nullptr) {
    return propose(SubmitJob{.job = service_spec(is_sharing_), .at = now});
  }
  if (is_stopped_ && running->state == JobState::active) {
    propose(StopJob{.job = service, .reason = "the simulation ends", .at = now});
  }
}

void TaskJobs::act_on_pipeline(const ClusterState& state, WallTime now) {
  const JobRecord* job = state.find(pipeline_->id);
  if (job == nullptr) return propose(SubmitJob{.job = *pipeline_, .at = now});
  if (job->state == JobState::active) change_pace(*job);
  if (!is_terminal(job->state) || job->state == JobState::succeeded || is_stopped_) return;
  const std::vector<StageSpec>& stages = job->spec.stages;
  const std::string stage =
      world_.random().chance(1, 2) ? "" : stages[world_.random().below(stages.size())].name;
  cluster_.checker().batches().on_retry(*job, stage);
  retries_ += 1;
  if (world_.random().chance(2, 3)) return propose(any_rerun(world_.random(), *job, stage, now));
  propose(RetryJob{.job = pipeline_->id, .stage = stage, .at = now});
}

void TaskJobs::change_pace(const JobRecord& job) {
  using enum PaceJob::Action;
  Random& random = world_.random();
  if (job.is_held && (is_stopped_ || random.chance(1, 3)))
    return propose(PaceJob{job.spec.id, resume});
  if (is_stopped_ || !random.chance(1, 8)) return;
  propose(PaceJob{.job = job.spec.id,
                  .action = random.chance(1, 2) ? hold : throttle,
                  .running_max = static_cast<std::uint32_t>(random.below(3))});
}

void TaskJobs::propose(ClusterCommand command) {
  if (cluster_.propose(std::move(command))) proposals_ += 1;
}

std::string TaskJobs::check() {
  SimMaster* master = cluster_.leader();
  if (master == nullptr) return "nobody leads";
  std::vector<std::pair<JobId, JobState>> all = {{batch, JobState::succeeded},
                                                 {service, JobState::stopped}};
  if (is_sharing_) all.emplace_back(filler, JobState::succeeded);
  if (pipeline_) {
    const JobRecord* job = master->registry->state().find(pipeline_->id);
    if (job == nullptr || !is_terminal(job->state)) return "the batch with conditions goes on";
  }
  for (const auto& [id, wanted] : all) {
    const JobRecord* job = master->registry->state().find(id);
    if (job == nullptr) return "job " + id.value() + " is unknown";
    if (job->state == wanted) continue;
    return "job " + id.value() + " is " + std::string(to_string(job->state)) +
           (job->message.empty() ? "" : ": " + job->message);
  }
  return "";
}

}  // namespace cluster::sim
