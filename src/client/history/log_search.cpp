// `TaskApi::search_logs`: sends the requests of a `LogMerger`, and tells it about the masters'
// tasks.
#include <memory>
#include <optional>
#include <utility>

#include "base/task/framework_names.hpp"
#include "base/task/setting_checks.hpp"
#include "base/text/line_pattern.hpp"
#include "client/history/log_merger.hpp"
#include "client/start.hpp"
#include "client/tasks/log_target.hpp"
#include "client/tasks/notifier.hpp"
#include "client/tasks/task_finder.hpp"

namespace cluster::calls {
namespace {

constexpr Duration search_tick = std::chrono::milliseconds(100);
constexpr Duration all_tasks_interval = std::chrono::seconds(1);
constexpr Duration all_tasks_pause_per_task = std::chrono::microseconds(200);

// Requests share this with the stream, because they outlast a `next` that times out.
struct SearchState {
  std::unique_ptr<LogTarget> target;  // Null: all tasks of the project.
  Duration pause{};                   // It precedes the next list of all tasks.
  std::unique_ptr<LogMerger> merger;
  Notifier changed;
};

Result<void> check_search(const LogSearchOptions& options) {
  const auto invalid = [](const char* why) { return Error{Errc::invalid_argument, why}; };
  const bool has_end = options.until != WallTime();
  if (!options.standard_output && !options.standard_error)
    return invalid("set standard_output, standard_error, or both");
  if (has_end && options.follow) return invalid("`until` and `follow` exclude each other");
  if (options.since < WallTime() || (has_end && options.until < options.since))
    return invalid("`since` must be after 1970 and before `until`");
  if (options.tail > wire::log_tail_max)
    return invalid("`tail` is at most 100000; omit it to get all lines");
  if (!options.container.empty() && !rules::is_container_name(options.container))
    return invalid("a container's name is of a-z, 0-9 and -");
  const auto pattern = LinePattern::compile(options.pattern, options.ignore_case);
  return pattern ? Result<void>() : pattern.error();
}

Op<LogTasks> next_searched_tasks(Call call, std::shared_ptr<SearchState> state) {
  if (state->target) co_return co_await state->target->next_tasks(call);
  const auto slept = co_await call.sleep(std::exchange(state->pause, all_tasks_interval));
  if (!slept) co_return slept.error();
  const wire::SearchTasks list{.limit = all_ended_tasks, .project = call.project()};
  auto tasks = co_await select_tasks(call, list);
  if (!tasks) co_return tasks.error();
  state->pause += all_tasks_pause_per_task * std::ssize(tasks->rows);
  co_return LogTasks{.rows = std::move(tasks->rows)};
}

Op<void> watch_searched_tasks(Call call, std::shared_ptr<SearchState> state) {
  for (;;) {
    const auto tasks = co_await next_searched_tasks(call, state);
    if (call.ended()) co_return Result<void>();
    if (tasks) {
      state->merger->on_tasks(*tasks);
    } else {
      state->merger->on_masters_failed(tasks.error());
    }
  }
}

Op<void> send_search(Call call, std::shared_ptr<SearchState> state, LogMerger::Request request) {
  const auto response =
      co_await call.ask_agent<wire::AdminBody>(request.agent, request.body, request.timeout);
  if (!call.ended()) state->merger->on_response(request, response, call.host().now());
  state->changed.notify();
  co_return Result<void>();
}

class SearchSource final : public Source<LogBatch> {
 public:
  explicit SearchSource(LogSearchOptions options) : options_(std::move(options)) {}
  ~SearchSource() override { stop_.request_stop(); }

  Op<std::optional<LogBatch>> next(Call call) override {
    if (!state_) {
      const auto opened = co_await open(call);
      if (!opened) co_return opened.error();
    }
    LogMerger& merger = *state_->merger;
    for (;;) {
      if (auto ended = call.ended()) co_return *std::move(ended);
      auto batch = merger.take_batch();
      const auto result = merger.result();
      if (result && unknown_ && !merger.has_found_tasks()) co_return *unknown_;
      if (result && !batch) {
        stop_.request_stop();
        if (!*result) co_return result->error();
        co_return batch;
      }
      for (LogMerger::Request& request : merger.take_requests(call.host().now())) {
        static_cast<void>(send_search(background(call), state_, std::move(request)));
      }
      if (batch) co_return batch;
      static_cast<void>(co_await state_->changed.wait(call, search_tick));
    }
  }

 private:
  Op<void> open(Call call) {
    if (auto checked = check_search(options_); !checked) co_return checked;
    const auto state = std::make_shared<SearchState>();
    wire::JobSelector jobs{.job = options_.name, .project = call.project()};
    if (!options_.name.empty()) {
      state->target = std::make_unique<LogTarget>(options_.name, "");
      auto resolved = co_await state->target->resolve(call);
      if (!resolved && resolved.error().code != Errc::not_found) co_return resolved;
      if (resolved) jobs.job = state->target->job_name();
      if (!resolved) unknown_ = resolved.error();
    }
    Result<LogTasks> tasks = LogTasks{.is_final = true};
    if (!unknown_) tasks = co_await next_searched_tasks(call, state);
    if (!tasks) co_return tasks.error();
    const auto agents = co_await call.ask<wire::AgentRows>(wire::GetAgents());
    if (!agents) co_return agents.error();
    const bool is_one_task = state->target && jobs.job.empty();
    state->merger = std::make_unique<LogMerger>(
        options_, is_one_task ? std::nullopt : std::optional(jobs), *agents);
    state->merger->on_tasks(*tasks);
    state_ = state;
    if (options_.follow && !unknown_)
      static_cast<void>(watch_searched_tasks(background(call), state));
    co_return Result<void>();
  }

  Call background(const Call& call) const { return call.detached().until(stop_.get_token()); }

  const LogSearchOptions options_;
  // The masters do not know the name, but agents may still have output of a removed service.
  std::optional<Error> unknown_;
  std::shared_ptr<SearchState> state_;
  std::stop_source stop_;
};

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Stream<LogBatch> Client::TaskApi::search_logs(LogSearchOptions options) const {
  if (!options.name.empty()) options.name = calls::qualified_task(client_.project_, options.name);
  return calls::stream<LogBatch>(client_,
                                 std::make_shared<calls::SearchSource>(std::move(options)));
}

}  // namespace cluster
