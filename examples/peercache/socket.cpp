#include "socket.hpp"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstring>
#include <thread>
#include <utility>

namespace {

// The maximum time between two requests.
constexpr timeval client_patience{.tv_sec = 600, .tv_usec = 0};
constexpr int connections_max = 800;  // Below the usual limit for descriptors.

void set_patience(int descriptor) {
  const int on = 1;
  ::setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  ::setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &client_patience, sizeof client_patience);
  ::setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &client_patience, sizeof client_patience);
}

// Returns a listening socket, or -1.
int listen_at(const std::string& address) {
  const std::size_t colon = address.rfind(':');
  if (colon == std::string::npos) return -1;
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const std::string host = address.substr(0, colon);
  if (::getaddrinfo(host.c_str(), &address[colon + 1], &wanted, &found) != 0) return -1;
  int descriptor = ::socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (descriptor >= 0) {
    const int on = 1;
    ::setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (::bind(descriptor, found->ai_addr, found->ai_addrlen) != 0 ||
        ::listen(descriptor, SOMAXCONN) != 0) {
      ::close(std::exchange(descriptor, -1));
    }
  }
  ::freeaddrinfo(found);
  return descriptor;
}

}  // namespace

class Connection::Buffer final : public std::streambuf {
 public:
  explicit Buffer(int its_descriptor) : descriptor(its_descriptor) {}
  ~Buffer() override { ::close(descriptor); }

  const int descriptor;

 private:
  int_type underflow() override {
    const ssize_t got = ::recv(descriptor, in_, sizeof in_, 0);
    if (got <= 0) return traits_type::eof();
    setg(in_, in_, in_ + got);
    return traits_type::to_int_type(in_[0]);
  }
  std::streamsize xsputn(const char* data, std::streamsize size) override {
    out_.append(data, static_cast<std::size_t>(size));
    return size;
  }
  int_type overflow(int_type byte) override {
    out_.push_back(traits_type::to_char_type(byte));
    return byte;
  }
  int sync() override {
    for (std::size_t sent = 0; sent < out_.size();) {
      const ssize_t now = ::send(descriptor, &out_[sent], out_.size() - sent, MSG_NOSIGNAL);
      if (now <= 0) return -1;
      sent += static_cast<std::size_t>(now);
    }
    out_.clear();
    return 0;
  }

  char in_[16 << 10];
  std::string out_;  // Output that has not been flushed.
};

Connection::Connection(int descriptor)
    : std::iostream(nullptr), buffer_(std::make_unique<Buffer>(descriptor)) {
  rdbuf(buffer_.get());
}
Connection::~Connection() = default;

bool read_line(std::istream& from, std::string& line) {
  char text[8 << 10];
  if (!from.getline(text, sizeof text)) return false;
  line = text;
  if (line.ends_with('\r')) line.pop_back();
  return true;
}

std::string accept_at(const std::string& address, std::function<void(Connection&)> serve) {
  const int listener = listen_at(address);
  if (listener < 0) return "cannot listen at " + address + ": " + std::strerror(errno);
  static std::atomic<int> open = 0;
  for (int descriptor; (descriptor = ::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC)) >= 0 ||
                       errno == ECONNABORTED;) {
    if (descriptor < 0) continue;
    set_patience(descriptor);
    std::thread([connection = std::make_unique<Connection>(descriptor), serve] {
      if (++open <= connections_max) serve(*connection);
      --open;
    }).detach();
  }
  return "cannot accept at " + address + ": " + std::strerror(errno);
}
