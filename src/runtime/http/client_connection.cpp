#include "runtime/http/client_connection.hpp"

#include <sys/socket.h>

#include <cerrno>
#include <chrono>
#include <utility>

#include "runtime/http/keepalive.hpp"
#include "runtime/http/limits.hpp"

namespace cluster::http {

ClientConnection::ClientConnection(ClientContext& context, const Endpoint& server,
                                   std::shared_ptr<net::TlsContext> tls)
    : context_(context),
      dialing_(std::make_unique<net::Dialing>(context.io, context.lookups, context.addresses,
                                              server, std::chrono::milliseconds(250))),
      socket_(context.io) {
  if (!tls) return;
  // Only masters serve this lane.
  tls_ = std::make_unique<net::TlsStream>(
      std::move(tls), context.cipher_spare,
      net::WantedPeer{.endpoint = server, .lane = runtime::Lane::scheduler, .member = {}});
}

void ClientConnection::start(Observer observer) {
  observer_ = std::move(observer);
  dialing_->start([self = shared_from_this()](Result<net::WatchedSocket> socket) {
    self->on_dialed(std::move(socket));
  });
}

void ClientConnection::on_dialed(Result<net::WatchedSocket> socket) {
  if (!socket) return fail(socket.error().context);
  socket_ = *std::move(socket);
  limit_silence(socket_.get(), HttpLimits().stalled_max);
  has_connected_ = !tls_;
  is_writable_ = true;
  wait_readable();
  flush();
}

void ClientConnection::send(ByteView bytes) {
  queue_.push_raw(bytes);
  flush();
}

void ClientConnection::end_sending() {
  if (!is_over_) ::shutdown(socket_.get(), SHUT_WR);
}

void ClientConnection::resume() {
  if (std::exchange(is_paused_, false) && !is_over_) wait_readable();
}

void ClientConnection::close() {
  is_over_ = true;
  socket_.close();
  tls_.reset();
  dialing_.reset();
}

void ClientConnection::wait_readable() {
  socket_.wait_readable(
      [self = shared_from_this()](const asio::error_code&) { self->on_readable(); });
}

void ClientConnection::on_readable() {
  // Other connections get their turns after some portions.
  for (int portion = 0; portion < 16 && !is_over_ && !is_paused_; ++portion) {
    auto& buffer = context_.read_buffer;
    const ssize_t size = ::recv(socket_.get(), buffer.data(), buffer.size(), 0);
    if (size == 0) return fail("it has closed the connection");
    if (size < 0 && errno == EINTR) continue;
    if (size < 0 && errno == EAGAIN) break;
    if (size < 0) return fail(net::describe_errno(errno));
    const ByteView bytes(buffer.data(), static_cast<std::size_t>(size));
    tls_ ? on_cipher(bytes) : observer_.on_data(bytes);
  }
  if (!is_over_ && !is_paused_) wait_readable();
}

void ClientConnection::on_cipher(ByteView cipher) {
  for (bool has_more = true; has_more && !is_over_;) {
    const auto received = tls_->receive(std::exchange(cipher, {}), context_.plain_buffer);
    has_more = received.has_more;
    has_connected_ = has_connected_ || tls_->is_ready();
    if (received.plain_size > 0)
      observer_.on_data(ByteView(context_.plain_buffer.data(), received.plain_size));
    if (received.failure) return fail(received.failure->context, received.failure->code);
  }
  flush();
}

void ClientConnection::flush() {
  while (is_writable_ && !is_over_) {
    const ByteView bytes = next_to_send();
    if (bytes.empty()) {
      if (!is_over_ && queue_.is_empty() && observer_.on_drained) observer_.on_drained();
      return;
    }
    const ssize_t size = ::send(socket_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (size >= 0) {
      const auto sent = static_cast<std::size_t>(size);
      tls_ ? tls_->sent(sent) : queue_.consume(sent);
    } else if (errno == EAGAIN) {
      is_writable_ = false;
      socket_.wait_writable([self = shared_from_this()](const asio::error_code&) {
        self->is_writable_ = true;
        self->flush();
      });
    } else if (errno != EINTR) {
      fail(net::describe_errno(errno));
    }
  }
}

ByteView ClientConnection::next_to_send() {
  if (!tls_) {
    iovec piece{};
    if (queue_.gather({&piece, 1}) == 0) return {};
    return {static_cast<const char*>(piece.iov_base), piece.iov_len};
  }
  const auto encrypted =
      tls_->is_ready() && !tls_->is_over() ? tls_->encrypt(queue_) : Result<void>();
  if (encrypted) return tls_->unsent();
  fail(encrypted.error().context);
  return {};
}

void ClientConnection::fail(const std::string& why, Errc code) {
  if (is_over_) return;
  const Error error{code, why};
  close();
  observer_.on_closed(error);
}

}  // namespace cluster::http
