#include "transfers/outputs.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <set>
#include <utility>

#include "agentlib/container/remove_tree.hpp"
#include "agentlib/files/owned_file.hpp"
#include "agentlib/preparation/stage_copies.hpp"
#include "model/job_task_ids.hpp"
#include "model/lost_outputs.hpp"
#include "wire/resource_messages.hpp"
#include "wire/task_messages.hpp"

namespace cluster::transfers {
namespace {

Result<std::size_t> copy_outputs(admin::Client& client, const JobRecord& job, std::uint32_t number,
                                 const std::string& directory, Duration timeout) {
  const auto agents = admin::expect<wire::AgentRows>(client.ask(wire::GetAgents{}, timeout).get());
  if (!agents) return agents.error();
  std::map<AgentId, std::string> addresses;
  for (const wire::AgentRow& row : agents->rows) {
    if (row.record.state != AgentRecord::State::gone)
      addresses[row.record.id] = to_string(row.record.endpoint);
  }
  const agentlib::StageCopyOptions options{
      .ask =
          [&](const std::optional<Endpoint>& agent, wire::AdminBody request,
              std::function<void(Result<wire::AdminBody>)> on_answer) {
            const Duration time = std::max(timeout, admin::answer_time_max(request));
            client.ask_at(*agent, std::move(request), time).then(std::move(on_answer));
          },
      .patience = timeout};
  const StageSpec& stage = job.spec.stages[number];
  const JobTasks& tasks = job.tasks[number];
  std::size_t count = 0;
  for (std::uint32_t i = 0; i < tasks.size(); ++i) {
    const AgentId& agent = tasks[i].output->agent;
    if (!agent) continue;
    const StageFiles from{
        .task = task_id_of(job.spec, {job.spec.id, number, i, tasks[i].attempt}).value(),
        .agent = addresses[agent],
        .path =
            tasks.size() > 1 || is_array(stage) ? fmt::format("{}/{}", stage.name, i) : stage.name};
    const auto copied =
        from.agent.empty()
            ? Result<void>(
                  Error{Errc::not_found,
                        fmt::format("the outputs of task {} were on agent {}, which is gone",
                                    from.task, agent.value())})
            : agentlib::copy_stage_files(
                  options, {.task = {jobs_framework(), TaskId()}, .sandbox = directory}, from, {});
    ++count;
    if (copied) continue;
    Error error = copied.error();
    if (from.agent.empty() || error.code == Errc::unreachable ||
        error.context.ends_with(outputs_not_kept)) {
      error.context += fmt::format("; `cluster retry {} --stage {}` computes them again",
                                   job.spec.id.value(), stage.name);
    }
    return error;
  }
  return count;
}

// Returns the names of the stages that a task comes after which waits or is being prepared.
std::set<std::string> awaited_stages(const JobRecord& job,
                                     const std::vector<wire::TaskRow>& tasks) {
  std::set<std::size_t> preparing;
  for (const wire::TaskRow& row : tasks) {
    if (row.job &&
        (row.status.state == TaskState::staging || row.status.state == TaskState::starting))
      preparing.insert(row.job->stage);
  }
  std::set<std::string> names;
  for (std::size_t i = 0; i < job.stages.size(); ++i) {
    const StageSpec& stage = job.spec.stages[i];
    if (job.stages[i].outcome != StageRecord::Outcome::open ||
        stage.settings.when == StageCondition::failed)
      continue;
    bool waits = preparing.contains(i);
    job.tasks[i].for_each_run([&](std::size_t, std::size_t, const JobTask& task) {
      waits = waits || task.state == JobTask::State::waiting;
    });
    if (waits) names.insert(stage.after.begin(), stage.after.end());
  }
  return names;
}

}  // namespace

Result<std::size_t> download_outputs(admin::Client& client, const JobRecord& job, std::size_t stage,
                                     const std::string& directory, Duration timeout) {
  if (std::ranges::all_of(job.tasks[stage],
                          [](const JobTask& task) { return task.output->agent.empty(); }))
    return std::size_t{0};
  const std::string& name = job.spec.stages[stage].name;
  const std::string target = directory + "/" + name;
  std::error_code error;
  if (std::filesystem::exists(target, error))
    return Error{Errc::already_exists, target + " exists; remove it, or choose another directory"};
  std::filesystem::create_directories(directory, error);
  if (error) return agentlib::system_error("create " + directory, error.value());
  std::string staging = directory + "/.partial-XXXXXX";
  if (::mkdtemp(staging.data()) == nullptr)
    return agentlib::system_error("write to " + directory, errno);
  auto count = copy_outputs(client, job, static_cast<std::uint32_t>(stage), staging, timeout);
  if (count) std::filesystem::rename(staging + "/" + name, target, error);
  agentlib::remove_tree(staging);
  if (error) return agentlib::system_error("create " + target, error.value());
  return count;
}

Result<std::map<AgentId, std::string>> needed_outputs(admin::Client& client, Duration timeout) {
  const auto jobs = admin::expect<wire::JobRows>(client.ask(wire::GetJobs{}, timeout).get());
  if (!jobs) return jobs.error();
  const auto has_begun = [](const StageRecord& stage) { return stage.began_at != WallTime{}; };
  std::map<AgentId, std::set<std::string>> stages;
  for (const JobRecord& row : jobs->jobs) {
    if (row.state != JobState::active || row.stages.size() < 2 ||
        std::ranges::none_of(row.stages, has_begun))
      continue;
    const JobId& id = row.spec.id;
    const auto whole =
        admin::expect<wire::JobAnswer>(client.ask(wire::GetJob{.job = id}, timeout).get());
    if (!whole && whole.error().code == Errc::not_found) continue;
    if (!whole) return whole.error();
    const auto tasks = admin::expect<wire::TaskRows>(
        client.ask(wire::GetTasks{.job = id, .ended = false}, timeout).get());
    if (!tasks) return tasks.error();
    const JobRecord& job = whole->job;
    const std::set<std::string> awaited = awaited_stages(job, tasks->rows);
    for (std::size_t i = 0; i < job.tasks.size(); ++i) {
      const std::string& name = job.spec.stages[i].name;
      if (!awaited.contains(name)) continue;
      job.tasks[i].for_each_run([&](std::size_t, std::size_t, const JobTask& task) {
        if (task.output->agent)
          stages[task.output->agent].insert(fmt::format("stage {} of job {}", name, id.value()));
      });
    }
  }
  std::map<AgentId, std::string> texts;
  for (const auto& [agent, its] : stages) {
    texts[agent] =
        *its.begin() + (its.size() > 1 ? fmt::format(" and {} more", its.size() - 1) : "");
  }
  return texts;
}

}  // namespace cluster::transfers
