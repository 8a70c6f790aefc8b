// Compares what the job scheduler has derived event by event with the state.
#include "master/jobs/instances.hpp"

namespace cluster::jobs {
namespace {

std::string problem_of_progress(const StageProgress& stage, const JobTasks& tasks) {
  using Known = Instance::State;
  if (stage.instances.size() != tasks.size()) return "has another number of instances";
  std::set<std::uint32_t> ready;
  std::map<AgentId, std::uint32_t> agents;
  std::uint32_t running = 0;
  std::uint32_t resting = 0;
  for (std::uint32_t i = 0; i < tasks.size(); ++i) {
    const Instance& instance = stage.instances[i];
    if ((instance.state == Known::launched) != (tasks[i].state == JobTask::State::launched))
      return "has missed the launch or the end of instance " + std::to_string(i);
    if (instance.state == Known::ready) ready.insert(i);
    if (instance.state == Known::resting) ++resting;
    if (instance.state != Known::launching && instance.state != Known::launched) continue;
    ++running;
    if (instance.agent) ++agents[instance.agent];
  }
  if (ready != stage.ready || running != stage.running || resting != stage.resting)
    return "miscounts its ready, running or resting instances";
  return agents == stage.on ? "" : "miscounts its instances on an agent";
}

}  // namespace

std::string JobInstances::broken_invariant() const {
  if (is_loading()) return {};
  std::size_t stopping = 0;
  for (const auto& [id, job] : registry_.jobs()) {
    if (orders_.contains(id) == is_terminal(job.state))
      return "the submission or the end of job " + id.value() + " was missed";
  }
  for (const auto& [order, progress] : jobs_) {
    const JobRecord* job = registry_.find(order.job);
    if (job == nullptr || progress.active != (job->state == JobState::active))
      return "the stop of job " + order.job.value() + " was missed";
    if (!progress.active) ++stopping;
    bool is_waiting = false;
    for (const StageProgress& stage : progress.stages)
      is_waiting |= launchable(progress, stage) > 0;
    if (!changed_.contains(order) && is_waiting != waiting_.jobs().contains(order))
      return "the class of job " + order.job.value() + " is outdated";
    for (std::size_t i = 0; i < progress.stages.size() && !progress.is_folded; ++i) {
      const std::string problem = problem_of_progress(progress.stages[i], job->tasks[i]);
      if (!problem.empty()) return "job " + order.job.value() + " " + problem;
    }
  }
  return stopping == stopping_.size() ? "" : "the stopping jobs are miscounted";
}

}  // namespace cluster::jobs
