// The core of `TaskApi::search_logs`. It decides what to ask which agent, and merges the lines by
// time. It does no IO.
//
// Each agent has one request at a time, and each output continues at its offset, so a failed
// request loses and repeats nothing. A line is released once no output can still deliver an older
// one. Agents that fail do not hold up the others.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/admin/agent_target.hpp"
#include "api/wire/agent_history_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "client/history/removed_logs.hpp"
#include "client/tasks/log_reader.hpp"
#include "cluster/client/log_search.hpp"

namespace cluster::calls {

class LogMerger {
 public:
  struct Request {
    admin::AgentTarget agent;
    wire::AdminBody body;
    Duration timeout{};
  };

  // With `jobs`, all agents are asked for tasks that the masters have forgotten.
  LogMerger(LogSearchOptions, std::optional<wire::JobSelector> jobs, const wire::AgentRows&);

  void on_tasks(const LogTasks&);
  void on_masters_failed(const Error&);
  void on_response(const Request&, const Result<wire::AdminBody>&, Time now);

  // Call these two in this order, after each input and ten times a second.
  std::optional<LogBatch> take_batch();
  std::vector<Request> take_requests(Time now);
  // Returns the result once all batches are taken and no more will come.
  std::optional<Result<void>> result() const;
  bool has_found_tasks() const { return has_found_tasks_; }

 private:
  struct Output {
    wire::LogCursor cursor{};
    std::deque<TaskLogLine> lines{};
    WallTime next_at{};  // Lines that are still at the agent are not older.
    std::optional<std::uint64_t> first_size{};
    WallTime ended_at{};   // 0: it is not known.
    bool has_run = false;  // Its agent must have had a log.
    bool at_end = false;
    bool is_polled = false;  // It was at its end, and is being asked for new lines.
    bool is_known = false;   // The masters list its task.
    bool is_running = false;
    bool was_running = false;  // When the latest request was sent.
    bool is_done = false;
    bool has_warned = false;
  };
  struct Agent {
    admin::AgentTarget target{};
    std::string hostname{};
    std::string excuse{};  // Why it is not asked.
    bool needs_listing = false;
    bool is_busy = false;
    bool is_failing = false;
    Time retry_at{};
    std::map<std::pair<TaskKey, bool>, Output> outputs{};
  };

  void add(Agent&, const wire::LoggedTask&, const wire::TaskRow* known);
  void skip(Agent&, std::string problem);
  void on_matches(const Agent&, Output&, const wire::LogMatches&);
  void poll(Time now);
  std::optional<Request> search_of(Agent&, std::size_t open_outputs) const;
  WallTime horizon() const;
  std::optional<Error> failure() const;
  void report_gap(std::string what);
  Result<void> check_complete() const;

  const LogSearchOptions options_;
  const std::optional<wire::JobSelector> jobs_;
  std::map<AgentId, Agent> agents_;
  std::map<TaskKey, admin::AgentTarget> holders_;  // Other agents may have copies of these logs.
  LogBatch batch_;
  RemovedLogs removed_;
  std::optional<Error> failure_;
  std::optional<Error> refusal_;
  std::optional<Error> outage_;
  bool has_gap_ = false;
  Time poll_at_{};
  bool has_tasks_ = false;  // `on_tasks` was called.
  bool has_found_tasks_ = false;
  bool has_response_ = false;
  bool has_read_ = false;
  bool is_caught_up_ = false;
  bool is_final_ = false;  // No task runs or will be launched.
  bool are_masters_lost_ = false;
};

}  // namespace cluster::calls
