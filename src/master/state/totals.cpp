#include "master/state/totals.hpp"

#include <algorithm>

#include "api/model/job.hpp"
#include "api/model/service.hpp"
#include "api/model/task_counts.hpp"
#include "cluster/project_names.hpp"

namespace cluster::registry {
namespace {

// The first amounts of a job count these states, and the others follow.
constexpr std::array summed_states{JobState::active, JobState::stopping, JobState::succeeded,
                                   JobState::failed, JobState::stopped};
enum JobAmount : std::uint8_t {
  sum_launched = summed_states.size(),
  sum_waiting,
  sum_waiting_outside_arrays,
  sum_unversioned_jobs,
  sum_unversioned_instances,
  sum_skipped_jobs,
};

RowSummand summand_of_job(const JobRecord& job) {
  RowSummand one;
  RowAmounts& amounts = one.amounts;
  for (std::size_t i = 0; i < summed_states.size(); ++i)
    amounts[i] = shown_state(job) == summed_states[i] && !job.is_skipped ? 1 : 0;
  amounts[sum_skipped_jobs] = job.is_skipped ? 1 : 0;
  if (is_terminal(job.state)) return one;
  one.group =
      std::string(project_of_name(job.spec.id.value())) + project_separator + role_of(job.spec);
  for (std::size_t stage = 0; stage < job.spec.stages.size(); ++stage) {
    const JobCount count = count_tasks(job, stage);
    const auto waiting =
        job.state == JobState::active ? static_cast<std::int64_t>(count.waiting) : 0;
    amounts[sum_launched] += static_cast<std::int64_t>(count.launched);
    amounts[sum_waiting] += waiting;
    if (!is_array(job.spec.stages[stage])) amounts[sum_waiting_outside_arrays] += waiting;
  }
  if (!job.spec.service.empty()) return one;
  amounts[sum_unversioned_jobs] = 1;
  if (job.spec.kind == JobKind::service)
    amounts[sum_unversioned_instances] = amounts[sum_launched] + amounts[sum_waiting];
  return one;
}
constexpr TableSum<JobRecord> job_sum{"job totals", summand_of_job};

RowSummand summand_of_service(const DocumentRecord& row) {
  if (!documents::services.has_name(row.name)) return {};
  return {.amounts = {1, documents::services.read(&row).or_empty().instances}};
}
constexpr TableSum<DocumentRecord> service_sum{"service totals", summand_of_service};

RowSummand summand_of_agent(const AgentRecord& agent) {
  return {.amounts = {agent.state == AgentRecord::State::registered ? 1 : 0}};
}
constexpr TableSum<AgentRecord> agent_sum{"registered agents", summand_of_agent};

}  // namespace

ClusterSize size_of_cluster(const ClusterState& state) {
  const RowAmounts& jobs = state.jobs().sums(job_sum).total;
  const RowAmounts& services = state.documents().sums(service_sum).total;
  return {.agents = count_registered_agents(state),
          .services = services[0],
          .instances = services[1] + jobs[sum_unversioned_instances],
          .jobs = jobs[sum_unversioned_jobs],
          .tasks = static_cast<std::int64_t>(state.open_tasks()) + jobs[sum_waiting_outside_arrays],
          .job_bytes = state.open_job_bytes().total[0]};
}

ClusterSize size_of_job(const JobRecord& job) {
  const RowAmounts amounts = summand_of_job(job).amounts;
  return {.instances = amounts[sum_unversioned_instances],
          .jobs = amounts[sum_unversioned_jobs],
          .tasks = amounts[sum_launched] + amounts[sum_waiting_outside_arrays]};
}

std::int64_t count_registered_agents(const ClusterState& state) {
  return state.agents().sums(agent_sum).total[0];
}

std::map<JobState, std::int64_t> count_jobs_by_state(const ClusterState& state) {
  const RowAmounts& total = state.jobs().sums(job_sum).total;
  std::map<JobState, std::int64_t> counts;
  for (std::size_t i = 0; i < summed_states.size(); ++i) counts[summed_states[i]] = total[i];
  return counts;
}

std::int64_t count_skipped_jobs(const ClusterState& state) {
  return state.jobs().sums(job_sum).total[sum_skipped_jobs];
}

std::vector<OpenJobTotals> open_job_totals(const ClusterState& state) {
  std::vector<OpenJobTotals> all;
  for (const auto& [name, amounts] : state.jobs().sums(job_sum).groups) {
    if (name.empty()) continue;  // The group of ended jobs.
    const std::string_view group = name;
    const std::size_t end = group.find(project_separator);
    all.push_back(
        {group.substr(0, end), group.substr(end + 1), amounts[sum_launched], amounts[sum_waiting]});
  }
  return all;
}

}  // namespace cluster::registry
