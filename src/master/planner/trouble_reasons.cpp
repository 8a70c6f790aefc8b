#include "master/planner/trouble_reasons.hpp"

#include <algorithm>
#include <array>
#include <string_view>

#include "api/model/agent_names.hpp"
#include "api/rules/failed_runs.hpp"
#include "api/rules/schedule_health.hpp"
#include "cluster/text.hpp"
#include "master/history/trouble.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/ended_jobs.hpp"

namespace cluster::planner {
namespace {

constexpr std::array<std::string_view, 7> cause_words{
    "crash_loop", "out_of_memory", "failing_checks",   "agent_absent",
    "waiting",    "failed",        "deployment_failed"};

struct Occurrences {
  std::uint64_t count = 0;
  const EventRecord* last = nullptr;
};

Occurrences occurrences_of(const trouble::Rows& rows, std::string_view kind,
                           std::string_view reason = {}) {
  Occurrences found;
  for (const EventRecord* row : rows) {
    if (row->first.kind != kind || row->first.reason != reason) continue;
    found.count += row->count;
    if (found.last == nullptr || found.last->last_at < row->last_at) found.last = row;
  }
  return found;
}

std::string time_ago(const Facts& facts, const EventRecord& row) {
  return age_text(std::max<Duration>(facts.live.at - row.last_at, Duration())) + " ago";
}

// "3 times, last in web.1.main.0.1, 2m ago"
std::string how_often(const Facts& facts, const Occurrences& found) {
  return (found.count == 1 ? "" : std::to_string(found.count) + " times, last ") + "in " +
         found.last->last_task + ", " + time_ago(facts, *found.last);
}

void add_recent_events(const Facts& facts, const JobRecord& job, trouble::Rows rows,
                       wire::Explanation& answer) {
  // The result of a batch may suffer from an OOM kill, however long ago that was.
  std::erase_if(rows, [&](const EventRecord* row) {
    return job.spec.kind == JobKind::service && row->last_at + trouble::recent < facts.live.at;
  });
  if (const auto kills = occurrences_of(rows, trouble::task_oom_killed); kills.last)
    answer.reasons.push_back("a process ran out of memory and was killed " +
                             how_often(facts, kills));
  if (const auto ends = occurrences_of(rows, "task_failed", "memory_limit"); ends.last)
    answer.reasons.push_back("the memory limit was exceeded " + how_often(facts, ends));
  if (const auto losses = occurrences_of(rows, trouble::task_unready); losses.last) {
    answer.reasons.push_back("readiness was lost " + how_often(facts, losses) + ": " +
                             losses.last->first.message);
  }
  if (const auto waits = occurrences_of(rows, trouble::job_waiting); waits.last)
    answer.reasons.push_back(time_ago(facts, *waits.last) + ": " + waits.last->first.message);
}

void add_failed_runs(const Facts& facts, const std::string& schedule, wire::Explanation& answer) {
  std::vector<const JobRecord*> runs;
  for (const auto& [id, run] : facts.state.jobs) {
    if (schedule_of_run_id(id.value()) == schedule &&
        facts.rights.allows(Right::view, registry::object_of(run.spec)))
      runs.push_back(&run);
  }
  const rules::FailedRuns failed = rules::failed_runs(std::move(runs));
  if (failed.count > 0) answer.reasons.push_back("schedule " + schedule + ": " + failed.text);
}

void add_overdue_runs(const Facts& facts, const std::string& schedule, wire::Explanation& answer) {
  const auto record = documents::schedules.find(facts.state, schedule);
  if (!record || !facts.rights.allows(Right::view, registry::object_of(*record))) return;
  const std::string problem = schedules::health_of(*record, facts.state.jobs).problem;
  if (!problem.empty()) answer.reasons.push_back("schedule " + schedule + ": " + problem);
}

}  // namespace

void note_cause(Cause cause, wire::Explanation& answer) {
  const auto word = cause_words.begin() + static_cast<int>(cause);
  if (std::find(cause_words.begin(), word, answer.cause) == word) answer.cause = *word;
}

void note_cause_of_task(const Facts& facts, const TaskRecord& task, const TaskStatus& status,
                        wire::Explanation& answer) {
  if (status.reason == "memory_limit" || status.reason == "machine_memory") {
    note_cause(Cause::out_of_memory, answer);
  } else if (is_terminal(status.state)) {
    const bool is_intended = status.state == TaskState::finished ||
                             status.state == TaskState::killed || status.reason == "evicted";
    if (!is_intended) note_cause(Cause::failed, answer);
  } else if (!std::ranges::binary_search(facts.live.agents, task.agent)) {
    note_cause(Cause::agent_absent, answer);
  } else if (!task.kill_requested && trouble::names_failed_check(status)) {
    note_cause(Cause::failing_checks, answer);
  }
}

void add_trouble(const Facts& facts, const JobRecord& job, wire::Explanation& answer) {
  const bool is_service = job.spec.kind == JobKind::service;
  if (is_service && std::ranges::none_of(job.tasks.front(), is_wanted)) return;
  const trouble::Rows rows = trouble::events_of(facts.state, job);
  const EventRecord* crash = trouble::last_crash(rows);
  if (std::string loop = trouble::crash_loop_of(facts.state, job); !loop.empty()) {
    note_cause(Cause::crash_loop, answer);
    if (crash != nullptr) {
      loop += " (" + time_ago(facts, *crash) + "); `cluster logs " + crash->last_task +
              "` shows its output";
    }
    answer.reasons.push_back(std::move(loop));
  }
  if (has_failed(job)) {
    const bool is_memory = crash != nullptr && crash->first.reason == "memory_limit";
    note_cause(is_memory ? Cause::out_of_memory : Cause::failed, answer);
  }
  add_recent_events(facts, job, rows, answer);
  const std::string schedule = schedule_of_run_id(job.spec.id.value());
  if (schedule.empty()) return;
  add_failed_runs(facts, schedule, answer);
  add_overdue_runs(facts, schedule, answer);
}

void add_trouble(const Facts& facts, const TaskRecord& task, wire::Explanation& answer) {
  const std::string& id = task.key.task.value();
  for (const EventRecord* row :
       facts.state.events.lookup(trouble::events_by_job, trouble::term_of_task(task))) {
    const EventFacts& event = row->first;
    if (event.kind != trouble::task_oom_killed && event.kind != trouble::task_unready) continue;
    if ((event.task != id && row->last_task != id) || row->last_at < task.launched_at) continue;
    const WallTime at = row->last_task == id ? row->last_at : event.at;
    answer.reasons.push_back("at " + utc_text(at) + ", " + event.message);
  }
}

void name_hosts(const ClusterView& state, wire::Explanation& answer) {
  const HostOfAgent host_of = [&](const std::string& id) {
    const AgentRecord* agent = state.agents.get(AgentId(id));
    return agent == nullptr ? "" : agent->hostname;
  };
  add_host_names(answer.summary, host_of);
  for (std::string& reason : answer.reasons) add_host_names(reason, host_of);
  for (std::string& change : answer.changes) add_host_names(change, host_of);
}

}  // namespace cluster::planner
