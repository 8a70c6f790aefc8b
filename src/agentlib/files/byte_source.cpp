#include "agentlib/files/byte_source.hpp"

#include <poll.h>
#include <unistd.h>

#include <cerrno>

#include "base/files/owned_file.hpp"

namespace cluster::agentlib {

ByteSource read_from(int file) {
  return [file](char* to, std::size_t size, const std::stop_token& cancel) -> Result<std::size_t> {
    constexpr int look_ms = 100;  // How long a cancellation can go unnoticed.
    for (;;) {
      if (cancel.stop_requested()) return Error{Errc::cancelled, "reading was cancelled"};
      pollfd ready{.fd = file, .events = POLLIN, .revents = 0};
      if (::poll(&ready, 1, look_ms) <= 0) continue;
      ssize_t count = ::read(file, to, size);
      if (count >= 0) return static_cast<std::size_t>(count);
      if (errno != EINTR && errno != EAGAIN) return system_error("read", errno);
    }
  };
}

}  // namespace cluster::agentlib
