#include "exec_run.hpp"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <utility>

#include "base/random.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

constexpr Duration exec_read_wait = std::chrono::seconds(3);
constexpr Duration exec_answer_max = std::chrono::seconds(20);
// While the command does not read, the agent does not answer. Then the same part is sent again.
constexpr Duration exec_write_max = std::chrono::seconds(30);
constexpr Duration exec_close_max = std::chrono::seconds(2);
// The agent keeps a command without a connection for so long.
constexpr Duration exec_loss_max = std::chrono::seconds(60);
constexpr Duration exec_retry_pause = std::chrono::milliseconds(200);
constexpr std::size_t input_part_max = 256 * 1024;

int write_all_to(int file, ByteView data) {
  while (file >= 0 && !data.empty()) {
    const ssize_t n = ::write(file, data.data(), data.size());
    if (n < 0 && errno == EINTR) continue;
    if (n < 0 && errno == EAGAIN) {  // Some parent has made our output non-blocking.
      pollfd ready{.fd = file, .events = POLLOUT, .revents = 0};
      ::poll(&ready, 1, -1);
      continue;
    }
    if (n < 0) return errno;
    data.remove_prefix(static_cast<std::size_t>(n));
  }
  return 0;
}

}  // namespace

ExecRun::ExecRun(CliClient& client, Endpoint agent, wire::StartExec start, ExecFiles files,
                 std::function<void()> on_end)
    : client_(client),
      agent_(std::move(agent)),
      start_(std::move(start)),
      files_(files),
      on_end_(std::move(on_end)),
      stop_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {}

Result<std::unique_ptr<ExecRun>> ExecRun::start(CliClient& client, const wire::TaskRow& row,
                                                wire::StartExec exec, ExecFiles files,
                                                std::function<void()> on_end) {
  if (exec.session == 0) exec.session = system_random();
  exec.framework = row.key.framework;
  exec.task = row.key.task;
  auto started = admin::expect<wire::Done>(
      client.admin().ask_at(row.agent_endpoint, exec, exec_answer_max).get());
  if (!started) {
    Error error = std::move(started).error();
    const bool was_refused = error.context.find("closed the session") != std::string::npos;
    if (error.code == Errc::unreachable) {
      error.context += was_refused ? "; it may be older than this program and not know this command"
                                   : "; `cluster agents` shows whether the agent runs";
    }
    return error;
  }
  std::unique_ptr<ExecRun> run(
      new ExecRun(client, row.agent_endpoint, std::move(exec), files, std::move(on_end)));
  run->output_ = std::thread([one = run.get()] { one->copy_output(); });
  run->input_ = std::thread([one = run.get()] { one->copy_input(); });
  return run;
}

ExecRun::~ExecRun() {
  is_over_ = true;
  ::eventfd_write(stop_, 1);
  control({.close = true}, exec_close_max);
  output_.join();
  input_.join();
  ::close(stop_);
}

void ExecRun::control(wire::ControlExec message, Duration time) {
  message.session = start_.session;
  static_cast<void>(client_.admin().ask_at(agent_, message, time).get());
}

void ExecRun::send_signal(int number) {
  control({.signal = static_cast<std::uint8_t>(number)}, exec_answer_max);
}
void ExecRun::resize(wire::WindowSize size) { control({.size = size}, exec_answer_max); }
void ExecRun::keep_alive() { control({}, exec_answer_max); }

ExecEnd ExecRun::wait() {
  std::unique_lock lock(mutex_);
  has_ended_.wait(lock, [this] { return end_.has_value(); });
  return *end_;
}

std::optional<ExecEnd> ExecRun::end() {
  std::lock_guard lock(mutex_);
  return end_;
}

void ExecRun::copy_input() {
  copy_parts();
  if (files_.is_pipe && files_.input >= 0) ::close(files_.input);
}

void ExecRun::copy_parts() {
  std::string buffer(input_part_max, '\0');
  wire::WriteExec part{.session = start_.session};
  while (!is_over_ && !part.ended) {
    ssize_t size = 0;
    if (files_.input >= 0) {
      pollfd files[] = {{.fd = files_.input, .events = POLLIN, .revents = 0},
                        {.fd = stop_, .events = POLLIN, .revents = 0}};
      if (::poll(files, 2, -1) < 0 && errno == EINTR) continue;
      if (files[1].revents != 0) return;
      size = ::read(files_.input, buffer.data(), buffer.size());
      if (size < 0 && (errno == EINTR || errno == EAGAIN)) continue;
    }
    const auto count = static_cast<std::size_t>(std::max<ssize_t>(size, 0));
    part.data = Bytes(ByteView(buffer.data(), count));
    part.ended = count == 0;
    if (!write_input(part)) return;
    part.offset += count;
  }
}

bool ExecRun::write_input(wire::WriteExec& part) {
  while (!is_over_) {
    const auto answer =
        admin::expect<wire::Done>(client_.admin().ask_at(agent_, part, exec_write_max).get());
    if (answer) return true;
    // The output's side reports what is wrong, and the end of the command.
    if (answer.error().code != Errc::timed_out && !connect_again(answer.error())) return false;
  }
  return false;
}

bool ExecRun::connect_again(const Error& why) {
  const auto is_loss = [](const Error& error) {
    return error.code == Errc::unreachable || error.code == Errc::timed_out;
  };
  if (start_.kind != wire::ExecKind::input || !is_loss(why)) return false;
  const auto until = std::chrono::steady_clock::now() + exec_loss_max;
  while (!is_over_ && std::chrono::steady_clock::now() < until) {
    const auto known =
        admin::expect<wire::Done>(client_.admin().ask_at(agent_, start_, exec_answer_max).get());
    if (known) return true;
    if (!is_loss(known.error())) return false;
    if (!has_told_loss_.exchange(true)) {
      complain("the connection to the task is lost; reconnecting");
    }
    std::this_thread::sleep_for(exec_retry_pause);
  }
  return false;
}

void ExecRun::copy_output() {
  wire::ReadExec question{.session = start_.session, .wait = exec_read_wait};
  ExecEnd end;
  for (bool is_ended = false; !is_ended && !is_over_;) {
    auto answer = admin::expect<wire::ExecOutput>(
        client_.admin().ask_at(agent_, question, exec_answer_max).get());
    if (!answer && connect_again(answer.error())) continue;
    if (!answer) {
      end.problem = "the connection to the command was lost: " + answer.error().message();
      break;
    }
    question.output += answer->output.size();
    question.error += answer->error.size();
    end.output_error = write_all_to(files_.output, answer->output.view());
    if (end.output_error == 0) end.output_error = write_all_to(files_.error, answer->error.view());
    is_ended = answer->ended || end.output_error != 0;
    end.exit = answer->exit;
    end.problem = std::move(answer->problem);
  }
  ::eventfd_write(stop_, 1);
  if (files_.is_pipe && files_.input < 0) ::close(files_.output);
  {
    std::lock_guard lock(mutex_);
    end_ = std::move(end);
  }
  has_ended_.notify_all();
  on_end_();
}

int exit_code_of(const ExecEnd& end) {
  if (end.output_error == EPIPE) return 128 + SIGPIPE;  // Nobody reads it, as in `| head`.
  if (end.output_error != 0) {
    complain(std::string("cannot write the output: ") + std::strerror(end.output_error));
    return 1;
  }
  if (!end.problem.empty()) complain(end.problem);
  if (!end.exit) return end.problem.find("could not run") == 0 ? 127 : 1;
  return end.exit->signal != 0 ? 128 + end.exit->signal : end.exit->code;
}

}  // namespace cluster::app
