#include "serve.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agentlib/process/run_files.hpp"
#include "own_program.hpp"
#include "scope.hpp"
#include "supervisor.hpp"

using namespace cluster::agentlib;

namespace {

// Shows the run directory of a task as the argument of its supervisor, as if that had been started
// on its own. The server's last argument is long, so that there is room.
class Title {
 public:
  Title(int count, char** arguments)
      : begin_(arguments[1]), end_(arguments[count - 1] + std::strlen(arguments[count - 1])) {
    char* const padding = begin_ + std::strlen(begin_);
    std::fill(padding, end_, '\0');
  }
  void set(std::string_view text) {
    text = text.substr(0, static_cast<std::size_t>(end_ - begin_));
    std::copy(text.begin(), text.end(), begin_);
  }

 private:
  char* const begin_;
  char* const end_;  // The NUL byte at the end of the last argument.
};

struct SupervisorRequest {
  std::string run;   // The run directory.
  int answer = -1;   // A pipe to the agent.
  int secrets = -1;  // Memory with the values of secrets; -1: there are none.
};

// Returns none if there will be no more, because the agent has ended or the machine shuts down.
std::optional<SupervisorRequest> next_request(int shutdown) {
  if (!wait_for_agent(shutdown)) return std::nullopt;
  char path[4096];
  alignas(cmsghdr) char control[CMSG_SPACE(2 * sizeof(int))];
  iovec text{.iov_base = path, .iov_len = sizeof path};
  msghdr message{};
  message.msg_iov = &text;
  message.msg_iovlen = 1;
  message.msg_control = control;
  message.msg_controllen = sizeof control;
  ssize_t size = 0;
  while ((size = ::recvmsg(requests_file, &message, MSG_CMSG_CLOEXEC)) < 0 && errno == EINTR) {
  }
  if (size <= 0) return std::nullopt;
  SupervisorRequest request{.run = std::string(path, static_cast<std::size_t>(size))};
  const cmsghdr* const header = CMSG_FIRSTHDR(&message);
  if (header == nullptr || header->cmsg_type != SCM_RIGHTS) return request;
  std::memcpy(&request.answer, CMSG_DATA(header), sizeof(int));
  if (header->cmsg_len >= CMSG_LEN(2 * sizeof(int))) {
    std::memcpy(&request.secrets, CMSG_DATA(header) + sizeof(int), sizeof(int));
  }
  return request;
}

}  // namespace

int serve(int count, char** arguments) {
  protect_own_program(arguments);
  const std::vector<std::string> cgroups(arguments + 2, arguments + count - 1);
  Title title(count, arguments);
  ::setsid();
  if (::chdir("/") != 0) return 1;
  enter_own_cgroups(cgroups);
  ::signal(SIGCHLD, SIG_IGN);  // The kernel reaps the supervisors.
  // Supervisors inherit what this process knows about the machine.
  static_cast<void>(mark_of(::getpid()));
  const int shutdown = watch_for_shutdown();
  while (const auto request = next_request(shutdown)) {
    const pid_t supervisor = ::fork();
    if (supervisor == 0) {
      ::close(requests_file);
      ::close(shutdown);
      ::signal(SIGCHLD, SIG_DFL);
      title.set(request->run);
      // The copy of the server's memory needs no cleaning up.
      ::_exit(run_detached(request->run, take_secrets(request->secrets), request->answer, cgroups));
    }
    if (supervisor < 0) {
      const unsigned char answer = no_process;
      [[maybe_unused]] const ssize_t n = ::write(request->answer, &answer, 1);
    }
    for (const int file : {request->answer, request->secrets}) {
      if (file >= 0) ::close(file);
    }
  }
  leave_own_cgroups(cgroups);
  return 0;
}
