#include "agentlib/access/input_socket.hpp"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>

namespace cluster::agentlib {

namespace {

constexpr const char* input_socket = "input";

// Makes a socket and calls `use(socket, address)`, which returns 0 if it succeeds. The path may be
// too long for an address, so the address names the open directory.
template <class Use>
int make_input_socket(const std::string& run, Use use) {
  const int directory = ::open(run.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC);
  if (directory < 0) return -1;
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d/%s", directory,
                input_socket);
  int socket = ::socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  int error = errno;
  if (socket >= 0 && use(socket, reinterpret_cast<const sockaddr*>(&address)) != 0) {
    error = errno;
    ::close(socket);
    socket = -1;
  }
  ::close(directory);
  errno = error;
  return socket;
}

}  // namespace

int listen_for_input(const std::string& run) {
  remove_input_socket(run);
  return make_input_socket(run, [](int socket, const sockaddr* address) {
    const int failed = ::bind(socket, address, sizeof(sockaddr_un));
    return failed != 0 ? failed : ::listen(socket, 16);
  });
}

int connect_to_input(const std::string& run) {
  return make_input_socket(run, [](int socket, const sockaddr* address) {
    return ::connect(socket, address, sizeof(sockaddr_un));
  });
}

void remove_input_socket(const std::string& run) { ::unlink((run + "/" + input_socket).c_str()); }

}  // namespace cluster::agentlib
