#include "agentlib/network/proxy/ingress/access_log.hpp"

#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/files/whole_file.hpp"
#include "base/files/worker.hpp"
#include "base/random.hpp"

namespace cluster::proxy {
namespace {

constexpr int access_log_buffer_size = 8 << 20;
constexpr int access_log_batch_max = 1000;
constexpr int access_log_poll_milliseconds = 200;

// Opens the file each time, so that it can be rotated without a signal. Returns 0 or an errno.
int append_to_access_log(const std::string& path, std::string_view lines) {
  const agentlib::OwnedFile file(::open(
      path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY | O_NONBLOCK, 0640));
  return file.get() < 0 ? errno : agentlib::write_all(file.get(), lines);
}

}  // namespace

Result<std::unique_ptr<AccessLog>> AccessLog::open(const std::string& path, const Logger& logger) {
  if (const int error = append_to_access_log(path, "")) {
    return Error{Errc::storage,
                 "cannot write the access log " + path + ": " + std::strerror(error)};
  }
  agentlib::OwnedFile socket(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  auto* generic = reinterpret_cast<sockaddr*>(&address);
  if (::bind(socket.get(), generic, size) != 0 ||
      ::getsockname(socket.get(), generic, &size) != 0) {
    return Error{Errc::failed,
                 std::string("cannot open a socket for the access log: ") + std::strerror(errno)};
  }
  for (const int option : {SO_RCVBUF, SO_RCVBUFFORCE}) {  // Only root may use the second.
    ::setsockopt(socket.get(), SOL_SOCKET, option, &access_log_buffer_size, sizeof(int));
  }
  return std::unique_ptr<AccessLog>(
      new AccessLog(path, logger, std::move(socket), ntohs(address.sin_port)));
}

AccessLog::AccessLog(std::string path, Logger logger, agentlib::OwnedFile socket,
                     std::uint16_t port)
    : path_(std::move(path)),
      logger_(std::move(logger)),
      socket_(std::move(socket)),
      port_(port),
      prefix_(std::to_string(system_random())),
      thread_(agentlib::start_worker([this](const std::stop_token& stop) { run(stop); })) {}

void AccessLog::run(const std::stop_token& stop) const {
  int logged = 0;
  while (!stop.stop_requested()) {
    pollfd ready{.fd = socket_.get(), .events = POLLIN, .revents = 0};
    if (::poll(&ready, 1, access_log_poll_milliseconds) <= 0) continue;
    const int error = append_to_access_log(path_, receive());
    if (std::exchange(logged, error) != error && error != 0) {
      logger_.warning("cannot write the access log", "file", path_, "why", std::strerror(error));
    }
  }
}

std::string AccessLog::receive() const {
  std::string lines;
  std::array<char, 16384> buffer{};
  for (int i = 0; i < access_log_batch_max; ++i) {
    const ssize_t size = ::recv(socket_.get(), buffer.data(), buffer.size(), 0);
    if (size < 0) break;
    const std::string_view line(buffer.data(), static_cast<std::size_t>(size));
    if (line.starts_with(prefix_)) lines += line.substr(prefix_.size());
  }
  return lines;
}

}  // namespace cluster::proxy
