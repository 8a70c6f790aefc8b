#include "task_console.hpp"

#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "agentlib/access/input_socket.hpp"
#include "terminal.hpp"

using namespace cluster::agentlib;

TaskConsole::~TaskConsole() {
  for (const int link : links_) ::close(link);
  for (const int file : {events_, listener_, input_, terminal_link_[0], terminal_link_[1]}) {
    if (file >= 0) ::close(file);
  }
}

int TaskConsole::open(const std::string& run, bool has_terminal, InputFiles& files) {
  listener_ = listen_for_input(run);
  if (listener_ >= 0) events_ = ::epoll_create1(EPOLL_CLOEXEC);
  if (events_ < 0) return errno;
  watch(listener_);
  if (has_terminal) {
    if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, terminal_link_) != 0) return errno;
    files.terminal_link = terminal_link_[1];
    files.size.ws_row = 24;
    files.size.ws_col = 80;
    return 0;
  }
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return errno;
  ::fchmod(ends[0], 0644);  // A command that has dropped its privileges may open /dev/stdin.
  files.pipe = ends[0];
  input_ = ends[1];
  return 0;
}

int TaskConsole::take_terminal() {
  if (terminal_link_[0] < 0) return -1;
  alignas(cmsghdr) char room[CMSG_SPACE(sizeof input_)] = {};
  msghdr message{};
  message.msg_control = room;
  message.msg_controllen = sizeof room;
  if (::recvmsg(terminal_link_[0], &message, MSG_CMSG_CLOEXEC | MSG_DONTWAIT) < 0) return -1;
  const cmsghdr* header = CMSG_FIRSTHDR(&message);
  if (header == nullptr || header->cmsg_type != SCM_RIGHTS) return -1;
  std::memcpy(&input_, CMSG_DATA(header), sizeof input_);
  return ::fcntl(input_, F_DUPFD_CLOEXEC, 0);
}

void TaskConsole::watch(int file) const {
  epoll_event event{.events = EPOLLIN, .data = {}};
  ::epoll_ctl(events_, EPOLL_CTL_ADD, file, &event);
}

void TaskConsole::receive() {
  const int added = ::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
  if (added >= 0) {
    watch(added);
    links_.push_back(added);
  }
  std::erase_if(links_, [this](int link) {
    if (serve(link)) return false;
    ::epoll_ctl(events_, EPOLL_CTL_DEL, link, nullptr);
    ::close(link);
    return true;
  });
}

// Returns false if the client has left.
bool TaskConsole::serve(int link) {
  InputRequest request;
  const ssize_t size = ::recv(link, &request, sizeof request, 0);
  if (size <= 0) return size < 0 && (errno == EAGAIN || errno == EINTR);
  if (input_ < 0) return true;
  if (size == static_cast<ssize_t>(sizeof request)) {
    const winsize window{request.rows, request.columns, 0, 0};
    if (request.rows != 0) ::ioctl(input_, TIOCSWINSZ, &window);
    send_report(link, {.kind = ExecReport::input}, input_);
  } else if (request.rows == end_of_input_mark && terminal_link_[0] < 0) {
    ::close(std::exchange(input_, -1));
  }
  return true;
}

void TaskConsole::finish(const ExecReport& report) const {
  for (const int link : links_) send_report(link, report);
}
