#include "exec_run.hpp"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <utility>

#include "text.hpp"

namespace cluster::app {
namespace {

constexpr std::size_t input_part_max = 256 * 1024;

int write_all_to(int file, ByteView data) {
  while (!data.empty()) {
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

ExecRun::ExecRun(const Client& client, ExecSession session, bool has_input,
                 std::function<void()> on_end)
    : client_(client),
      session_(std::move(session)),
      on_end_(std::move(on_end)),
      stop_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      input_([this, has_input] {
        if (!has_input || copy_input())
          static_cast<void>(client_.exec_api().close_input(session_).get());
      }),
      output_([this] { copy_output(); }) {}

ExecRun::~ExecRun() {
  ::eventfd_write(stop_, 1);
  static_cast<void>(client_.exec_api().close(session_).get());
  output_.join();
  input_.join();
  ::close(stop_);
}

void ExecRun::send_signal(int number) {
  static_cast<void>(client_.exec_api().signal(session_, static_cast<std::uint32_t>(number)));
}

void ExecRun::resize(TerminalSize size) {
  static_cast<void>(client_.exec_api().resize(session_, size));
}

std::optional<ExecEnd> ExecRun::end() {
  std::lock_guard lock(mutex_);
  return end_;
}

bool ExecRun::copy_input() {
  std::string buffer(input_part_max, '\0');
  for (;;) {
    pollfd files[] = {{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0},
                      {.fd = stop_, .events = POLLIN, .revents = 0}};
    if (::poll(files, 2, -1) < 0 && errno == EINTR) continue;
    if (files[1].revents != 0) return false;
    const ssize_t size = ::read(STDIN_FILENO, buffer.data(), buffer.size());
    if (size < 0 && (errno == EINTR || errno == EAGAIN)) continue;
    if (size <= 0) return true;
    const Bytes part(ByteView(buffer.data(), static_cast<std::size_t>(size)));
    // The output's side reports what is wrong, and the end of the command.
    if (!client_.exec_api().write(session_, part).get()) return false;
  }
}

void ExecRun::copy_output() {
  Stream<ExecEvent> events = client_.exec_api().output(session_);
  ExecEnd end;
  while (end.output_error == 0) {
    const auto next = events.next().get();
    if (!next) end.problem = next.error().context;
    if (!next || !*next) break;
    const ExecEvent& event = **next;
    end.output_error = write_all_to(STDOUT_FILENO, event.output.view());
    if (end.output_error == 0) end.output_error = write_all_to(STDERR_FILENO, event.error.view());
    if (!event.has_ended && !event.message.empty()) complain(event.message);
    end.exit = event.exit;
    end.problem = event.message;
    end.detail = event.detail;
  }
  ::eventfd_write(stop_, 1);
  {
    std::lock_guard lock(mutex_);
    end_ = std::move(end);
  }
  on_end_();
}

int exit_code_of(const ExecEnd& end) {
  if (end.output_error == EPIPE) return 128 + SIGPIPE;  // Nobody reads it, as in `| head`.
  if (end.output_error != 0) {
    complain(std::string("cannot write the output: ") + std::strerror(end.output_error));
    return 1;
  }
  if (!end.problem.empty()) complain(end.problem);
  if (!end.exit) return end.detail.values.contains("program") ? 127 : 1;
  return end.exit->signal != 0 ? 128 + end.exit->signal : end.exit->code;
}

}  // namespace cluster::app
