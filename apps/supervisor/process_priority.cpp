#include "process_priority.hpp"

#include <fcntl.h>
#include <sched.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>

namespace {

// Returns 0 or an errno.
int write_process_setting(const char* path, int value) {
  const int file = ::open(path, O_WRONLY | O_CLOEXEC);
  if (file < 0) return errno;
  char text[16];
  const char* const end = std::to_chars(text, text + sizeof text, value).ptr;
  const int error = ::write(file, text, static_cast<std::size_t>(end - text)) < 0 ? errno : 0;
  ::close(file);
  return error;
}

}  // namespace

void set_oom_score(const cluster::agentlib::ProcessPriority& priority) {
  write_process_setting("/proc/self/oom_score_adj", priority.oom_score);
}

void set_scheduling(const cluster::agentlib::ProcessPriority& priority) {
  if (priority.io != 0) ::syscall(SYS_ioprio_set, 1 /* IOPRIO_WHO_PROCESS */, 0, priority.io);
  if (!priority.is_idle) return;
  // With autogroups, sessions get equal shares whatever their policy. The kernel accepts ten
  // changes a second from users.
  for (int attempt = 0; attempt < 30; ++attempt) {
    if (write_process_setting("/proc/self/autogroup", 19) != EAGAIN) break;
    ::usleep(100'000);
  }
  const sched_param none{};
  ::sched_setscheduler(0, SCHED_IDLE, &none);
}
