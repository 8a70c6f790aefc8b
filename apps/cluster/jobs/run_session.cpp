#include "run_session.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>

#include "job_files/job_text.hpp"
#include "jobs/task.hpp"
#include "model/job.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

constexpr Duration job_wait = std::chrono::seconds(5);
constexpr Duration look_pause = std::chrono::seconds(2);
constexpr Duration ask_again_after = std::chrono::seconds(1);
// The rest of an ended task's output may have to wait until its machine has restarted.
constexpr Duration agent_patience = std::chrono::minutes(2);

}  // namespace

RunSession::RunSession(CliClient& client, const JobSpec& job, Hooks hooks)
    : client_(client),
      job_(job.id),
      many_(job.stages.front().instances > 1),
      hooks_(std::move(hooks)),
      streamer_(client.admin(), client.host(), wire::GetTasks{.job = job.id, .limit = 100'000},
                true,
                {.on_data = [this](const TaskKey& task, bool standard_error,
                                   ByteView data) { print(task, standard_error, data); },
                 .on_end =
                     [this](const TaskKey& task, bool standard_error, const std::string& problem) {
                       stream_ended(task, standard_error, problem);
                     }}),
      alarm_(client.host().make_alarm([this] { look(); })),
      again_(client.host().make_alarm([this] { ask_job(); })) {
  streamer_.set_patience(agent_patience);
  alarm_->set(client.host().now() + look_pause);
  ask_job();
}

void RunSession::stop() {
  client_.admin()
      .ask(wire::StopJobRequest{.job = job_}, client_.timeout())
      .then(lifeline_.guard([this](Result<wire::AdminBody> answer) {
        if (!answer) complain("cannot stop the job: " + sentence_of(answer.error()));
        // If the job cannot be stopped, this command ends nevertheless. It also ends if nobody
        // reads the output.
        if (!answer || output_error_ != 0) finish("");
      }));
}

void RunSession::ask_job() {
  asked_at_ = client_.host().now();
  wire::GetJob question{.job = job_, .after = record_.revision, .wait = job_wait};
  client_.admin()
      .ask(std::move(question), client_.timeout() + job_wait)
      .then(lifeline_.guard([this](Result<wire::AdminBody> body) {
        job_answered(admin::expect<wire::JobAnswer>(std::move(body)));
      }));
}

void RunSession::job_answered(Result<wire::JobAnswer> answer) {
  if (!answer) {
    if (answer.error().code == Errc::not_found) return finish(answer.error().context);
    tell_loss(answer.error().context);
    return again_->set(client_.host().now() + ask_again_after);
  }
  is_lost_ = false;
  record_ = std::move(answer->job);
  if (record_.tasks.empty()) return finish("the master's answer has no tasks");
  std::uint32_t index = 0;
  for (const JobTask& task : record_.tasks.front()) follow_task(index++, task);
  if (!is_terminal(record_.state)) return ask_job();
  job_over_ = true;
  finish_when_idle();
}

void RunSession::tell_loss(const std::string& why) {
  if (std::exchange(is_lost_, true)) return;
  complain("the connection to the masters is lost (" + why + "); reconnecting");
}

// Several attempts may have ended while no master was reached.
void RunSession::follow_task(std::uint32_t index, const JobTask& task) {
  Followed& known = followed_[index];
  const bool is_lost = task.state != JobTask::State::launched && !task.exit;
  if (task.attempt == known.attempt && !is_lost) streamer_.resume({jobs_framework(), task.task});
  if (task.attempt <= known.attempt) return;
  if (task.lost_runs > known.lost_runs) {
    complain("a task was lost with its agent; it runs again, and its output begins anew");
  }
  known.lost_runs = task.lost_runs;
  if (task.attempt > record_.attempt_base) {
    known.attempt = std::max(known.attempt, record_.attempt_base);
  }
  while (known.attempt < task.attempt) {
    const JobRef ref{.job = job_, .stage = 0, .index = index, .attempt = ++known.attempt};
    const TaskKey key{.framework = jobs_framework(), .task = jobs::task_id_of(record_.spec, ref)};
    indices_.emplace(key.task, index);
    streamer_.add(key, false);
    streamer_.add(key, true);
  }
  if (hooks_.on_launch) hooks_.on_launch({.framework = jobs_framework(), .task = task.task});
}

void RunSession::stream_ended(const TaskKey& task, bool standard_error,
                              const std::string& problem) {
  flush(task, standard_error);
  if (!problem.empty() && !standard_error) {
    complain(fmt::format("the output of {} is not complete: {}", task.task.value(), problem));
  }
  finish_when_idle();
}

void RunSession::finish_when_idle() {
  if (job_over_ && streamer_.is_idle()) finish("");
}

void RunSession::finish(const std::string& problem) {
  problem_ = problem;
  std::fflush(stdout);
  hooks_.on_done();
}

// Prints output. With several instances, it prints whole lines and puts the instance's index in
// front.
void RunSession::print(const TaskKey& task, bool standard_error, ByteView data) {
  std::FILE* file = standard_error ? stderr : stdout;
  if (output_error_ != 0) return;
  if (!many_) {
    std::fwrite(data.data(), 1, data.size(), file);
    return check_output(file);
  }
  std::string& line = lines_[{task.task, standard_error}];
  for (char c : data) {
    line += c;
    if (c == '\n') flush(task, standard_error);
  }
  check_output(file);
}

// Stops the job if nobody reads its output (`cluster run -- yes | head`). Otherwise the job would
// fill its agent's disk for nothing.
void RunSession::check_output(std::FILE* file) {
  // A large write bypasses the buffer and fails before the flush, which then has nothing to do.
  bool is_written = std::fflush(file) == 0 && std::ferror(file) == 0;
  if (is_written || file == stderr || output_error_ != 0) return;
  output_error_ = errno;
  stop();
}

void RunSession::flush(const TaskKey& task, bool standard_error) {
  auto at = lines_.find({task.task, standard_error});
  if (at == lines_.end() || at->second.empty()) return;
  std::string text = fmt::format("[{}] {}", indices_[task.task], at->second);
  if (!text.ends_with('\n')) text += '\n';
  std::fwrite(text.data(), 1, text.size(), standard_error ? stderr : stdout);
  at->second.clear();
}

void RunSession::look() {
  if (job_over_) return;
  const Time now = client_.host().now();
  alarm_->set(now + look_pause);
  if (asked_at_ + 2 * job_wait <= now) tell_loss("none of them answers");
  ask_why();
}

// While tasks wait and none runs, asks for the reason. Each reason is printed once.
void RunSession::ask_why() {
  JobCount count = count_tasks(record_);
  if (count.launched > 0 || count.waiting == 0 || asking_why_) return;
  asking_why_ = true;
  client_.admin()
      .ask(wire::GetTasks{.job = job_, .ended = false}, client_.timeout())
      .then(lifeline_.guard([this](Result<wire::AdminBody> body) {
        asking_why_ = false;
        auto rows = admin::expect<wire::TaskRows>(std::move(body));
        if (!rows) return;
        for (const auto& row : rows->rows) {
          if (row.why.empty() || !row.agent.empty()) continue;
          if (said_.insert(without_countdown(row.why)).second) complain("waiting: " + row.why);
          return;
        }
      }));
}

}  // namespace cluster::app
