// `TaskApi::logs`: sends the requests of a `LogReader`, and tells it about the masters' tasks.
#include <algorithm>

#include "client/start.hpp"
#include "client/tasks/log_reader.hpp"
#include "client/tasks/log_target.hpp"
#include "client/tasks/notifier.hpp"
#include "client/tasks/task_finder.hpp"

namespace cluster::calls {
namespace {

// Requests share this with the stream, because they outlast a `next` that times out.
struct LogState {
  LogState(std::string name, const LogsOptions& options, std::uint64_t reader_id)
      : target(std::move(name), options.stage), reader(options, reader_id) {}

  LogTarget target;
  LogReader reader;
  Notifier changed;
  bool may_hold = true;  // False: the caller lacks the right to slow tasks.
};

Op<void> read_log_chunk(Call call, std::shared_ptr<LogState> state, LogRead read) {
  const auto chunk =
      co_await call.ask_agent<wire::LogChunk>(read.agent, read.request, read.timeout);
  if (!call.ended()) state->reader.on_response(read, chunk, call.host().now());
  state->changed.notify();
  co_return Result<void>();
}

Op<void> send_log_hold(Call call, std::shared_ptr<LogState> state, LogRead hold) {
  if (!state->may_hold) co_return Result<void>();
  const auto held = co_await call.ask_agent<void>(hold.agent, hold.request, hold.timeout);
  if (!held && is_log_refusal(held.error())) state->may_hold = false;
  co_return held;
}

void send_log_holds(const Call& call, const std::shared_ptr<LogState>& state,
                    std::vector<LogRead> holds) {
  for (LogRead& hold : holds)
    static_cast<void>(send_log_hold(call.detached(), state, std::move(hold)));
}

// Tasks wait for a reader as long as its stream exists, however slowly that is read.
Op<void> renew_log_holds(Call call, std::shared_ptr<LogState> state) {
  for (;;) {
    const auto slept = co_await call.sleep(std::chrono::seconds(1));
    if (!slept) break;
    send_log_holds(call, state, state->reader.take_holds(call.host().now()));
  }
  send_log_holds(call, state, state->reader.take_releases());
  co_return Result<void>();
}

// This also runs while nobody reads, because the masters forget tasks that have ended.
Op<void> watch_log_tasks(Call call, std::shared_ptr<LogState> state) {
  for (;;) {
    const auto tasks = co_await state->target.next_tasks(call);
    if (call.ended()) co_return Result<void>();
    if (tasks) {
      state->reader.on_tasks(*tasks, call.host().now());
    } else {
      state->reader.on_masters_failed(tasks.error());
    }
    state->changed.notify();
  }
}

Result<void> check_has_output(const std::string& name, const LogTasks& tasks) {
  const auto has_agent = [](const wire::TaskRow& row) { return !row.agent.empty(); };
  if (tasks.launched > 0 || std::ranges::any_of(tasks.rows, has_agent)) return {};
  const bool has_reason = !tasks.rows.empty() && !tasks.rows.front().why.empty();
  return Error{Errc::not_found, "'" + name + "' has not run yet" +
                                    (has_reason ? ": " + tasks.rows.front().why : "")};
}

class LogSource final : public Source<LogEvent> {
 public:
  LogSource(std::string name, LogsOptions options)
      : name_(std::move(name)), options_(std::move(options)) {}
  ~LogSource() override { stop_.request_stop(); }

  Op<std::optional<LogEvent>> next(Call call) override {
    if (!state_) {
      const auto opened = co_await open(call);
      if (!opened) co_return opened.error();
    }
    LogReader& reader = state_->reader;
    for (;;) {
      if (auto ended = call.ended()) co_return *std::move(ended);
      auto event = reader.take_event();
      // Sending the next requests now lets the agents work while the user handles the data.
      if (!event || !event->data.empty()) send_reads(call);
      if (!event) event = reader.take_event();
      if (event) co_return event;
      if (const auto result = reader.result()) {
        stop_.request_stop();
        if (!*result) co_return result->error();
        co_return std::optional<LogEvent>();
      }
      const Time now = call.host().now();
      const Duration pause =
          std::clamp<Time>(reader.deadline(), now, now + std::chrono::seconds(1)) - now;
      static_cast<void>(co_await state_->changed.wait(call, pause));
    }
  }

 private:
  Op<void> open(Call call) {
    if (!options_.standard_output && !options_.standard_error) {
      co_return Error{Errc::invalid_argument, "set standard_output, standard_error, or both"};
    }
    const bool holds = options_.lossless && options_.follow;
    const auto state =
        std::make_shared<LogState>(name_, options_, holds ? call.host().random_seed() | 1 : 0);
    auto done = co_await state->target.resolve(call);
    if (!done) co_return done;
    const auto tasks = co_await state->target.next_tasks(call);
    if (!tasks) co_return tasks.error();
    if (!options_.follow) done = check_has_output(name_, *tasks);
    if (!done) co_return done;
    state_ = state;
    state->reader.on_tasks(*tasks, call.host().now());
    send_reads(call);
    if (options_.follow) static_cast<void>(watch_log_tasks(background(call), state));
    if (holds) static_cast<void>(renew_log_holds(background(call), state));
    co_return done;
  }

  void send_reads(const Call& call) {
    send_log_holds(call, state_, state_->reader.take_holds(call.host().now()));
    for (LogRead& read : state_->reader.take_reads(call.host().now())) {
      static_cast<void>(read_log_chunk(background(call), state_, std::move(read)));
    }
  }

  Call background(const Call& call) const { return call.detached().until(stop_.get_token()); }

  const std::string name_;
  const LogsOptions options_;
  std::shared_ptr<LogState> state_;
  std::stop_source stop_;
};

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Stream<LogEvent> Client::TaskApi::logs(std::string name, LogsOptions options) const {
  name = calls::qualified_task(client_.project_, name);
  return calls::stream<LogEvent>(
      client_, std::make_shared<calls::LogSource>(std::move(name), std::move(options)));
}

}  // namespace cluster
