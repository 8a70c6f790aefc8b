// The core of `TaskApi::logs`. It learns of tasks from the masters, decides what to read from which
// agent, and turns the responses into events. It does no IO.
//
// Each stream has one request at a time and continues at its offset, so nothing is lost or repeated
// when a connection fails.
#pragma once

#include <array>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/admin/agent_target.hpp"
#include "api/wire/file_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "cluster/client/logs.hpp"

namespace cluster::calls {

// Holds the masters' view of the tasks whose output is wanted.
struct LogTasks {
  std::vector<wire::TaskRow> rows{};
  bool is_service = false;     // At first, only running tasks are of interest.
  bool is_final = false;       // No further task will be launched.
  std::uint64_t launched = 0;  // This many tasks of a batch have run, not counting retries.
};

struct LogRead {
  JobRef task;
  admin::AgentTarget agent;
  wire::ReadTaskLog request;
  Duration timeout{};
};

bool is_log_refusal(const Error&);  // True if the agent would refuse the request again.

class LogReader {
 public:
  // With an `id`, tasks hold their output for this reader.
  explicit LogReader(LogsOptions options, std::uint64_t id = 0)
      : options_(std::move(options)), id_(id) {}

  void on_tasks(const LogTasks&, Time now);
  void on_masters_failed(const Error&);
  void on_response(const LogRead&, const Result<wire::LogChunk>&, Time now);

  // Returns the requests to send. There are none while unread events hold much data.
  std::vector<LogRead> take_reads(Time now);
  // Returns the requests that move or renew holds, whose responses do not matter. Call it every few
  // seconds, also while nobody takes events.
  std::vector<LogRead> take_holds(Time now);
  std::vector<LogRead> take_releases();  // Ends all holds.
  std::optional<LogEvent> take_event();
  Time deadline() const { return deadline_; }  // When `take_reads` has more.
  // Returns the result once all events are taken and no more will come.
  std::optional<Result<void>> result() const;

 private:
  struct Output {
    std::uint64_t offset = 0;
    bool is_open = false;
    bool is_reading = false;
    bool has_begun = false;  // The agent has said where the stream begins.
    bool has_gap = false;
    std::uint64_t held = 0;  // The offset of the latest hold.
    Time renew_at{};
    Time retry_at{};
    Time failing_since = time_never;
    std::optional<Error> problem{};  // Why it was closed before its end.
  };
  struct Task {
    TaskKey key{};
    admin::AgentTarget agent{};
    bool has_tail = false;  // `LogsOptions::tail` applies.
    bool has_ended = false;
    bool is_lost = false;
    bool is_agent_gone = false;
    std::array<Output, 2> outputs{};  // The second one is the standard error.

    bool is_open() const { return outputs[0].is_open || outputs[1].is_open; }
  };

  void add(const JobRef&, const wire::TaskRow&);
  void update(const JobRef&, Task&, const wire::TaskRow&);
  void reopen(const JobRef&, Task&);
  void report_waiting(const LogTasks&, Time now);
  LogRead read_of(const JobRef&, const Task&, bool standard_error) const;
  LogRead hold_of(const JobRef&, const Task&, bool standard_error, std::uint64_t offset) const;
  void on_chunk(const JobRef&, Task&, bool standard_error, const wire::LogChunk&);
  void on_failure(const JobRef&, Task&, bool standard_error, const Error&, Time now);
  void close(const JobRef&, Task&, bool standard_error, std::optional<Error> problem);
  LogEvent& emit(LogEventKind, const JobRef&, const Task&, std::string message = {});

  const LogsOptions options_;
  std::uint64_t id_;
  std::map<JobRef, Task> tasks_;  // A task is removed once it is fully read.
  // The highest attempt that is known for each task. The keys have attempt 0.
  std::map<JobRef, std::uint32_t> attempts_;
  std::set<AgentId> silent_agents_;  // Without `follow`, each agent is awaited only once.
  std::set<std::string> reasons_;    // These reasons for waiting were reported.
  std::deque<LogEvent> events_;
  std::size_t queued_bytes_ = 0;
  std::uint64_t launched_ = 0;
  std::optional<Error> failure_;
  std::optional<Error> gap_;
  Time deadline_ = time_never;
  Time waiting_since_ = time_never;
  bool has_tasks_ = false;  // `on_tasks` was called.
  bool is_final_ = false;
  bool has_read_ = false;  // An agent has served a request.
  bool are_masters_lost_ = false;
  bool has_warned_of_agent_ = false;
};

}  // namespace cluster::calls
