#include "task_input.hpp"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "agentlib/access/input_socket.hpp"
#include "terminal.hpp"

using namespace cluster::agentlib;

namespace {

void close_end(int& file) {
  if (file >= 0) ::close(std::exchange(file, -1));
}

}  // namespace

TaskInput::~TaskInput() {
  for (int* file : {&listener_, &link_, &files_.pipe}) close_end(*file);
}

int TaskInput::listen() {
  if (is_open()) {
    const int error = console_.open(run_, kind_ == OrderedInput::open_terminal, files_);
    is_ready_ = error == 0;
    return error;
  }
  listener_ = listen_for_input(run_);
  return listener_ < 0 ? errno : 0;
}

TaskInput::Event TaskInput::receive() {
  if (is_open()) return console_.receive(), Event::none;
  if (link_ < 0) {
    link_ = ::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
    return Event::none;
  }
  InputRequest request;
  const ssize_t size = ::recv(link_, &request, sizeof request, 0);
  if (size < 0 && (errno == EAGAIN || errno == EINTR)) return Event::none;
  // A client sends nothing else that concerns the task: its keys arrive at the terminal.
  if (size > 0 && is_ready_) return Event::none;
  if (size == static_cast<ssize_t>(sizeof request)) return connect(request);
  close_end(link_);
  return is_ready_ ? Event::closed : Event::none;  // Another client may come.
}

TaskInput::Event TaskInput::connect(const InputRequest& request) {
  is_ready_ = true;
  remove_input_socket(run_);
  close_end(listener_);
  if (kind_ == OrderedInput::pipe) return make_pipe() ? Event::connected : Event::failed;
  files_.terminal_link = link_;
  files_.size.ws_row = request.rows;
  files_.size.ws_col = request.columns;
  return Event::connected;
}

bool TaskInput::make_pipe() {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return false;
  files_.pipe = ends[0];
  ::fchmod(ends[0], 0644);  // A command that has dropped its privileges may open /dev/stdin.
  send_report(link_, {.kind = ExecReport::input}, ends[1]);
  ::close(ends[1]);
  return true;
}

int TaskInput::task_started() {
  close_end(files_.pipe);
  return console_.take_terminal();
}

void TaskInput::finish(const ExitRecord& how) {
  ExecReport report{.kind = ExecReport::failed, .number = how.number};
  if (how.kind == ExitRecord::Kind::exited) report.kind = ExecReport::exited;
  if (how.kind == ExitRecord::Kind::signaled) report.kind = ExecReport::signaled;
  std::copy_n(how.message.data(), std::min(how.message.size(), sizeof report.message - 1),
              report.message);
  console_.finish(report);
  if (link_ >= 0) send_report(link_, report);
  close_end(link_);
}
