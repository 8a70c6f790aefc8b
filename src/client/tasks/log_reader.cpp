#include "client/tasks/log_reader.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "base/reasons/sentences.hpp"
#include "client/tasks/log_agent.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

constexpr Duration log_read_wait = std::chrono::seconds(5);
constexpr Duration log_response_max = std::chrono::seconds(12);
constexpr Duration log_retry_min = std::chrono::milliseconds(10);
constexpr Duration log_retry_max = std::chrono::milliseconds(200);
constexpr Duration log_probe_interval = std::chrono::seconds(5);  // For streams that have failed.
constexpr Duration log_notice_delay = std::chrono::seconds(2);
constexpr Duration log_hold_interval = std::chrono::seconds(5);
constexpr Duration agent_restart_max = std::chrono::minutes(2);
constexpr std::size_t log_chunk_min = 16 << 10;
constexpr std::size_t log_chunk_max = 1 << 20;
constexpr std::size_t log_window = 8 << 20;  // All tasks share it.

JobRef without_attempt(JobRef ref) {
  ref.attempt = 0;
  return ref;
}

// A countdown must not be reported again each second.
std::string reason_without_countdown(const wire::TaskRow& waiting) {
  const TypedReason reason = wire::typed_reason_of(waiting);
  return reason == reasons::restart_delay ? reason.value("end") : waiting.why;
}

using LaunchedTasks = std::map<JobRef, const wire::TaskRow*>;

LaunchedTasks launched_tasks_of(const LogTasks& tasks) {
  LaunchedTasks launched;
  for (const wire::TaskRow& row : tasks.rows) {
    // A task that was lost and has returned is listed before its entry in the history.
    if (!row.agent.empty()) launched.emplace(row.job.value_or(JobRef{.attempt = 1}), &row);
  }
  return launched;
}

// Returns the last attempts of a batch, or the running tasks of a service, or else its latest one.
std::set<JobRef> current_tasks_of(const LaunchedTasks& launched, bool is_service) {
  std::set<JobRef> current;
  for (auto at = launched.begin(); at != launched.end(); ++at) {
    const auto next = std::next(at);
    const bool is_last =
        next == launched.end() || without_attempt(next->first) != without_attempt(at->first);
    if (is_service ? !is_terminal(at->second->status.state) : is_last) current.insert(at->first);
  }
  if (!current.empty() || launched.empty()) return current;
  const auto launch_time = [](const auto& entry) { return entry.second->launched_at; };
  return {std::ranges::max_element(launched, {}, launch_time)->first};
}

}  // namespace

void LogReader::on_tasks(const LogTasks& tasks, Time now) {
  const LaunchedTasks launched = launched_tasks_of(tasks);
  const bool wants_all = has_tasks_ || options_.all_attempts;
  const auto current =
      wants_all ? std::set<JobRef>() : current_tasks_of(launched, tasks.is_service);
  for (auto& [ref, task] : tasks_) task.has_ended = true;  // The masters forget only ended tasks.
  for (const auto& [ref, row] : launched) {
    std::uint32_t& attempt = attempts_[without_attempt(ref)];
    if (ref.attempt > attempt && (wants_all || current.contains(ref))) add(ref, *row);
    attempt = std::max(attempt, ref.attempt);
    if (const auto task = tasks_.find(ref); task != tasks_.end()) update(ref, task->second, *row);
  }
  has_tasks_ = true;
  are_masters_lost_ = false;
  is_final_ = tasks.is_final || !options_.follow;
  launched_ = tasks.launched;
  report_waiting(tasks, now);
}

void LogReader::add(const JobRef& ref, const wire::TaskRow& row) {
  Task& task = tasks_[ref];
  task.key = row.key;
  task.has_tail = !has_tasks_ && options_.tail;
  task.outputs[0].is_open = options_.standard_output;
  task.outputs[1].is_open = options_.standard_error;
  JobRef previous = ref;
  previous.attempt = attempts_.at(without_attempt(ref));
  if (const auto before = tasks_.find(previous);
      has_tasks_ && before != tasks_.end() && before->second.is_lost) {
    emit(LogEventKind::warning, ref, task,
         "a task was lost with its agent; it runs again, and its output begins anew");
  }
  emit(LogEventKind::opened, ref, task);
}

void LogReader::update(const JobRef& ref, Task& task, const wire::TaskRow& row) {
  task.agent = log_agent_of(row);
  task.is_agent_gone = row.is_agent_gone && !row.holder;
  task.has_ended = is_terminal(row.status.state);
  const bool was_lost = std::exchange(task.is_lost, row.status.state == TaskState::lost);
  if (was_lost && !task.is_lost) reopen(ref, task);
}

void LogReader::reopen(const JobRef& ref, Task& task) {
  if (!task.outputs[0].problem && !task.outputs[1].problem) return;
  emit(LogEventKind::warning, ref, task,
       task.key.task.value() + " has returned; its output continues");
  for (Output& output : task.outputs) {
    if (!std::exchange(output.problem, std::nullopt)) continue;
    output.is_open = true;
    output.retry_at = {};
    output.failing_since = time_never;
  }
}

void LogReader::report_waiting(const LogTasks& tasks, Time now) {
  const bool runs = std::ranges::any_of(tasks.rows, [](const wire::TaskRow& row) {
    return !row.agent.empty() && !is_terminal(row.status.state);
  });
  waiting_since_ = runs ? time_never : std::min(waiting_since_, now);
  if (runs || now - waiting_since_ < log_notice_delay) return;
  const auto waiting = std::ranges::find_if(
      tasks.rows, [](const wire::TaskRow& row) { return row.agent.empty() && !row.why.empty(); });
  if (waiting == tasks.rows.end() || !reasons_.insert(reason_without_countdown(*waiting)).second)
    return;
  events_.push_back({.kind = LogEventKind::waiting, .message = waiting->why});
}

void LogReader::on_masters_failed(const Error& error) {
  if (error.code == Errc::not_found && !attempts_.empty()) {
    is_final_ = true;
    are_masters_lost_ = false;
    for (auto& [ref, task] : tasks_) task.has_ended = true;
  } else if (error.code == Errc::not_found || error.code == Errc::permission ||
             error.code == Errc::invalid_argument) {
    failure_ = error;
  } else if (!std::exchange(are_masters_lost_, true)) {
    events_.push_back(
        {.kind = LogEventKind::warning,
         .message = "the connection to the masters is lost (" + error.context + "); reconnecting"});
  }
}

std::vector<LogRead> LogReader::take_reads(Time now) {
  std::vector<LogRead> reads;
  deadline_ = time_never;
  if (failure_ || queued_bytes_ > log_chunk_max) return reads;
  std::optional<JobRef> draining;  // Its next attempt waits, so that their output is in order.
  for (auto& [ref, task] : tasks_) {
    if (draining == without_attempt(ref)) continue;
    for (const bool standard_error : {false, true}) {
      Output& output = task.outputs[standard_error ? 1 : 0];
      if (output.is_open && silent_agents_.contains(task.agent.id)) {
        close(ref, task, standard_error, Error{Errc::unreachable, "its agent does not answer"});
      }
      if (output.is_open && task.has_ended && !task.is_lost && output.failing_since == time_never) {
        draining = without_attempt(ref);
      }
      const bool is_probed = options_.follow && output.problem && !task.has_ended;
      if (output.is_reading || (!output.is_open && !is_probed)) continue;
      if (output.retry_at > now) {
        deadline_ = std::min(deadline_, output.retry_at);
      } else {
        output.is_reading = true;
        reads.push_back(read_of(ref, task, standard_error));
      }
    }
    if (!options_.follow && task.is_open()) break;  // Tasks are read one after another.
  }
  return reads;
}

LogRead LogReader::read_of(const JobRef& ref, const Task& task, bool standard_error) const {
  const Output& output = task.outputs[standard_error ? 1 : 0];
  const std::size_t share = log_window / (options_.follow ? tasks_.size() : 1);
  wire::ReadTaskLog request{
      .framework = task.key.framework,
      .task = task.key.task,
      .standard_error = standard_error,
      .offset = output.offset,
      .size_max = static_cast<std::uint32_t>(std::clamp(share, log_chunk_min, log_chunk_max)),
      .with_times = options_.timestamps,
      .container = options_.container};
  // The first request does not wait, so that the beginning is fixed before a connection can fail.
  if (output.has_begun && options_.follow) request.wait = log_read_wait;
  if (!output.has_begun) {
    request.lines = task.has_tail ? options_.tail.value_or(0) : 0;
    request.only_new = task.has_tail && request.lines == 0;
    request.since = options_.since;
  }
  return {ref, task.agent, request, request.wait + log_response_max};
}

std::vector<LogRead> LogReader::take_holds(Time now) {
  std::vector<LogRead> holds;
  if (id_ == 0) return holds;
  for (auto& [ref, task] : tasks_) {
    for (const bool standard_error : {false, true}) {
      Output& output = task.outputs[standard_error ? 1 : 0];
      const bool is_due = output.renew_at <= now || output.offset != output.held;
      if (!output.is_open || task.has_ended || !is_due) continue;
      output.held = output.offset;
      output.renew_at = now + log_hold_interval;
      holds.push_back(hold_of(ref, task, standard_error, output.offset));
    }
  }
  return holds;
}

std::vector<LogRead> LogReader::take_releases() {
  std::vector<LogRead> releases;
  for (const auto& [ref, task] : tasks_) {
    for (const bool standard_error : {false, true}) {
      if (id_ != 0 && !task.has_ended && task.outputs[standard_error ? 1 : 0].is_open)
        releases.push_back(hold_of(ref, task, standard_error, UINT64_MAX));
    }
  }
  id_ = 0;
  return releases;
}

// Agents that know no holds take it for a read of one byte.
LogRead LogReader::hold_of(const JobRef& ref, const Task& task, bool standard_error,
                           std::uint64_t offset) const {
  const wire::ReadTaskLog request{.framework = task.key.framework,
                                  .task = task.key.task,
                                  .standard_error = standard_error,
                                  .offset = offset,
                                  .size_max = 1,
                                  .container = options_.container,
                                  .reader = id_};
  return {ref, task.agent, request, log_response_max};
}

void LogReader::on_response(const LogRead& read, const Result<wire::LogChunk>& chunk, Time now) {
  Task& task = tasks_.at(read.task);
  const bool standard_error = read.request.standard_error;
  Output& output = task.outputs[standard_error ? 1 : 0];
  CLUSTER_CHECK(output.is_reading, "a response has a request");
  output.is_reading = false;
  if (chunk) {
    if (output.problem) reopen(read.task, task);
    on_chunk(read.task, task, standard_error, *chunk);
  } else {
    if (output.is_open) on_failure(read.task, task, standard_error, chunk.error(), now);
    if (!output.is_open) output.retry_at = now + log_probe_interval;
  }
  if (!task.is_open() && !task.outputs[0].problem && !task.outputs[1].problem)
    tasks_.erase(read.task);
}

void LogReader::on_chunk(const JobRef& ref, Task& task, bool standard_error,
                         const wire::LogChunk& chunk) {
  Output& output = task.outputs[standard_error ? 1 : 0];
  has_read_ = true;
  output.failing_since = time_never;
  const bool is_partial = task.has_tail || options_.since != WallTime{};
  if (!std::exchange(output.has_begun, true) && is_partial) output.offset = chunk.offset;
  // A gap may also be at the very end. The last chunk is then empty and begins after the data that
  // was read.
  const bool has_gap = chunk.offset > output.offset && (!chunk.data.empty() || chunk.ended);
  if (chunk.lacks_start || (has_gap && !std::exchange(output.has_gap, true))) {
    LogEvent& gap =
        emit(LogEventKind::warning, ref, task,
             "the output of " + task.key.task.value() +
                 " is not complete: its agent did not keep or could not store all of it");
    gap.is_gap = true;
    gap.standard_error = standard_error;
    gap_ = Error{Errc::truncated, gap.message};
  }
  WallTime written{};
  auto time = chunk.times.begin();
  for (std::size_t at = 0; at < chunk.data.size();) {
    for (; time != chunk.times.end() && time->offset <= chunk.offset + at; ++time)
      written = time->at;
    std::size_t size = chunk.data.size() - at;
    if (time != chunk.times.end())
      size = std::min<std::uint64_t>(size, time->offset - chunk.offset - at);
    LogEvent& event = emit(LogEventKind::output, ref, task);
    event.standard_error = standard_error;
    event.data = chunk.data.slice(at, size);
    event.at = written;
    at += size;
    output.offset = chunk.offset + at;
  }
  queued_bytes_ += chunk.data.size();
  if (chunk.ended || (!options_.follow && chunk.data.empty())) close(ref, task, standard_error, {});
}

bool is_log_refusal(const Error& error) {
  // During a failover, agents refuse callers whose permissions they cannot check.
  const bool is_undecided = reasons::of_error(error) == reasons::permission_unknown;
  return (error.code == Errc::permission && !is_undecided) || error.code == Errc::invalid_argument;
}

void LogReader::on_failure(const JobRef& ref, Task& task, bool standard_error, const Error& error,
                           Time now) {
  if (task.is_agent_gone && !task.is_lost) {
    return close(ref, task, standard_error,
                 Error{Errc::unreachable,
                       "the log was on agent " + task.agent.id.value() + ", which is gone"});
  }
  const bool is_refused = is_log_refusal(error);
  // The masters may have forgotten whose task an ended one was.
  const bool has_lost_access = is_refused && error.code == Errc::permission && !task.has_ended;
  if (has_lost_access || (is_refused && !has_read_)) {
    failure_ = error;
    return;
  }
  Output& output = task.outputs[standard_error ? 1 : 0];
  const bool has_waited = error.code == Errc::timed_out && !output.has_begun;
  output.failing_since = std::min(output.failing_since, has_waited ? now - log_response_max : now);
  // If no master answers either, this machine may be cut off. That time does not count.
  if (are_masters_lost_) output.failing_since = now;
  const Duration failing = now - output.failing_since;
  const bool may_restart = options_.follow && !task.has_ended && !is_refused;
  const bool is_late =
      failing - (may_restart ? agent_restart_max : Duration()) > options_.agent_timeout;
  const bool is_final = task.has_ended && (is_refused || error.code == Errc::not_found);
  if (is_late || task.is_lost || is_final) {
    const bool is_silent = error.code == Errc::unreachable || error.code == Errc::timed_out;
    if (is_late && is_silent && !options_.follow) silent_agents_.insert(task.agent.id);
    // `timed_out` would tell the user that the stream can be read further.
    return close(ref, task, standard_error,
                 Error{is_silent ? Errc::unreachable : error.code,
                       error.context.empty() ? error.message() : error.context});
  }
  if (failing > log_notice_delay && !std::exchange(has_warned_of_agent_, true)) {
    emit(LogEventKind::warning, ref, task,
         fmt::format("the agent of {} {} ({}); trying again", task.key.task.value(),
                     error.code == Errc::not_found ? "has no output of it" : "does not answer",
                     error.context));
  }
  output.retry_at =
      now + (are_masters_lost_ ? log_retry_max : std::clamp(failing, log_retry_min, log_retry_max));
}

void LogReader::close(const JobRef& ref, Task& task, bool standard_error,
                      std::optional<Error> problem) {
  Output& output = task.outputs[standard_error ? 1 : 0];
  emit(LogEventKind::closed, ref, task, problem ? problem->context : "").standard_error =
      standard_error;
  output.is_open = false;
  output.problem = std::move(problem);
}

LogEvent& LogReader::emit(LogEventKind kind, const JobRef& ref, const Task& task,
                          std::string message) {
  events_.push_back({.kind = kind,
                     .task = task.key.task.value(),
                     .index = ref.index,
                     .message = std::move(message)});
  return events_.back();
}

std::optional<LogEvent> LogReader::take_event() {
  if (events_.empty()) return std::nullopt;
  LogEvent event = std::move(events_.front());
  events_.pop_front();
  queued_bytes_ -= event.data.size();
  return event;
}

std::optional<Result<void>> LogReader::result() const {
  if (!events_.empty()) return std::nullopt;
  if (failure_) return Result<void>(*failure_);
  const auto is_open = [](const auto& entry) { return entry.second.is_open(); };
  if (!is_final_ || std::ranges::any_of(tasks_, is_open)) return std::nullopt;
  for (const auto& [ref, task] : tasks_) {
    if (attempts_.at(without_attempt(ref)) > ref.attempt) continue;  // A retry has replaced it.
    for (const Output& output : task.outputs) {
      if (output.problem) return Result<void>(*output.problem);
    }
  }
  if (gap_) return Result<void>(*gap_);
  if (launched_ <= attempts_.size()) return Result<void>();
  return Result<void>(Errc::truncated, fmt::format("the masters no longer know where {} ran",
                                                   count_of(launched_ - attempts_.size(), "task")));
}

}  // namespace cluster::calls
