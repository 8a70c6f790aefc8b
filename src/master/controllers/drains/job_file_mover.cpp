#include "master/controllers/drains/job_file_mover.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <set>
#include <tuple>
#include <utility>

#include "api/model/job_file_move.hpp"
#include "api/model/job_task_ids.hpp"
#include "master/agent_token.hpp"
#include "master/state/file_holders.hpp"

namespace cluster::master {
namespace {

constexpr Duration fetch_response_max = std::chrono::seconds(10);
constexpr Duration fetch_pause_min = std::chrono::milliseconds(20);
constexpr Duration fetch_poll_max = std::chrono::seconds(1);
constexpr Duration fetch_retry_max = std::chrono::minutes(1);
constexpr std::size_t queued_files_max = 64 * wire::fetched_tasks_max;
constexpr std::size_t fetch_problem_size_max = 500;

IndexTerms file_holder_terms(const JobRecord& job) {
  IndexTerms terms;
  for (const AgentId& agent : registry::holders_of_outputs(job)) terms.push_back(agent.value());
  for (const FailedAttempt& failure : job.failures) terms.push_back(failure.agent.value());
  return terms;
}
constexpr TableIndex<JobRecord> jobs_by_file_holder{"jobs by holder", file_holder_terms};

bool gives_up_job_files(const AgentRecord* agent) {
  return agent != nullptr && agent->state == AgentRecord::State::registered &&
         agent->service >= AgentRecord::Service::draining;
}

bool serves_job_files(const Core& core, const AgentId& agent) {
  return core.is_connected(agent) && unmet_need({feature_job_files}, *core.features(agent)).empty();
}

std::deque<wire::TaskWithFiles> job_files_on(const ClusterState& state, const AgentId& agent) {
  std::deque<wire::TaskWithFiles> files;
  for (const JobRecord* job : state.jobs().lookup(jobs_by_file_holder, agent.value())) {
    if (files.size() >= queued_files_max) break;
    const JobSpec& spec = job->spec;
    std::string role = role_of(spec);
    if (role.empty()) role.push_back('*');
    for (const FailedAttempt& failure : job->failures) {
      if (failure.agent == agent) files.push_back({failure.task.value(), role, true});
    }
    for (std::uint32_t stage = 0; stage < job->tasks.size(); ++stage) {
      const JobTasks& tasks = job->tasks[stage];
      if (spec.stages[stage].settings.outputs.empty()) continue;
      for (std::uint32_t i = 0; i < tasks.size() && files.size() < queued_files_max; ++i) {
        if (tasks[i].output->agent != agent) continue;
        files.push_back({task_id_of(spec, {spec.id, stage, i, tasks[i].attempt}).value(), role});
      }
    }
  }
  return files;
}

bool is_gone_holder(const AgentRecord* agent) {
  return agent != nullptr && agent->state == AgentRecord::State::gone;
}

// Returns the next batch of a gone agent's files that have earlier copies on one other agent. An
// unreachable agent stays the holder, because it may return, and the copies may be deleted.
MoveJobFiles return_to_earlier_copies(const ClusterState& state, const AgentId& gone) {
  MoveJobFiles command{.from = gone};
  const auto is_left = [&](const AgentId& id) { return registry::may_hold_files(state.find(id)); };
  const auto is_reachable = [&](const AgentId& id) {
    return is_left(id) && state.find(id)->state == AgentRecord::State::registered;
  };
  const auto takes = [&](const auto& files) {
    if (files.agent != gone || command.tasks.size() == wire::fetched_tasks_max) return false;
    AgentId holder = usable_holder(files, is_reachable);
    if (!holder) holder = usable_holder(files, is_left);
    if (!command.to) command.to = holder;
    return holder && holder == command.to;
  };
  for (const JobRecord* job : state.jobs().lookup(jobs_by_file_holder, gone.value())) {
    if (command.tasks.size() == wire::fetched_tasks_max) break;
    for (const FailedAttempt& failure : job->failures) {
      if (takes(failure)) command.tasks.push_back(failure.task);
    }
    for (std::uint32_t stage = 0; stage < job->tasks.size(); ++stage) {
      const JobTasks& tasks = job->tasks[stage];
      for (std::uint32_t i = 0; i < tasks.size(); ++i) {
        if (takes(*tasks[i].output))
          command.tasks.push_back(
              task_id_of(job->spec, {job->spec.id, stage, i, tasks[i].attempt}));
      }
    }
  }
  return command;
}

}  // namespace

JobFileMover::JobFileMover(ControllerContext& context) : context_(context) {
  context.follow(documents::job_file_moves.prefix);
  for (const auto& [id, agent] : context.state.agents()) {
    if (gives_up_job_files(&agent) || is_gone_holder(&agent)) context.keys.wake(id.value());
  }
}

void JobFileMover::on_applied(const std::vector<ClusterEvent>& events) {
  using Kind = ClusterEvent::Kind;
  for (const ClusterEvent& event : events) {
    if (event.kind == Kind::agent_lost) context_.keys.wake(event.agent.value());
    const bool is_end = event.kind == Kind::task_ended;
    if (!is_end && event.kind != Kind::agent_changed && event.kind != Kind::agent_registered)
      continue;
    if (!gives_up_job_files(context_.state.find(event.agent))) continue;
    // Tasks that end together share a batch.
    context_.keys.wake(event.agent.value(), is_end ? context_.host.now() + fetch_poll_max : Time());
  }
}

void JobFileMover::reconcile(const std::string& key, const ControllerTurn& turn) {
  const ClusterState& state = context_.state;
  if (documents::job_file_moves.find(state, key).is_foreign()) return;
  const AgentRecord* source = state.find(AgentId(key));
  if (is_gone_holder(source)) {
    MoveJobFiles command = return_to_earlier_copies(state, source->id);
    if (command.to) return context_.commit(key, std::move(command));
  }
  if (!gives_up_job_files(source)) return finish(key);
  const Time later = turn.at.now + fetch_poll_max;
  if (!serves_job_files(turn.master, source->id)) return context_.keys.wake(key, later);
  Move& move = moves_[key];
  if (turn.at.now < move.due) return context_.keys.wake(key, move.due);
  if (move.queue.empty()) move.queue = job_files_on(state, source->id);
  if (move.queue.empty()) return finish(key);
  move.target = choose_target(key, move, turn.master);
  if (!move.target) return context_.keys.wake(key, later);
  const auto record = [&](JobFileMove& stored) {
    stored = {.to = move.target.value(), .problem = move.problem};
  };
  if (auto write = documents::job_file_moves.update(state, key, record, turn.at.wall))
    return context_.commit(key, *std::move(write));
  fetch(*source, move);
}

void JobFileMover::finish(const std::string& key) {
  moves_.erase(key);
  if (const auto stored = documents::job_file_moves.find(context_.state, key))
    context_.commit(key, RemoveDocument{documents::job_file_moves.name_of(key), stored.revision()});
}

// The hash spreads the sources over the targets, and lets the next leader choose the same one.
// Each round of failures has another order, or a task could meet the same full target for ever.
AgentId JobFileMover::choose_target(const std::string& key, const Move& move,
                                    const Core& core) const {
  const auto is_fit = [&](const AgentRecord* agent) {
    return agent != nullptr && registry::takes_job_files(*agent) &&
           serves_job_files(core, agent->id);
  };
  if (move.target && is_fit(context_.state.find(move.target))) return move.target;
  std::set<std::tuple<std::uint32_t, bool, std::size_t, AgentId>> ranked;
  for (const auto& [id, agent] : context_.state.agents()) {
    if (!is_fit(&agent)) continue;
    const std::uint32_t failures = move.failures.contains(id) ? move.failures.at(id) : 0u;
    ranked.emplace(failures, failures == 0 && registry::is_pool_agent(agent),
                   std::hash<std::string>()(key + id.value() + std::to_string(failures)), id);
  }
  return ranked.empty() ? AgentId() : std::get<AgentId>(*ranked.begin());
}

void JobFileMover::fetch(const AgentRecord& source, const Move& move) {
  const std::string& key = source.id.value();
  const auto count =
      static_cast<std::ptrdiff_t>(std::min(move.queue.size(), wire::fetched_tasks_max));
  wire::FetchJobFiles request{.from = key, .address = to_string(source.endpoint)};
  request.tasks.assign(move.queue.begin(), move.queue.begin() + count);
  context_.keys.hold(key);
  context_.surroundings.ask_agent(
      {.body = std::move(request),
       .timeout = fetch_response_max,
       .agent = admin::AgentTarget{move.target, context_.state.find(move.target)->endpoint},
       .token = token_for_agents(context_.host, context_.master)},
      context_.guard([this, key](const Result<wire::AdminBody>& response) {
        auto fetched = admin::expect<wire::FetchedJobFiles>(response);
        if (!fetched)
          fetched = wire::FetchedJobFiles{.is_done = true, .problem = fetched.error().message()};
        on_fetched(key, *fetched);
        context_.keys.wake(key);
        context_.keys.release(key);
      }));
}

void JobFileMover::on_fetched(const std::string& key, const wire::FetchedJobFiles& fetched) {
  Move& move = moves_.at(key);
  const auto back_off = [&](Duration& pause, Duration most) {
    pause = std::clamp(2 * pause, fetch_pause_min, most);
    move.due = context_.host.now() + pause;
  };
  if (!fetched.is_done) return back_off(move.poll_pause, fetch_poll_max);
  move.poll_pause = {};
  const std::size_t asked = std::min(move.queue.size(), wire::fetched_tasks_max);
  const std::size_t copied = std::min<std::size_t>(asked, fetched.tasks);
  if (copied > 0) {
    MoveJobFiles command{.from = AgentId(key), .to = move.target};
    for (; command.tasks.size() < copied; move.queue.pop_front())
      command.tasks.emplace_back(move.queue.front().task);
    // If it is refused, these tasks are found again when the queue is empty.
    context_.commit(key, std::move(command));
    move.retry_pause = {};
    move.problem.clear();
  }
  if (copied == asked) return;

  const std::string task = move.queue.front().task;
  move.problem = "agent " + move.target.value() + " could not copy the files of task " + task +
                 ": " + fetched.problem.substr(0, fetch_problem_size_max);
  // The document must read back equal, which a text with a cut character does not.
  std::ranges::replace_if(
      move.problem, [](char c) { return c < ' ' || c > '~'; }, '?');
  context_.logger.warning("files of jobs have not moved", "agent", key, "why", move.problem);
  // The cause may be the target or the job, so others of both get their turn.
  ++move.failures[std::exchange(move.target, AgentId())];
  move.queue.pop_front();
  const auto is_of_other_job = [job = job_of_task_id(task)](const wire::TaskWithFiles& one) {
    return job_of_task_id(one.task) != job;
  };
  std::ranges::rotate(move.queue, std::ranges::find_if(move.queue, is_of_other_job));
  back_off(move.retry_pause, fetch_retry_max);
}

}  // namespace cluster::master
