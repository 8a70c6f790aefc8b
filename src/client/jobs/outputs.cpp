#include "client/jobs/outputs.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <set>
#include <stop_token>
#include <utility>

#include "api/model/pool.hpp"
#include "api/wire/access_messages.hpp"
#include "api/wire/exec_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "base/files/own_tree.hpp"
#include "base/reasons/sentences.hpp"
#include "client/jobs/job_finder.hpp"
#include "client/start.hpp"
#include "client/tasks/task_finder.hpp"
#include "client/transfers/outputs.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

// Fails without the permission to read results, which the masters would leave out silently.
Op<JobRecord> find_job_to_read(Call call, std::string name, std::string stage) {
  auto job = co_await find_whole_job(call, name);
  if (!job) co_return job;
  const wire::CheckAccess check{.right = Right::output, .object = {.job = job->spec.id.value()}};
  const auto access = co_await call.ask<wire::AccessAnswer>(check);
  if (!access) co_return access.error();
  if (!access->refusal.empty()) co_return reasons::denial_error(access->refusal);
  if (stage.empty()) co_return job;
  if (const auto found = find_stage(job->spec, stage); !found) co_return found.error();
  co_return job;
}

JobResults results_in(const JobRecord& job, const std::string& wanted) {
  JobResults all{.job = job.spec.id.value()};
  for (std::size_t i = 0; i < job.spec.stages.size() && i < job.tasks.size(); ++i) {
    const StageSpec& stage = job.spec.stages[i];
    // Stages that deal with a failure have no part in the job's result.
    if (wanted.empty() ? stage.settings.when == StageCondition::failed : stage.name != wanted)
      continue;
    all.tasks += job.tasks[i].size();
    const bool is_needed = i >= job.stages.size() || !is_unneeded(job.stages[i]);
    const auto succeeded = static_cast<std::size_t>(
        std::ranges::count(job.tasks[i], JobTask::State::succeeded, &JobTask::state));
    if (is_needed && succeeded < job.tasks[i].size() && all.problem.empty()) {
      all.problem =
          fmt::format("the results of {} are not complete: in stage {}, {} of {} succeeded",
                      all.job, stage.name, succeeded, count_of(job.tasks[i].size(), "task"));
    }
    for (std::uint32_t index = 0; index < job.tasks[i].size(); ++index) {
      const Bytes& result = job.tasks[i][index].output->result;
      if (!result.empty())
        all.results.push_back({stage.name, index, input_of(stage, index), result});
    }
  }
  return all;
}

Op<JobResults> read_job_results(Call call, std::string name, ResultsOptions options) {
  const auto job = co_await find_job_to_read(call, name, options.stage);
  if (!job) co_return job.error();
  JobResults all = results_in(*job, options.stage);
  if (!all.problem.empty() && !options.allow_missing) co_return Error{Errc::not_found, all.problem};
  co_return all;
}

Op<wire::AdminBody> ask_for_outputs(Call call, std::stop_source stop, admin::AgentTarget agent,
                                    wire::AdminBody request) {
  // The agent's session is also closed after a cancellation.
  const Call sender = request.is<wire::ControlExec>() ? call.detached() : call;
  const Duration time = std::max(call.timeout(), admin::answer_time_max(request));
  auto response = co_await sender.ask_agent<wire::AdminBody>(agent, std::move(request), time);
  if (call.ended()) stop.request_stop();
  co_return response;
}

transfers::OutputAgents output_agents(const Call& call, const wire::AgentRows& rows) {
  const std::stop_source stop;
  transfers::OutputAgents agents{.patience = call.timeout(), .cancel = stop.get_token()};
  agents.ask = [call, stop](admin::AgentTarget agent, wire::AdminBody request) {
    return ask_for_outputs(call, stop, std::move(agent), std::move(request));
  };
  for (const wire::AgentRow& row : rows.rows) {
    if (row.record.state != AgentRecord::State::gone)
      agents.endpoints[row.record.id] = row.record.endpoint;
  }
  return agents;
}

// It skips the stages that an earlier call has completed in `done`.
Result<void> download_stages(const transfers::OutputAgents& agents, const JobRecord& job,
                             const std::string& directory, const OutputsOptions& options,
                             std::vector<StageDownload>& done) {
  const std::vector<StageDownload> earlier = std::exchange(done, {});
  for (std::size_t i = 0; i < job.stages.size() && !agents.cancel.stop_requested(); ++i) {
    const StageSpec& stage = job.spec.stages[i];
    const bool is_wanted =
        options.stage.empty() ? !is_unneeded(job.stages[i]) : stage.name == options.stage;
    if (!is_wanted || stage.settings.outputs.empty()) continue;
    const auto known = std::ranges::find(earlier, stage.name, &StageDownload::stage);
    if (known != earlier.end() && !known->directory.empty()) {
      if (known->problem.empty()) {
        done.push_back(*known);
        continue;
      }
      agentlib::remove_own_tree(known->directory);  // That call has created it.
    }
    const JobTasks& tasks = job.tasks[i];
    const auto kept = std::ranges::count_if(
        tasks, [](const JobTask& task) { return !task.output->agent.empty(); });
    StageDownload download{.stage = stage.name, .is_array = is_array(stage)};
    if (static_cast<std::size_t>(kept) < tasks.size()) {
      download.problem = fmt::format("stage {}: only {} of {} succeeded and left outputs",
                                     stage.name, kept, count_of(tasks.size(), "task"));
      if (!options.allow_missing) return Error{Errc::not_found, download.problem};
    }
    transfers::OmittedOutputs omitted;
    const auto count = transfers::download_outputs(agents, job, i, directory, options.by_input,
                                                   options.allow_missing ? &omitted : nullptr);
    if (!omitted.loss.empty())
      download.problem += (download.problem.empty() ? "" : "; ") + omitted.loss;
    if (const auto& links = omitted.links; !links.empty()) {
      download.problem += fmt::format("{}left out {} to places outside of the outputs, such as {}",
                                      download.problem.empty() ? "" : "; ",
                                      count_of(links.size(), "link"), for_terminal(links.front()));
    }
    if (!count && !options.allow_missing) return count.error();
    if (!count) download.problem = count.error().context;
    if (count && *count > 0) download.directory = directory + "/" + stage.name;
    done.push_back(std::move(download));
  }
  if (!done.empty()) return {};
  return Error{
      Errc::not_found,
      fmt::format("{} has no `outputs`; `cluster cp TASK:PATH .` copies any file of a sandbox",
                  options.stage.empty() ? job.spec.id.value() : "stage " + options.stage)};
}

bool have_outputs_moved(const JobRecord& before, const JobRecord& after) {
  const auto stays = [](const JobTask& was, const JobTask& is) {
    return !was.output->agent || was.attempt != is.attempt || was.output->agent == is.output->agent;
  };
  return before.retried_at == after.retried_at &&
         !std::ranges::equal(before.tasks, after.tasks, [&](const JobTasks& a, const JobTasks& b) {
           return std::ranges::equal(a, b, stays);
         });
}

// Where a moved copy is on a lost agent, the returned record names an agent with an earlier one.
JobRecord with_reachable_outputs(JobRecord job, const wire::AgentRows& agents) {
  std::set<AgentId> reachable;
  for (const wire::AgentRow& row : agents.rows) {
    if (row.record.state == AgentRecord::State::registered && row.connected)
      reachable.insert(row.record.id);
  }
  const auto is_reachable = [&](const AgentId& agent) { return reachable.contains(agent); };
  for (JobTasks& tasks : job.tasks) {
    for (std::uint32_t i = 0; i < tasks.size(); ++i) {
      const AgentId holder = usable_holder(*tasks[i].output, is_reachable);
      if (!holder || holder == tasks[i].output->agent) continue;
      tasks.change(i, [&](JobTask& task) {
        task.output = StageOutput{.agent = holder, .result = task.output->result};
      });
    }
  }
  return job;
}

// Returns the downloaded stages whose outputs keep the machine of a pool.
NoteDownload download_to_note(const JobRecord& job, const wire::AgentRows& agents,
                              const std::vector<StageDownload>& downloads) {
  std::set<AgentId> of_pools;
  for (const wire::AgentRow& row : agents.rows) {
    if (row.record.attributes.contains(pool_machine_attribute)) of_pools.insert(row.record.id);
  }
  NoteDownload note{.job = job.spec.id};
  for (std::uint32_t i = 0; i < job.stages.size() && !of_pools.empty(); ++i) {
    const auto is_in_pool = [&](const JobTask& task) {
      return of_pools.contains(task.output->agent);
    };
    if (job.stages[i].outcome == StageRecord::Outcome::succeeded && !job.stages[i].is_downloaded &&
        std::ranges::any_of(job.tasks[i], is_in_pool) &&
        std::ranges::count(downloads, job.spec.stages[i].name, &StageDownload::stage) > 0)
      note.stages.push_back({.stage = i, .ended_at = job.stages[i].ended_at});
  }
  return note;
}

// Fails only if the files cannot be stored. If the masters refuse the note, the machine stays.
Op<void> note_download(Call call, NoteDownload note, std::string directory) {
  if (note.stages.empty()) co_return Result<void>();
  const wire::NoteDownloadRequest request{std::move(note)};
  // Only for 1.1.0: its masters do not know the request. Delete this check.
  const auto is_known = co_await masters_know(call, request);
  if (!is_known || !*is_known) co_return Result<void>();
  const std::function<Result<void>()> sync = [&] { return transfers::sync_downloads(directory); };
  const auto synced = co_await call.blocking(sync);
  if (!synced) co_return synced;
  const auto noted = co_await call.change<void>(request, ChangeOptions());
  static_cast<void>(noted);
  co_return Result<void>();
}

Op<std::vector<StageDownload>> download_job_outputs(Call call, std::string name,
                                                    std::string directory, OutputsOptions options) {
  auto job = co_await find_job_to_read(call, name, options.stage);
  if (!job) co_return job.error();
  if (directory.empty()) directory = job->spec.id.value();
  std::vector<StageDownload> stages;
  for (;;) {
    const wire::GetAgents get{};
    const auto rows = co_await call.ask<wire::AgentRows>(get);
    if (!rows) co_return rows.error();
    const JobRecord located = with_reachable_outputs(*job, *rows);
    const std::function<Result<void>()> download = [&] {
      return download_stages(output_agents(call, *rows), located, directory, options, stages);
    };
    const auto done = co_await call.blocking(download);
    if (auto ended = call.ended()) co_return *ended;
    const auto is_missing = [](const StageDownload& one) { return !one.problem.empty(); };
    if (done && std::ranges::none_of(stages, is_missing)) {
      const auto noted =
          co_await note_download(call, download_to_note(*job, *rows, stages), directory);
      if (!noted) co_return noted.error();
      co_return stages;
    }
    // An agent may have left during the download.
    auto latest = co_await find_whole_job(call, job->spec.id.value());
    if (!latest || !have_outputs_moved(*job, *latest)) {
      if (!done) co_return done.error();
      co_return stages;
    }
    job = std::move(latest);
  }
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

Op<std::map<AgentId, std::string>> needed_outputs(Call call) {
  const auto jobs = co_await open_jobs(call);
  if (!jobs) co_return jobs.error();
  const auto has_begun = [](const StageRecord& stage) { return stage.began_at != WallTime{}; };
  std::map<AgentId, std::set<std::string>> stages;
  for (const JobRecord& row : jobs->jobs) {
    if (row.state != JobState::active || row.stages.size() < 2 ||
        std::ranges::none_of(row.stages, has_begun))
      continue;
    const JobId& id = row.spec.id;
    const wire::GetJob get_whole{.job = id};
    const auto whole = co_await call.ask<wire::JobAnswer>(get_whole);
    if (!whole && whole.error().code == Errc::not_found) continue;
    if (!whole) co_return whole.error();
    const wire::SearchTasks get_open{.job = id, .ended = false};
    const auto tasks = co_await select_tasks(call, get_open);
    if (!tasks) co_return tasks.error();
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
  co_return texts;
}

}  // namespace cluster::calls

namespace cluster {

Op<JobResults> Client::JobApi::results(std::string job, ResultsOptions options) const {
  job = qualified_name(client_.project_, job);
  return calls::start(client_, calls::read_job_results, std::move(job), std::move(options));
}

Op<std::vector<StageDownload>> Client::JobApi::download_outputs(std::string job,
                                                                std::string directory,
                                                                OutputsOptions options) const {
  job = qualified_name(client_.project_, job);
  return calls::start(client_, calls::download_job_outputs, std::move(job), std::move(directory),
                      std::move(options));
}

}  // namespace cluster
