#include "job_input.hpp"

#include <utility>

#include "tasks/terminal.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

constexpr Duration last_output_max = std::chrono::seconds(10);

}  // namespace

JobInput::JobInput(const Client& client, bool has_terminal, std::function<void()> stop_job)
    : client_(client),
      has_terminal_(has_terminal),
      stop_job_(std::move(stop_job)),
      thread_([this] { work(); }) {}

void JobInput::on_launch(const std::string& task) {
  std::lock_guard lock(mutex_);
  launched_ = task;
  changed_.notify_all();
}

void JobInput::finish() {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, last_output_max, [this] { return !is_busy_; });
}

void JobInput::close() {
  {
    std::lock_guard lock(mutex_);
    is_over_ = true;
    changed_.notify_all();
  }
  leaving_.request_stop();
  if (thread_.joinable()) thread_.join();
}

int JobInput::output_error() {
  std::lock_guard lock(mutex_);
  return output_error_;
}

void JobInput::work() {
  std::unique_lock lock(mutex_);
  for (bool was_connected = false;;) {
    changed_.wait(lock, [this] { return is_over_ || launched_.has_value(); });
    if (is_over_) return;
    const std::string task = *std::exchange(launched_, std::nullopt);
    is_busy_ = !was_connected;
    lock.unlock();
    if (was_connected) {
      return stop("the task was lost, and its input cannot be sent again; stopping the job");
    }
    const TerminalSize size = has_terminal_ ? size_of_terminal() : TerminalSize{};
    const auto session = client_.with({.cancel = leaving_.get_token()})
                             .exec_api()
                             .attach(task, {.size = size})
                             .get();
    if (session) {
      was_connected = true;
      serve(*session, size);
    } else if (session.error().code != Errc::not_found && !leaving_.stop_requested()) {
      // After `not_found`, the task has ended, and another one may replace it.
      stop("cannot connect the task's input: " + sentence_of(session.error()));
    }
    lock.lock();
    is_busy_ = false;
    changed_.notify_all();
  }
}

void JobInput::serve(const ExecSession& session, TerminalSize size) {
  std::optional<ExecEnd> end;
  {
    const RawTerminal raw(has_terminal_);
    ExecRun run(client_, session, true, [this] {
      std::lock_guard ended(mutex_);
      has_ended_ = true;
      changed_.notify_all();
    });
    ExecUpkeep upkeep(has_terminal_, size);
    for (bool is_open = true; is_open;) {
      upkeep.look(run);
      std::unique_lock lock(mutex_);
      is_open =
          !changed_.wait_for(lock, ExecUpkeep::pause, [this] { return is_over_ || has_ended_; });
    }
    end = run.end();
  }
  std::unique_lock lock(mutex_);
  output_error_ = end ? end->output_error : 0;
  lock.unlock();
  if (end && end->output_error != 0) stop_job_();  // Nobody reads it, as in `| head`.
}

void JobInput::stop(const std::string& why) {
  complain(why);
  stop_job_();
}

}  // namespace cluster::app
