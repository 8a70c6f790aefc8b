#include "terminal.hpp"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <termios.h>
#include <unistd.h>

#include <cstring>

using cluster::agentlib::ExecReport;

void send_report(int link, const ExecReport& report, int file) {
  iovec content{.iov_base = const_cast<ExecReport*>(&report), .iov_len = sizeof report};
  msghdr message{};
  message.msg_iov = &content;
  message.msg_iovlen = 1;
  alignas(cmsghdr) char room[CMSG_SPACE(sizeof file)] = {};
  if (file >= 0) {
    message.msg_control = room;
    message.msg_controllen = sizeof room;
    cmsghdr* header = CMSG_FIRSTHDR(&message);
    header->cmsg_level = SOL_SOCKET;
    header->cmsg_type = SCM_RIGHTS;
    header->cmsg_len = CMSG_LEN(sizeof file);
    std::memcpy(CMSG_DATA(header), &file, sizeof file);
  }
  ::sendmsg(link, &message, MSG_NOSIGNAL);
}

// Called between vfork and exec, too, so it leaves no changes in memory.
const char* open_terminal(int link, const winsize& size, TerminalUse use) {
  const int ours = ::open("/dev/ptmx", O_RDWR | O_NOCTTY | O_CLOEXEC);
  struct stat info {};
  const bool is_terminal = ours >= 0 && ::fstat(ours, &info) == 0 && S_ISCHR(info.st_mode) &&
                           info.st_rdev == makedev(5, 2);
  int unlock = 0;
  if (!is_terminal || ::ioctl(ours, TIOCSPTLCK, &unlock) != 0) {
    return "use the task's /dev/ptmx, which makes terminals";
  }
  const int theirs = ::ioctl(ours, TIOCGPTPEER, O_RDWR | O_NOCTTY);
  if (theirs < 0) return "open a terminal in the task";
  if (size.ws_row != 0 || size.ws_col != 0) ::ioctl(ours, TIOCSWINSZ, &size);
  if (use == TerminalUse::controlling && ::ioctl(theirs, TIOCSCTTY, 0) != 0)
    return "take a terminal in the task";
  for (int file = 0; file < 3; ++file) ::dup2(theirs, file);
  send_report(link, {.kind = ExecReport::terminal}, ours);
  ::close(ours);
  ::close(theirs);
  return nullptr;
}
