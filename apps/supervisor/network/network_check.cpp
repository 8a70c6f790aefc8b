#include "network/network_check.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>

namespace {

bool complain(std::uint16_t port, const std::string& why) {
  std::fprintf(stderr, "port %u: %s\n", static_cast<unsigned>(port), why.c_str());
  return false;
}

int try_address(int family, std::uint16_t port) {
  const int file = ::socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (file < 0) return -1;
  int result = 0;
  if (family == AF_INET) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    result = ::connect(file, reinterpret_cast<const sockaddr*>(&address), sizeof address);
  } else {
    sockaddr_in6 address{};
    address.sin6_family = AF_INET6;
    address.sin6_port = htons(port);
    address.sin6_addr = in6addr_loopback;
    result = ::connect(file, reinterpret_cast<const sockaddr*>(&address), sizeof address);
  }
  if (result == 0) return file;
  const int error = errno;
  ::close(file);
  errno = error;
  return -1;
}

// Returns a connected socket, or -1 after complaining. A server may listen on either address.
int connect_to(std::uint16_t port) {
  int file = try_address(AF_INET, port);
  const int error = errno;
  if (file < 0) file = try_address(AF_INET6, port);
  if (file < 0) complain(port, std::strerror(error));
  return file;
}

bool is_healthy(int status) { return status >= 200 && status < 400; }

// curl writes the answer's status to `output`, and the reason for a failure to standard error.
[[noreturn]] void become_curl(const std::string& url, int output) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  ::dup2(output, STDOUT_FILENO);
  ::syscall(SYS_close_range, 3u, ~0u, 4u /* CLOSE_RANGE_CLOEXEC */);
  std::string search = "PATH=/usr/local/bin:/usr/bin:/bin";
  char* environment[] = {search.data(), nullptr};
  ::environ = environment;
  ::execlp("curl", "curl", "-q", "-gfsSk", "--noproxy", "*", "-o", "/dev/null", "-w",
           "%{http_code}", url.c_str(), nullptr);
  std::fprintf(stderr, "https checks need the program curl on the agent's machine: %s\n",
               std::strerror(errno));
  ::_exit(1);
}

}  // namespace

bool check_tcp(std::uint16_t port) {
  const int file = connect_to(port);
  if (file < 0) return false;
  ::close(file);
  return true;
}

bool check_http(std::uint16_t port, const std::string& path) {
  const int file = connect_to(port);
  if (file < 0) return false;
  const std::string request = "GET " + path +
                              " HTTP/1.1\r\nHost: localhost:" + std::to_string(port) +
                              "\r\nUser-Agent: cluster-health-check\r\nConnection: close\r\n\r\n";
  if (::send(file, request.data(), request.size(), MSG_NOSIGNAL) !=
      static_cast<ssize_t>(request.size())) {
    return complain(port, std::strerror(errno));
  }
  // "HTTP/1.1 200 OK"
  std::string answer;
  char buffer[256];
  while (answer.size() < 12) {
    const ssize_t n = ::recv(file, buffer, sizeof buffer, 0);
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return complain(port, "the server closed the connection without an answer");
    answer.append(buffer, static_cast<std::size_t>(n));
  }
  ::close(file);
  if (answer.rfind("HTTP/1.", 0) != 0) return complain(port, "the answer is not HTTP");
  const int status = std::atoi(answer.c_str() + 9);
  if (is_healthy(status)) return true;
  return complain(port, "GET " + path + " returned status " + std::to_string(status));
}

bool check_https(std::uint16_t port, const std::string& path) {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return complain(port, std::strerror(errno));
  const pid_t curl = ::fork();
  if (curl < 0) return complain(port, std::string("cannot start curl: ") + std::strerror(errno));
  if (curl == 0) become_curl("https://localhost:" + std::to_string(port) + path, ends[1]);
  ::close(ends[1]);
  // The exit code does not count: curl also fails if the body is incomplete, and newer versions if
  // the server ends TLS without close_notify, as Python's does.
  ::waitpid(curl, nullptr, 0);
  char status[4] = {};
  const bool has_status = ::read(ends[0], status, sizeof status - 1) > 0;
  ::close(ends[0]);
  return has_status && is_healthy(std::atoi(status));
}

std::string why_no_connection(const std::string& address, const std::string& port) {
  sockaddr_in place{};
  place.sin_family = AF_INET;
  place.sin_port = htons(static_cast<std::uint16_t>(std::atoi(port.c_str())));
  if (::inet_pton(AF_INET, address.c_str(), &place.sin_addr) != 1) return "it has no address";
  const int file = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (file < 0) return std::strerror(errno);
  const timeval timeout{.tv_sec = 3, .tv_usec = 0};
  ::setsockopt(file, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
  const bool is_open = ::connect(file, reinterpret_cast<sockaddr*>(&place), sizeof place) == 0;
  const int error = errno == EINPROGRESS ? ETIMEDOUT : errno;
  ::close(file);
  return is_open ? "" : std::strerror(error);
}
