#include "client/doctor/trouble_findings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "api/model/task_counts.hpp"
#include "api/model/trouble_events.hpp"
#include "api/rules/failed_runs.hpp"
#include "api/wire/event_messages.hpp"
#include "api/wire/schedule_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "client/jobs/job_finder.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

constexpr std::size_t troubles_named_max = 10;

// Returns null for an event that needs no finding.
const char* trouble_in(const RecordedEvent& event) {
  if (event.kind == trouble::task_oom_killed || event.reason == "memory_limit")
    return "ran out of memory";
  const bool is_loss =
      event.kind == trouble::task_unready && event.reason != trouble::reason_starting;
  return is_loss ? "lost readiness" : nullptr;
}

Finding finding_of_trouble(const RecordedEvent& event, WallTime now) {
  const bool is_service = !event.service.empty();
  const std::string& name = is_service ? event.service : event.job;
  return {.severity = FindingSeverity::advice,
          .what = fmt::format("A task of {} {} {} ago{}: {}.", name, trouble_in(event),
                              age_text(std::max<Duration>(now - event.last_at, Duration())),
                              event.hostname.empty() ? "" : " on " + event.hostname, event.message),
          .todo = {fmt::format("`cluster events --{} {}` shows how often.",
                               is_service ? "service" : "job", shell_word(name))}};
}

Finding finding_of_overdue_runs(const wire::ScheduleRow& row) {
  const ScheduleRecord& record = row.record;
  const bool is_repeated = record.skipped + record.waiting.size() > 1;
  Finding finding{.severity = is_repeated ? FindingSeverity::soon : FindingSeverity::advice,
                  .what = fmt::format("Schedule {}: {}.", record.name, row.problem)};
  if (row.active_run.empty()) {
    finding.todo = {"`cluster schedules run " + shell_word(record.name) + "` starts a run now."};
  } else {
    const std::string run = shell_word(row.active_run);
    finding.todo = {"`cluster why " + run + "` says whether it runs or waits.",
                    "If it hangs, stop it: `cluster kill " + run + "`.",
                    "Set `job_time_max` in the job file, so that such a run fails."};
  }
  return finding;
}

}  // namespace

Op<std::vector<Finding>> check_recent_trouble(Call call) {
  const WallTime now = call.host().wall_now();
  const wire::GetEventHistory get{.filter = {.since = now - trouble::recent,
                                             .kind = "task",
                                             .severity = EventSeverity::warning},
                                  .project = call.project()};
  auto history = co_await call.ask<EventHistory>(get);
  if (!history) co_return history.error();
  std::ranges::sort(history->events, std::greater(), &RecordedEvent::last_at);
  std::vector<Finding> findings;
  std::set<std::pair<std::string, std::string>> named;
  for (const RecordedEvent& event : history->events) {
    if (event.job.empty() || trouble_in(event) == nullptr) continue;
    if (named.emplace(event.service.empty() ? event.job : event.service, trouble_in(event)).second)
      findings.push_back(finding_of_trouble(event, now));
    if (findings.size() == troubles_named_max) break;
  }
  co_return findings;
}

// Such an agent cannot register with a new leader, so only the events know its problem.
Op<std::vector<Finding>> check_disks_of_absent_agents(Call call) {
  auto history =
      co_await call.ask<EventHistory>(wire::GetEventHistory{.filter = {.kind = "agent"}});
  if (!history) co_return history.error();
  std::ranges::stable_sort(history->events, {}, &RecordedEvent::last_at);
  std::map<std::string, const RecordedEvent*> faults;
  std::set<std::string> absent;
  for (const RecordedEvent& event : history->events) {
    if (event.kind == "agent_unreachable") {
      absent.insert(event.agent);
    } else if (event.kind == "agent_disk_stalled" || event.kind == "agent_disk_failed") {
      faults[event.agent] = &event;
    } else if (event.kind == "agent_disk_recovered" || event.kind == "agent_returned" ||
               event.kind == "agent_removed") {
      faults.erase(event.agent);
      absent.erase(event.agent);
    }
  }
  std::vector<Finding> findings;
  for (const auto& [agent, fault] : faults) {
    if (!absent.contains(agent)) continue;
    const Duration age = std::max<Duration>(call.host().wall_now() - fault->last_at, Duration());
    findings.push_back(
        {.severity = FindingSeverity::broken,
         .what = fmt::format("Agent {} is unreachable, and has reported {} ago: {}.", agent,
                             age_text(age), fault->message),
         .todo = {"Check that disk: `dmesg` on its machine. After a stall it returns by itself."}});
  }
  co_return findings;
}

Op<std::vector<Finding>> check_long_waits(Call call) {
  const wire::GetEventHistory get{.filter = {.kind = trouble::job_waiting},
                                  .project = call.project()};
  const auto history = co_await call.ask<EventHistory>(get);
  if (!history) co_return history.error();
  std::vector<Finding> findings;
  if (history->events.empty()) co_return findings;
  const auto jobs = co_await open_jobs(call);
  if (!jobs) co_return jobs.error();
  std::set<std::string> idle;  // Services have findings of their own.
  for (const JobRecord& job : jobs->jobs) {
    if (job.state == JobState::active && job.spec.service.empty() && count_tasks(job).launched == 0)
      idle.insert(job.spec.id.value());
  }
  for (const RecordedEvent& event : history->events) {
    if (idle.erase(event.job) == 0) continue;
    findings.push_back(
        {.severity = FindingSeverity::advice,
         .what = fmt::format("Job {} does not run; {}.", event.job, event.message),
         .todo = {"`cluster why " + shell_word(event.job) + "` says what would help."}});
    if (findings.size() == troubles_named_max) break;
  }
  co_return findings;
}

Op<std::vector<Finding>> check_failing_schedules(Call call) {
  const wire::GetSchedules get;
  const auto schedules = co_await call.ask<wire::ScheduleRows>(get);
  if (!schedules) co_return schedules.error();
  std::vector<Finding> findings;
  if (schedules->rows.empty()) co_return findings;
  const auto jobs = co_await jobs_in_scope(call);
  if (!jobs) co_return jobs.error();
  std::map<std::string, std::vector<const JobRecord*>> runs;
  for (const JobRecord& job : jobs->jobs) {
    const std::string& id = job.spec.id.value();
    if (job.spec.kind == JobKind::batch && id.ends_with('Z'))
      runs[id.substr(0, id.rfind('.'))].push_back(&job);
  }
  for (const wire::ScheduleRow& row : schedules->rows) {
    const std::string& name = row.record.name;
    if (!row.problem.empty() && call.shows(name)) findings.push_back(finding_of_overdue_runs(row));
    const rules::FailedRuns failed = rules::failed_runs(std::move(runs[name]));
    if (failed.count == 0 || row.record.is_paused || !call.shows(name)) continue;
    findings.push_back(
        {.severity = failed.count > 1 ? FindingSeverity::soon : FindingSeverity::advice,
         .what = fmt::format("Schedule {}: {}.", name, failed.text),
         .todo = {"`cluster logs " + shell_word(failed.last) + "` shows the output."}});
  }
  co_return findings;
}

}  // namespace cluster::calls
