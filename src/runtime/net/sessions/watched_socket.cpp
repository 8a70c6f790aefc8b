#include "runtime/net/sessions/watched_socket.hpp"

namespace cluster::net {

bool WatchedSocket::watch(Descriptor socket) {
  close();
  asio::error_code failure;
  stream_.assign(socket.get(), failure);
  if (failure) return false;
  socket_ = std::move(socket);
  stream_.non_blocking(true, failure);
  return !failure;
}

void WatchedSocket::stop_watching() {
  if (stream_.is_open()) stream_.release();
}

void WatchedSocket::close() {
  stop_watching();
  if (socket_.get() < 0) return;
  ::shutdown(socket_.get(), SHUT_RDWR);
  socket_.close();
}

}  // namespace cluster::net
