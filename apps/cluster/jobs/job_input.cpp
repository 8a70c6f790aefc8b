#include "job_input.hpp"

#include <unistd.h>

#include <utility>

#include "base/random.hpp"
#include "tasks/terminal.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

constexpr Duration input_retry_pause = std::chrono::milliseconds(200);
constexpr Duration input_find_max = std::chrono::seconds(10);
constexpr Duration last_output_max = std::chrono::seconds(10);

}  // namespace

JobInput::JobInput(CliClient& client, JobId job, bool has_terminal, std::function<void()> stop_job)
    : client_(client),
      job_(std::move(job)),
      has_terminal_(has_terminal),
      stop_job_(std::move(stop_job)),
      thread_([this] { work(); }) {}

void JobInput::on_launch(const TaskKey& task) {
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
    const TaskKey task = *std::exchange(launched_, std::nullopt);
    lock.unlock();
    if (was_connected) {
      return stop("the task was lost, and its input cannot be sent again; stopping the job");
    }
    const wire::WindowSize size = has_terminal_ ? size_of_terminal() : wire::WindowSize{};
    const wire::StartExec start{
        .session = system_random(), .kind = wire::ExecKind::input, .size = size};
    if (auto run = connect(task, start)) {
      was_connected = true;
      serve(std::move(run), size);
    }
    lock.lock();
  }
}

std::unique_ptr<ExecRun> JobInput::connect(const TaskKey& task, const wire::StartExec& start) {
  std::optional<wire::TaskRow> row;
  std::unique_lock lock(mutex_);
  while (!is_over_ && !launched_) {
    if (!row) {
      lock.unlock();
      row = find(task);
      lock.lock();
    }
    if (row) {
      is_busy_ = true;
      lock.unlock();
      auto run = ExecRun::start(client_, *row, start, {.input = STDIN_FILENO}, [this] {
        std::lock_guard ended(mutex_);
        has_ended_ = true;
        changed_.notify_all();
      });
      if (run) return *std::move(run);
      lock.lock();
      is_busy_ = false;
      changed_.notify_all();
      const Errc code = run.error().code;
      // The agent has not prepared the task yet, or must be found again.
      const bool may_come = code == Errc::not_found || code == Errc::unreachable ||
                            code == Errc::timed_out || code == Errc::overloaded;
      if (code == Errc::unreachable) row.reset();
      if (!may_come) {
        lock.unlock();
        stop("cannot connect the task's input: " + sentence_of(run.error()));
        return nullptr;
      }
    }
    changed_.wait_for(lock, input_retry_pause, [this] { return is_over_; });
  }
  return nullptr;
}

std::optional<wire::TaskRow> JobInput::find(const TaskKey& task) {
  auto rows = admin::expect<wire::TaskRows>(
      client_.admin().ask(wire::GetTasks{.job = job_, .ended = false}, input_find_max).get());
  if (!rows) return std::nullopt;
  for (wire::TaskRow& row : rows->rows) {
    if (row.key == task && !row.agent.empty()) return std::move(row);
  }
  return std::nullopt;
}

void JobInput::serve(std::unique_ptr<ExecRun> run, wire::WindowSize size) {
  std::optional<ExecEnd> end;
  {
    const RawTerminal raw(has_terminal_);
    ExecUpkeep upkeep(has_terminal_, size);
    for (bool is_open = true; is_open;) {
      upkeep.look(*run);
      std::unique_lock lock(mutex_);
      is_open =
          !changed_.wait_for(lock, ExecUpkeep::pause, [this] { return is_over_ || has_ended_; });
    }
    end = run->end();
    run.reset();
  }
  std::unique_lock lock(mutex_);
  is_busy_ = false;
  output_error_ = end ? end->output_error : 0;
  changed_.notify_all();
  lock.unlock();
  if (end && end->output_error != 0) stop_job_();  // Nobody reads it, as in `| head`.
}

void JobInput::stop(const std::string& why) {
  complain(why);
  stop_job_();
}

}  // namespace cluster::app
