#include "runtime/http/connection.hpp"

#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "cluster/text.hpp"
#include "runtime/http/reply.hpp"
#include "runtime/http/response_text.hpp"
#include "runtime/net/socket.hpp"
#include "runtime/net/threads/alarm.hpp"
#include "runtime/net/unix_socket.hpp"

namespace cluster::http {
namespace {

constexpr Duration parting_max = std::chrono::seconds(5);
constexpr char tls_handshake = 0x16;  // The first byte of every TLS connection.
constexpr std::string_view permission = "HTTP/1.1 100 Continue\r\n\r\n";

// Gives the waiting handler, if there is one, what has arrived of a body.
void pass_body(Exchange& exchange) {
  if (!exchange.on_part) return;
  IncomingBody& body = *exchange.body;
  if (body.bytes.empty() && body.state == HttpBodyState::open) return;
  std::exchange(exchange.on_part, {})({std::exchange(body.bytes, {}), body.state});
}

void lose_body(Exchange& exchange) {
  if (auto take = std::exchange(exchange.on_part, {})) take({.state = HttpBodyState::lost});
}

bool allows_half_close(const Exchange& exchange) { return exchange.is_upgrade || exchange.is_raw; }

bool has_failed(int socket) {
  int number = 0;
  socklen_t size = sizeof number;
  return ::getsockopt(socket, SOL_SOCKET, SO_ERROR, &number, &size) != 0 || number != 0;
}

std::string address_of_client(int socket) {
  const Endpoint peer = net::peer_endpoint(socket);
  return unix_path(peer) ? net::abstract_peer_name(socket) : peer.host;
}

}  // namespace

Connection::Connection(ServerContext& context, net::WatchedSocket socket)
    : context_(context),
      socket_(std::move(socket)),
      peer_(address_of_client(socket_.get())),
      client_end_(net::peer_endpoint(socket_.get())),
      server_end_(net::local_endpoint(socket_.get())),
      reader_(context.limits, context.is_streamed, context.has_raw_input),
      active_(net::steady_now()) {}

void Connection::start() {
  if (context_.tls) {
    auto certificates = context_.tls->current();
    if (!certificates) return finish();
    tls_ = std::make_unique<net::TlsStream>(*std::move(certificates), context_.cipher_spare,
                                            context_.needs_certificate);
    if (context_.limits.allows_upgrades) tls_->allow_half_close();
  }
  wait_readable();
}

void Connection::wait_readable() {
  socket_.wait_readable([self = shared_from_this()](const asio::error_code&) {
    if (!self->is_over_) self->on_readable();
  });
}

void Connection::on_readable() {
  // Other connections get their turns after some portions.
  for (int portion = 0; portion < 16 && !is_over_ && !is_paused_; ++portion) {
    auto& buffer = context_.read_buffer;
    const ssize_t size = ::recv(socket_.get(), buffer.data(), buffer.size(), 0);
    if (size == 0) return on_input_end();
    if (size < 0 && errno == EINTR) continue;
    if (size < 0 && errno == EAGAIN) break;
    if (size < 0) return finish();
    on_received(ByteView(buffer.data(), static_cast<std::size_t>(size)));
    is_paused_ = is_full();
    if (static_cast<std::size_t>(size) < buffer.size()) break;
  }
  if (!is_over_ && !is_paused_) wait_readable();
}

void Connection::on_received(ByteView bytes) {
  if (is_parting_ || is_last_) return;
  if (!reader_.is_within_request()) active_ = net::steady_now();
  tls_ ? on_cipher(bytes) : on_plain(bytes);
}

void Connection::on_cipher(ByteView cipher) {
  if (!std::exchange(is_opened_, true) && cipher.front() != tls_handshake) {
    const std::string refusal = response_text(
        {.status = 400, .content_type = "text/plain", .body = "Use https:// for this address.\n"},
        Exchange{.keeps_alive = false});
    static_cast<void>(::send(socket_.get(), refusal.data(), refusal.size(), MSG_NOSIGNAL));
    context_.refused.add();
    return finish();
  }
  for (bool has_more = true; has_more && !is_over_;) {
    auto received = tls_->receive(std::exchange(cipher, {}), context_.plain_buffer);
    if (!context_.tls->revocation_of(*tls_).empty()) return finish();
    has_more = received.has_more;
    if (received.plain_size > 0) {
      on_plain(ByteView(context_.plain_buffer.data(), received.plain_size));
    }
    if (received.is_half_closed) on_input_end();
    if (received.failure) {
      context_.logger.debug("TLS failed", "peer", peer_, "why", received.failure->context);
      flush();  // Tells the client the reason.
      return finish();
    }
  }
  if (!is_over_ && !tls_->unsent().empty()) flush();
}

void Connection::on_plain(ByteView bytes) {
  reader_.read(bytes);
  while (auto request = reader_.next()) begin(*std::move(request));
  for (const auto& exchange : exchanges_) pass_body(*exchange);
  if (reader_.take_expectation() && exchanges_.empty()) {
    queue_.push_raw(permission);
    flush_later();
  }
  if (reader_.refusal() && !is_last_) refuse(*reader_.refusal());
}

void Connection::refuse(const HttpResponse& response) {
  if (std::exchange(has_refused_, true)) return;
  context_.refused.add();
  // If a handler has the request already, it learns that the body is lost, and responds itself.
  if (!exchanges_.empty() && exchanges_.back()->body &&
      exchanges_.back()->body->state == HttpBodyState::lost) {
    return;
  }
  auto exchange = std::make_shared<Exchange>();
  exchange->keeps_alive = false;
  exchanges_.push_back(exchange);
  respond(exchange, response);
}

bool Connection::is_full() const {
  if (is_last_) return false;  // Data that still arrives is dropped.
  const HttpLimits& limits = context_.limits;
  return exchanges_.size() >= limits.pipelined_max ||
         std::ranges::any_of(exchanges_, [&](const auto& one) {
           return one->body && one->body->bytes.size() >= limits.untaken_max;
         });
}

void Connection::resume() {
  if (!is_paused_ || is_full()) return;
  is_paused_ = false;
  wait_readable();
}

void Connection::begin(ReceivedRequest received) {
  context_.requests.add();
  auto exchange = std::make_shared<Exchange>();
  exchange->keeps_alive = received.keeps_alive;
  exchange->takes_chunks = received.takes_chunks;
  exchange->wants_only_head = received.wants_only_head;
  exchange->is_expecting = received.is_expecting;
  exchange->is_upgrade = received.is_upgrade;
  exchange->switches_protocol = received.is_upgrade && received.request.header("upgrade") == "tcp";
  exchange->body = std::move(received.incoming);
  exchanges_.push_back(exchange);
  if (exchange->body) {
    received.request.incoming = make_body(context_.loop, weak_from_this(), exchange);
  }
  const bool is_known = tls_ && !tls_->peer().names.empty();
  received.request.peer = is_known ? tls_->peer().names.front() : peer_;
  received.request.address = peer_;
  received.request.client_end = client_end_;
  received.request.server_end = server_end_;
  received.request.is_own_client = is_own_client_;
  if (tls_) received.request.names = tls_->peer().names;
  context_.handler(
      std::move(received.request),
      make_reply(context_.loop, weak_from_this(), std::move(exchange), context_.limits.unsent_max));
}

// A client that only closes its sending side still gets the responses that it waits for. A client
// of a stream has nothing more to say, so it has left, unless the stream is raw.
void Connection::on_input_end() {
  is_input_over_ = true;
  reader_.end();
  for (const auto& exchange : exchanges_) pass_body(*exchange);
  const bool is_watched = std::ranges::any_of(exchanges_, [](const auto& one) {
    return (one->is_stream || one->on_closed) && !allows_half_close(*one);
  });
  if (is_watched || is_parting_ || (exchanges_.empty() && queue_.is_empty())) return finish();
}

void Connection::respond(const std::shared_ptr<Exchange>& exchange, const HttpResponse& response) {
  if (is_over_) return;
  if (is_input_over_ && exchange == exchanges_.back()) exchange->keeps_alive = false;
  // Without the rest of the body nobody knows where the next request begins.
  if (exchange->body && exchange->body->state != HttpBodyState::complete) {
    exchange->keeps_alive = false;
  }
  exchange->text = response_text(response, *exchange);
  exchange->on_closed = {};
  exchange->is_complete = true;
  lose_body(*exchange);
  send_responses();
}

void Connection::read_body(const std::shared_ptr<Exchange>& exchange,
                           std::function<void(HttpPart)> take) {
  if (is_over_ || exchange->is_complete) return take({.state = HttpBodyState::lost});
  exchange->on_part = std::move(take);
  if (std::exchange(exchange->is_expecting, false) && !exchange->is_stream &&
      exchange == exchanges_.front()) {
    queue_.push_raw(permission);
    flush_later();
  }
  pass_body(*exchange);
  resume();
}

void Connection::begin_stream(const std::shared_ptr<Exchange>& exchange, const HttpResponse& head) {
  exchange->is_stream = true;
  if (is_over_ || (is_input_over_ && !allows_half_close(*exchange))) return finish();
  add(*exchange, stream_head_text(head, *exchange));
}

void Connection::add_chunk(const std::shared_ptr<Exchange>& exchange, std::string_view chunk) {
  if (is_over_ || exchange->is_complete || chunk.empty()) return;
  if (!exchange->takes_chunks) return add(*exchange, chunk);
  add(*exchange, chunk_head_text(chunk.size()));
  add(*exchange, chunk);
  add(*exchange, "\r\n");
}

void Connection::add_chunks(const std::shared_ptr<Exchange>& exchange, const SharedChunks& chunks) {
  if (is_over_ || exchange->is_complete) return;
  const Bytes& bytes = exchange->takes_chunks ? chunks.encoded() : chunks.plain();
  if (exchange != exchanges_.front()) return void(exchange->text.append(bytes.view()));
  queue_.push_raw(bytes);
  flush_later();
}

void Connection::end_stream(const std::shared_ptr<Exchange>& exchange) {
  if (is_over_ || exchange->is_complete) return;
  exchange->on_closed = {};
  if (exchange->takes_chunks) add(*exchange, "0\r\n\r\n");
  const bool has_whole_body = !exchange->body || exchange->body->state == HttpBodyState::complete;
  if (!context_.limits.keeps_alive_after_streams || !exchange->takes_chunks || !has_whole_body ||
      exchange->wants_only_head)
    exchange->keeps_alive = false;
  exchange->is_complete = true;
  lose_body(*exchange);
  send_responses();
}

void Connection::watch(const std::shared_ptr<Exchange>& exchange, std::function<void()> observer) {
  if (exchange->is_complete) return;
  if (is_over_) return observer();
  exchange->on_closed = std::move(observer);
  if (is_input_over_ && !allows_half_close(*exchange)) finish();
}

void Connection::watch_drain(const std::shared_ptr<Exchange>& exchange,
                             std::function<void()> observer) {
  exchange->on_drained = std::move(observer);
  flush_later();
}

void Connection::abort_stream() {
  // An upgraded connection has no final chunk, so only a reset shows that it is incomplete.
  if (!is_over_ && !exchanges_.empty() && exchanges_.front()->is_upgrade) {
    flush();
    const sockaddr none{.sa_family = AF_UNSPEC, .sa_data = {}};  // Linux disconnects with a reset.
    if (!is_over_) static_cast<void>(::connect(socket_.get(), &none, sizeof none));
  }
  if (!is_over_) finish();
}

void Connection::drop_slow(const std::shared_ptr<Exchange>& exchange) {
  if (is_over_) return;
  context_.slow.add();
  context_.logger.warning("a client reads too slowly and was disconnected", "peer", peer_,
                          "waiting", exchange->waiting.load());
  finish();
}

void Connection::add(Exchange& exchange, std::string_view text) {
  if (&exchange != exchanges_.front().get()) return void(exchange.text.append(text));
  queue_.push_raw(text);
  flush_later();
}

void Connection::send_responses() {
  while (!exchanges_.empty() && !is_last_) {
    Exchange& next = *exchanges_.front();
    if (!next.text.empty()) queue_.push_raw(std::exchange(next.text, {}));
    if (!next.is_complete) break;
    is_last_ = !next.keeps_alive;
    next.is_closed = true;
    exchanges_.pop_front();
    active_ = net::steady_now();
  }
  flush_later();
  resume();
}

// Sends once for all responses and chunks of this turn.
void Connection::flush_later() {
  if (is_over_ || is_blocked_ || std::exchange(is_flush_due_, true)) return;
  context_.to_flush.push_back(shared_from_this());
  post_flushes(context_);
}

void Connection::call_after_flush(std::function<void()> f) {
  is_flush_due_ ? after_flush_.push_back(std::move(f)) : f();
}

// New requests are read between the portions, because sending to thousands of subscribers takes
// many milliseconds.
void Connection::post_flushes(ServerContext& context) {
  if (context.to_flush.empty() || std::exchange(context.is_flush_posted, true)) return;
  context.loop->execute([&context] {
    constexpr int flushes_max = 32;
    for (int i = 0; i < flushes_max && !context.to_flush.empty(); ++i) {
      const std::shared_ptr<Connection> next = std::move(context.to_flush.front());
      context.to_flush.pop_front();
      next->is_flush_due_ = false;
      next->flush();
      for (const auto& f : std::exchange(next->after_flush_, {})) f();
    }
    context.is_flush_posted = false;
    post_flushes(context);
  });
}

void Connection::flush() {
  if (is_over_ || is_blocked_) return;
  if (!(tls_ ? flush_tls() : flush_plain())) return;
  if (is_last_) return begin_parting();
  if (!exchanges_.empty()) {
    if (auto observer = std::exchange(exchanges_.front()->on_drained, {})) observer();
  }
  if (is_input_over_ && exchanges_.empty()) finish();
}

bool Connection::flush_plain() {
  std::array<iovec, 64> pieces;
  while (!queue_.is_empty()) {
    msghdr message{};
    message.msg_iov = pieces.data();
    message.msg_iovlen = queue_.gather(pieces);
    const ssize_t size = ::sendmsg(socket_.get(), &message, MSG_NOSIGNAL);
    if (size < 0 && errno != EINTR) return on_blocked(errno);
    if (size < 0) continue;
    queue_.consume(static_cast<std::size_t>(size));
    on_sent(static_cast<std::size_t>(size));
  }
  return true;
}

bool Connection::flush_tls() {
  while (true) {
    if (tls_->is_ready() && !tls_->is_over() && !tls_->encrypt(queue_)) {
      finish();
      return false;
    }
    const ByteView unsent = tls_->unsent();
    if (unsent.empty()) return queue_.is_empty();
    const ssize_t size = ::send(socket_.get(), unsent.data(), unsent.size(), MSG_NOSIGNAL);
    if (size < 0 && errno != EINTR) return on_blocked(errno);
    if (size < 0) continue;
    tls_->sent(static_cast<std::size_t>(size));
    on_sent(static_cast<std::size_t>(size));
  }
}

void Connection::on_sent(std::size_t size) {
  progress_ = net::steady_now();
  if (exchanges_.empty()) return;
  // Only this thread reduces the count. Sizes and headers of chunks are sent too, so it may be a
  // little too low.
  auto& waiting = exchanges_.front()->waiting;
  waiting -= std::min(size, waiting.load());
}

bool Connection::on_blocked(int number) {
  if (number != EAGAIN) {
    finish();
    return false;
  }
  is_blocked_ = true;
  if (progress_ == Time{}) progress_ = net::steady_now();
  socket_.wait_writable([self = shared_from_this()](const asio::error_code&) {
    self->is_blocked_ = false;
    self->flush();
  });
  return false;
}

// Closing a socket with unread input resets the connection, and the client could lose the response.
void Connection::begin_parting() {
  if (std::exchange(is_parting_, true)) return;
  active_ = net::steady_now();
  if (tls_) {
    tls_->end();
    static_cast<void>(flush_tls());
  }
  if (is_input_over_) return finish();
  if (!is_over_) ::shutdown(socket_.get(), SHUT_WR);
}

void Connection::check(Time now) {
  if (is_over_) return;
  if (tls_ && !context_.tls->revocation_of(*tls_).empty()) return finish();
  // While nothing is read, only the socket knows that the client is gone.
  if ((is_input_over_ || is_paused_) && has_failed(socket_.get())) return finish();
  if (is_parting_) {
    if (active_ + parting_max <= now) finish();
  } else if (is_blocked_ && progress_ + context_.limits.stalled_max <= now) {
    context_.slow.add();
    abort_stream();
  } else if (reader_.is_within_request() && active_ + context_.limits.request_time_max <= now) {
    refuse({.status = 408,
            .content_type = "text/plain",
            .body = "the request was not complete in time\n"});
  } else if (exchanges_.empty() && active_ + context_.limits.idle_max <= now) {
    finish();
  }
}

void Connection::stop() {
  if (!is_over_) flush();
  finish();
}

void Connection::finish() {
  if (std::exchange(is_over_, true)) return;
  const auto self = shared_from_this();  // `forget` may drop the last other reference.
  socket_.close();
  context_.forget(self);
  for (const auto& exchange : std::exchange(exchanges_, {})) {
    exchange->is_closed = true;
    lose_body(*exchange);
    if (auto observer = std::exchange(exchange->on_closed, {})) observer();
  }
}

}  // namespace cluster::http
