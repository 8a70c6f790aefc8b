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

void WatchedSocket::close() {
  if (!stream_.is_open()) return;
  stream_.release();
  ::shutdown(socket_.get(), SHUT_RDWR);
  socket_.close();
}

}  // namespace cluster::net
