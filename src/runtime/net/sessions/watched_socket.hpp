// A socket that Asio's loop watches. It belongs to this process alone: a child of fork has no copy.
#pragma once

#include <utility>

#include "runtime/net/asio.hpp"
#include "runtime/net/socket.hpp"

namespace cluster::net {

class WatchedSocket {
 public:
  explicit WatchedSocket(asio::io_context& io) : stream_(io) {}
  WatchedSocket(WatchedSocket&&) = default;
  WatchedSocket& operator=(WatchedSocket&& other) {
    close();
    stream_ = std::move(other.stream_);
    socket_ = std::move(other.socket_);
    return *this;
  }
  ~WatchedSocket() { close(); }

  // Takes ownership of the socket. Returns false if the system can't watch another one.
  bool watch(Descriptor socket);
  int get() const { return socket_.get(); }

  // These call `f` once with Asio's error code, even if the socket is closed before.
  template <class F>
  void wait_readable(F f) {
    stream_.async_wait(asio::posix::stream_descriptor::wait_read, std::move(f));
  }
  template <class F>
  void wait_writable(F f) {
    stream_.async_wait(asio::posix::stream_descriptor::wait_write, std::move(f));
  }

  // Leaves the watching to the caller. Pending waits end as if the socket had been closed.
  void stop_watching();

  // Ends the connection, or stops listening, even if another process has a copy of the socket.
  void close();

 private:
  asio::posix::stream_descriptor stream_;  // Never closes the socket itself.
  Descriptor socket_;
};

}  // namespace cluster::net
