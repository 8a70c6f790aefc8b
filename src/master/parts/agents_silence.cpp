// Agents that do not answer: pings, partitions, loss, and their return.
#include <algorithm>
#include <chrono>
#include <utility>

#include "api/model/job_file_move.hpp"
#include "api/model/task_ends.hpp"
#include "cluster/text.hpp"
#include "master/machine_maintenance.hpp"
#include "master/needed_volumes.hpp"
#include "master/parts/absences.hpp"
#include "master/parts/absent_tasks.hpp"
#include "master/parts/activity.hpp"
#include "master/parts/agents.hpp"
#include "master/parts/sessions.hpp"
#include "master/state/task_volumes.hpp"

namespace cluster::master {
namespace {

// While losses are suspended, each check reads about so many tasks of silent agents.
constexpr std::size_t silent_tasks_read_max = 10'000;
// Closing a session visits all tasks of its agent, so each check closes only this many.
constexpr std::size_t silent_drops_max = 64;
// Entries that are committed together are applied in one turn, which ends about so many tasks.
constexpr std::size_t tasks_lost_at_once = 150;

LossCause late_agent(const AgentId& id) {
  return {reason_agent_lost, "agent " + id.value() + " did not come back in time"};
}

std::size_t count_tasks_on(const ClusterState& state, const AgentId& id) {
  const TasksOfAgent* its = state.tasks_of(id);
  return its == nullptr ? 0 : its->keys.size();
}

// True if the task's end would let another one write to its path of the host.
bool blocks_second_writer(const ClusterState& state, const TaskRecord& task) {
  const JobRecord* job = task.job ? state.find(task.job->job) : nullptr;
  return job != nullptr && job->state == JobState::active && !job->is_stopped &&
         !written_host_path(job->spec.stages[task.job->stage].settings).empty();
}

}  // namespace

bool Agents::is_silent(const Agent& link, Time now) const {
  return link.last_message + losses_.silent_after() <= now;
}

// A new leader admits agents at its own pace, so the silence of the others means nothing while they
// keep coming. Each agent prolongs this only once.
bool Agents::may_await_admission(const Agent& link, Time now) const {
  return !link.session && now < admitted_at_ + losses_.silent_after();
}

// Probes fail for nine seconds before an agent reports them, so a peer that has died is silent by
// then. One that has just returned needs a few rounds of probes to clear the reports about it.
bool Agents::should_answer_probes(const AgentId& id, Time now) const {
  const Duration silence_max = parts_.options.ping_interval + std::chrono::seconds(4);
  const auto link = agents_.find(id);
  return link != agents_.end() && link->second.session &&
         now < link->second.last_message + silence_max &&
         now >= link->second.registered_at + std::chrono::seconds(10);
}

void Agents::take_census(Timestamp at) {
  LossPolicy::Census census;
  for (const auto& [id, link] : agents_) {
    ++(is_silent(link, at.now) ? census.silent : census.responsive);
  }
  losses_.observe(at.now, census);
  const bool is_suspended = losses_.is_suspended(at.now);
  if (std::exchange(is_suspended_, is_suspended) == is_suspended) return;
  if (is_suspended) {
    parts_.logger.warning("most agents are silent, so none is declared unreachable", "silent",
                          census.silent, "agents", agents_.size());
  } else {
    parts_.logger.info("silent agents are declared unreachable again", "silent", census.silent);
  }
  // Like a new load, this changes only the agents' rows. Discovery must not visit all tasks for it.
  for (const auto& [id, link] : agents_) parts_.activity.on_load(id);
}

void Agents::check_silence(Timestamp at, Effects& effects) {
  take_census(at);
  std::vector<AgentId> overdue;
  std::vector<SessionId> silent;
  for (auto& [id, link] : agents_) {
    health_changed(at, id, effects);  // A pause may have ended.
    check_disk(at, id, link, effects);
    if (may_await_admission(link, at.now)) continue;
    if (is_silent(link, at.now)) {
      const auto silence = std::chrono::floor<WallTime::duration>(at.now - link.last_message);
      events_.on_absent(id, at.wall - silence, "it stopped answering");
    } else if (link.reconciled) {
      events_.on_present(id, at.wall);
    }
    const bool is_overdue = link.heard + parts_.options.agent_timeout <= at.now;
    if (link.session && is_overdue) {
      if (silent.size() < silent_drops_max) silent.push_back(link.session);
    } else if (link.reconciled) {
      effects.send(link.session, wire::AgentMessage(wire::AgentPing{}));
    }
    if (is_overdue) overdue.push_back(id);
  }
  lose_overdue(at, overdue, effects);
  // These sessions have a peer that never identified itself.
  for (const auto& [id, session] : parts_.sessions.all()) {
    if (session.lane == Lane::agent && !session.agent &&
        session.heard + parts_.options.agent_timeout <= at.now) {
      silent.push_back(id);
    }
  }
  for (SessionId session : silent) {
    parts_.logger.warning("agent silent", "session", session);
    parts_.sessions.drop(at, session, effects);
  }
  if (is_suspended_) check_suspended(at, effects);
}

void Agents::lose_overdue(Timestamp checked, std::span<const AgentId> ids, Effects& effects) {
  const Duration timeout = parts_.options.agent_timeout;
  std::size_t tasks = 0;
  while (!ids.empty() && tasks < tasks_lost_at_once && losses_.may_lose(checked.now)) {
    const AgentId& id = ids.front();
    ids = ids.subspan(1);
    const auto found = agents_.find(id);
    if (found == agents_.end()) continue;
    Agent& link = found->second;
    if (link.heard + timeout > checked.now || link.losing || link.registering) continue;
    link.losing = true;
    const std::size_t its_tasks = count_tasks_on(parts_.state, id);
    losses_.on_loss(checked.now, its_tasks);
    tasks += its_tasks;
    std::vector<AgentId> rest;
    if (tasks >= tasks_lost_at_once) rest.assign(ids.begin(), ids.end());
    std::string why = "its agent did not answer for " + to_text(timeout);
    effects.propose(LoseAgent{.agent = id, .reason = std::move(why), .at = checked.wall},
                    [this, checked, id, rest = std::move(rest)](
                        Timestamp, const Result<void>& result, Effects& then) {
                      if (result) return lose_overdue(checked, rest, then);
                      if (result.error().outcome == Outcome::maybe) return;
                      if (auto entry = agents_.find(id); entry != agents_.end())
                        entry->second.losing = false;
                    });
  }
}

// A suspension may have no end. So it does not delay a job that is being stopped, and frameworks
// hear of their tasks after the partition timeout.
void Agents::check_suspended(Timestamp at, Effects& effects) {
  std::size_t read = 0;
  auto next = agents_.lower_bound(next_suspended_);
  for (; next != agents_.end() && read < silent_tasks_read_max; ++next) {
    const auto& [id, link] = *next;
    const Duration overdue = at.now - link.heard - parts_.options.agent_timeout;
    if (link.session || link.losing || overdue < Duration::zero()) continue;
    if (may_await_admission(link, at.now)) continue;
    read += count_tasks_on(parts_.state, id);
    const auto is_lost = [&](const TaskRecord& task) {
      if (task.job) {
        if (!task.kill_requested) return false;
        const JobRecord& job = *parts_.state.find(task.job->job);
        return job.state != JobState::active || job.is_stopped;
      }
      return task.kill_requested ||
             overdue >= std::max(losses_.partition_timeout(), task.details->unreachable_max);
    };
    lose_tasks_if(at, parts_, id, late_agent(id), is_lost, effects);
  }
  next_suspended_ = next == agents_.end() ? AgentId() : next->first;
}

// Ends the tasks of unreachable agents whose `unreachable_max` is over; nobody waits for a task
// that is to be killed anyway, except the next writer of its files. Removes the agents later, one
// at a time, because their reservations and volumes are lost with them.
void Agents::check_unreachable(Timestamp at, Effects& effects) {
  const auto& unreachable = parts_.state.unreachable_agents();
  for (const auto& [since, id] : unreachable) {
    const bool is_coming_back = agents_.contains(id);
    if (is_coming_back) continue;
    const Duration away = parts_.absences.of(id, at.now);
    const auto is_lost = [&](const TaskRecord& task) {
      if (task.kill_requested && !blocks_second_writer(parts_.state, task)) return true;
      return away >= registry::unreachable_max_of(parts_.state, task) &&
             !(is_suspended_ && task.job);
    };
    lose_tasks_if(at, parts_, id, late_agent(id), is_lost, effects);
  }
  next_lost_ = forget_replaced_tasks(parts_.state, next_lost_, effects);
  const Duration limit = parts_.options.agent_gone_after;
  if (limit <= Duration::zero() || is_suspended_) return;
  for (const auto& [since, id] : unreachable) {
    const bool is_coming_back = agents_.contains(id) || refusals_.contains(id);
    if (is_coming_back || parts_.absences.of(id, at.now) < limit) continue;
    if (!loss_of_removal(parts_.state, volumes_, id).empty()) continue;  // An operator decides.
    return effects.propose(
        audited("the masters' own rule", "declare agent " + id.value() + " gone", at.wall,
                DeclareGone{.agent = id, .reason = "unreachable for too long", .at = at.wall}));
  }
}

// The first agent of a rack that returns would get the replacements for all others, whose tasks
// would then be killed a moment later.
bool Agents::awaits_neighbours(const Agent& link, Time now) const {
  if (now >= link.awaits_until) return false;
  const auto& unreachable = parts_.state.unreachable_agents();
  return std::ranges::any_of(unreachable, [&](const auto& other) {
    return std::chrono::abs(other.first - link.lost_at) <= losses_.partition_timeout() &&
           has_resumable_task(parts_.state, other.second);
  });
}

void Agents::check_returned(Timestamp at) {
  for (auto& [id, link] : agents_) {
    if (!link.is_awaiting || awaits_neighbours(link, at.now)) continue;
    link.is_awaiting = false;
    parts_.activity.on_agent(id);
    set_offered(at, id);
  }
}

std::vector<wire::AgentProblem> Agents::problems_of(const AgentId& id, const Agent& link,
                                                    Time now) const {
  std::vector<wire::AgentProblem> problems = link.health.problems(now);
  std::erase_if(problems, [&](const wire::AgentProblem& one) {
    return !one.peer.empty() && !(link.session && should_answer_probes(AgentId(one.peer), now));
  });
  claims_.add_problems(id, problems);
  if (parts_.state.documents().contains(documents::job_file_moves.name_of(id.value()))) {
    problems.push_back(
        {.kind = problem_job_files,
         .message = "files of jobs are still being copied from it; keep its machine running"});
  }
  if (link.is_down) {
    problems.push_back({.kind = wire::problem_maintenance,
                        .message = machine_down_text(id),
                        .blocks_launches = true});
  }
  if (link.is_awaiting && link.reconciled) {
    problems.push_back({.kind = wire::problem_returning,
                        .message = "it has just returned, and others that were cut off with it "
                                   "may still return with their tasks",
                        .blocks_launches = true});
  }
  if (!is_suspended_ || !is_silent(link, now)) return problems;
  const Time until = losses_.suspended_until();
  const std::string end =
      until == time_never
          ? "while no agent answers"
          : "for another " +
                to_text(std::chrono::ceil<std::chrono::seconds>(std::max(until, now) - now));
  problems.push_back(
      {.kind = wire::problem_partition,
       .message = "most agents fell silent together, so their tasks are not replaced " + end,
       .blocks_launches = true});
  return problems;
}

}  // namespace cluster::master
