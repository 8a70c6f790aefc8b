#include "agentlib/process/supervisor_server.hpp"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "agentlib/process/task_process.hpp"

namespace cluster::agentlib {

namespace {

// Returns 0 or an errno. `secrets` may be -1.
int send_request(int socket, const std::string& run_directory, int answer, int secrets) {
  const int files[] = {answer, secrets};
  const std::size_t size = (secrets < 0 ? 1 : 2) * sizeof(int);
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof files)] = {};
  iovec text{.iov_base = const_cast<char*>(run_directory.data()), .iov_len = run_directory.size()};
  msghdr message{};
  message.msg_iov = &text;
  message.msg_iovlen = 1;
  message.msg_control = control;
  message.msg_controllen = CMSG_SPACE(size);
  cmsghdr* const header = CMSG_FIRSTHDR(&message);
  header->cmsg_level = SOL_SOCKET;
  header->cmsg_type = SCM_RIGHTS;
  header->cmsg_len = CMSG_LEN(size);
  std::memcpy(CMSG_DATA(header), files, size);
  ssize_t sent = 0;
  while ((sent = ::sendmsg(socket, &message, MSG_NOSIGNAL)) < 0 && errno == EINTR) {
  }
  return sent < 0 ? errno : 0;
}

}  // namespace

OwnedFile connect_to_child(runtime::PrivateDescriptor& own) {
  int other = -1;
  own = runtime::PrivateDescriptor([&other] {
    int ends[2];
    if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) return -1;
    other = ends[1];
    return ends[0];
  });
  return OwnedFile(other);
}

Result<void> SupervisorServer::begin() {
  const OwnedFile requests = connect_to_child(socket_);
  if (!requests) return system_error("make a socket for " + program_, errno);
  std::vector<std::string> arguments{"serve"};
  arguments.insert(arguments.end(), cgroups_.begin(), cgroups_.end());
  // The supervisors show their run directories in place of the arguments.
  arguments.push_back(std::string(4096, ' '));
  auto child = spawn_supervisor(program_, std::move(arguments), requests.get());
  if (!child) {
    socket_.close();
    return std::move(child).error();
  }
  child_ = *child;
  return {};
}

Result<OwnedFile> SupervisorServer::start(const std::string& run_directory,
                                          const SecretTexts& secrets) {
  auto memory = hold_secrets(secrets);
  if (!memory) return std::move(memory).error();
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return system_error("make a pipe", errno);
  OwnedFile answer(ends[0]);
  const OwnedFile other(ends[1]);
  int error = EPIPE;
  // If the child has died, another one takes its place.
  for (int attempt = 0; attempt < 2 && (error == EPIPE || error == ECONNRESET); ++attempt) {
    if (attempt > 0) end();
    if (child_ == 0) {
      if (auto begun = begin(); !begun) return std::move(begun).error();
    }
    error = send_request(socket_.get(), run_directory, other.get(), memory->get());
  }
  if (error != 0) return system_error("ask " + program_ + " for a supervisor", error);
  return answer;
}

std::optional<SupervisorAnswer> SupervisorServer::read_answer(int file) {
  unsigned char answer = 0;
  ssize_t size = 0;
  while ((size = ::read(file, &answer, 1)) < 0 && errno == EINTR) {
  }
  return size == 1 ? std::optional(static_cast<SupervisorAnswer>(answer)) : std::nullopt;
}

std::string SupervisorServer::find_end() {
  int status = 0;
  // If the host reaps all children, the status is lost.
  if (child_ == 0 || ::waitpid(child_, &status, WNOHANG) <= 0) return {};
  child_ = 0;
  socket_.close();
  if (WIFSIGNALED(status)) return "it died of signal " + std::to_string(WTERMSIG(status));
  return "it exited with code " + std::to_string(WEXITSTATUS(status));
}

void SupervisorServer::end() {
  // Another process may still have the socket, if the host has forked at the wrong moment.
  if (socket_.get() >= 0) ::shutdown(socket_.get(), SHUT_RDWR);
  socket_.close();
  if (child_ != 0) ::waitpid(std::exchange(child_, 0), nullptr, 0);
}

}  // namespace cluster::agentlib
