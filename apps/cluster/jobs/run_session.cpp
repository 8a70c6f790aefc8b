#include "run_session.hpp"

#include <utility>

#include "tasks/awaited.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

// The rest of an ended task's output may have to wait until its machine has restarted.
constexpr Duration agent_patience = std::chrono::minutes(2);
// After a signal, a job that has ended may be silent for this long.
constexpr Duration stopped_output_wait = std::chrono::seconds(3);
// After a second signal, the masters have this long to confirm the stop.
constexpr Duration stop_confirmation_wait = std::chrono::seconds(5);

bool check_stopped(const Result<JobHandle>& stopped) {
  if (!stopped) complain("cannot stop the job: " + sentence_of(stopped.error()));
  return stopped.has_value();
}

}  // namespace

RunSession::RunSession(const Client& client, SignalWait& signals, JobHandle job,
                       const StageSpec& stage)
    : client_(client),
      signals_(signals),
      job_(std::move(job)),
      events_(client.task_api().logs(job_.id, {.follow = true,
                                               .all_attempts = true,
                                               .stage = stage.name,
                                               .agent_timeout = agent_patience,
                                               .lossless = true})),
      printer_(stage.instances > 1 ? LogPrinter::Prefix::index : LogPrinter::Prefix::none, false,
               stderr) {
  const StandardInput input = stage.settings.standard_input;
  if (input != StandardInput::client && input != StandardInput::terminal) return;
  input_ = std::make_unique<JobInput>(client, input == StandardInput::terminal, [this] {
    check_stopped(client_.job_api().stop(job_.id).get());
  });
}

std::optional<Result<JobInfo>> RunSession::follow() {
  using Clock = std::chrono::steady_clock;
  Op<JobInfo> end = with_wakeup(client_.job_api().wait(job_), signals_);
  auto next = with_wakeup(events_.next(), signals_);
  for (bool is_reading = true; is_reading || !end.is_done();) {
    const bool is_hurried = signal_ != 0 && end.is_done();
    const auto deadline = Clock::now() + stopped_output_wait;
    const int signal = is_hurried ? signals_.wait(stopped_output_wait) : signals_.wait();
    if (signal != 0 && signal_ != 0) {
      await_stop();
      return std::nullopt;
    }
    if (signal != 0) on_signal(signal);
    if (must_leave() || (is_hurried && Clock::now() >= deadline)) return std::nullopt;
    if (!is_reading || !next.is_done()) continue;
    is_reading = on_event(next.get());
    if (is_reading) next = with_wakeup(events_.next(), signals_);
  }
  if (input_) {
    input_->finish();
    input_->close();
    if (output_error_ == 0) output_error_ = input_->output_error();
  }
  return end.get();
}

bool RunSession::on_event(const Result<std::optional<LogEvent>>& next) {
  if (!next && next.error().code == Errc::no_leader) {
    complain(next.error().context + "; still trying");
    return true;
  }
  if (!next && !has_reported_problem_)
    complain("the output of " + job_.id + " is not complete: " + next.error().context);
  has_lost_output_ = !next;
  if (!next || !*next) return false;
  const LogEvent& event = **next;
  has_reported_problem_ = has_reported_problem_ || event.is_gap;
  if (event.kind == LogEventKind::opened && input_) input_->on_launch(event.task);
  output_error_ = printer_.print(event);
  if (event.kind == LogEventKind::closed && !event.standard_error) {
    complain_if_incomplete(event);
    has_reported_problem_ = has_reported_problem_ || !event.message.empty();
  }
  // Without a reader (`cluster run -- yes | head`), the job would fill its agent's disk for
  // nothing.
  if (output_error_ != 0) stopping_ = with_wakeup(client_.job_api().stop(job_.id), signals_);
  return output_error_ == 0;
}

void RunSession::on_signal(int signal) {
  signal_ = signal;
  stopping_ = with_wakeup(client_.job_api().stop(job_.id), signals_);
  if (input_) input_->close();
  complain("stopping the job; once more to leave at once");
}

// The second signal ends this command, but not before its request has reached the masters:
// `timeout` signals the process and then its group, without a pause.
void RunSession::await_stop() {
  using Clock = std::chrono::steady_clock;
  if (!stopping_) return;
  const auto deadline = Clock::now() + stop_confirmation_wait;
  while (!stopping_->is_done() && Clock::now() < deadline)
    signals_.wait(std::chrono::ceil<Duration>(deadline - Clock::now()));
  if (stopping_->is_done() && check_stopped(stopping_->get())) return;
  complain("the job may still be running; `cluster kill " + job_.id + "` stops it");
}

// This command ends if the job cannot be stopped, or if it is being stopped for lack of a reader.
bool RunSession::must_leave() {
  if (!stopping_ || !stopping_->is_done()) return false;
  return !check_stopped(std::exchange(stopping_, std::nullopt)->get()) || output_error_ != 0;
}

}  // namespace cluster::app
