#include "runtime/net/sessions/tcp_session.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "base/reasons/reasons.hpp"
#include "cluster/text.hpp"
#include "runtime/net/sessions/host_port.hpp"
#include "runtime/net/threads/alarm.hpp"
#include "runtime/net/unix_socket.hpp"

namespace cluster::net {
namespace {

// From this many bytes on, data is sent immediately.
constexpr std::size_t flush_at_once_min = 1 << 20;
constexpr std::size_t unverified_message_max = 16 << 10;
constexpr std::size_t anonymous_message_max = 4u << 20;

// Linux reports a socket as writable only when a third of its buffer is free. On a long link, that
// buffer limits the rate, so a blocked session also refills it at this interval. Returns zero for a
// near peer, or one that does not read.
Duration refill_interval_of(int socket) {
  constexpr std::chrono::milliseconds round_trip_min{20};
  constexpr int refills_per_round_trip = 16;
  tcp_info info{};
  socklen_t size = sizeof info;
  if (::getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 || info.tcpi_unacked == 0)
    return {};
  const Duration round_trip = std::chrono::microseconds(info.tcpi_rtt);
  return round_trip < round_trip_min ? Duration() : round_trip / refills_per_round_trip;
}

}  // namespace

TcpSession::TcpSession(SessionContext& context, runtime::SessionId id, Endpoint peer)
    : context_(context),
      id_(id),
      peer_(std::move(peer)),
      socket_(context.io),
      timer_(context.io),
      reader_(runtime::message_size_max) {}

std::shared_ptr<TcpSession> TcpSession::dial(SessionContext& context, runtime::SessionId id,
                                             const Endpoint& peer, runtime::Lane lane,
                                             runtime::SessionHandler& handler, NodeId member,
                                             HandshakePriority priority) {
  std::shared_ptr<TcpSession> session(new TcpSession(context, id, peer));
  session->lane_ = lane;
  session->handler_ = &handler;
  session->member_ = member;
  session->priority_ = priority;
  session->queue_.push_raw(
      ByteView(wire::encode_preamble({.lane = static_cast<std::uint8_t>(lane)}).data(),
               wire::preamble_size));
  context.counters.dialed.add();
  session->set_timer(context.options.dial_timeout);
  asio::post(context.io, [session] { session->connect(); });
  return session;
}

std::shared_ptr<TcpSession> TcpSession::accept(SessionContext& context, runtime::SessionId id,
                                               runtime::ListenerId listener, Descriptor socket) {
  std::shared_ptr<TcpSession> session(new TcpSession(context, id, peer_endpoint(socket.get())));
  return session->begin_accepted(listener, std::move(socket)) ? session : nullptr;
}

bool TcpSession::begin_accepted(runtime::ListenerId listener, Descriptor socket) {
  listener_ = listener;
  context_.counters.accepted.add();
  if (auto secured = begin_tls(); !secured) {
    context_.warn("session refused", peer_, secured.error().context);
    return false;
  }
  if (!socket_.watch(std::move(socket))) return false;
  state_ = State::greeting;
  is_connected_ = true;
  context_.counters.sessions.add();
  context_.counters.accepted_sessions.add();
  set_timer(context_.options.preamble_timeout);
  wait_readable();
  return true;
}

std::string TcpSession::local_host() const {
  const Endpoint own = local_endpoint(socket_.get());
  return unix_path(own) ? "" : own.host;
}

bool TcpSession::is_local() const { return unix_path(peer_).has_value(); }

bool TcpSession::send(SplitBytes message) {
  if (handler_ == nullptr || state_ == State::failing || state_ == State::over) return false;
  if (message.size() > runtime::message_size_max) {
    fail_later({Errc::too_large, "a message of " + std::to_string(message.size()) +
                                     " bytes is over the limit of " +
                                     std::to_string(runtime::message_size_max)});
    return false;
  }
  if (queued_bytes() + message.size() > context_.options.queue_bytes_max) {
    context_.counters.overloaded.add();
    context_.warn("session overloaded", peer_, "it does not read what it is sent");
    fail_later({Errc::overloaded,
                to_string(peer_) + " does not read: " + std::to_string(queued_bytes()) +
                    " bytes are queued for it",
                Outcome::maybe});
    return false;
  }
  context_.counters.frames_sent.add();
  bool is_overtaken = runtime::is_log_lane(lane_) && message.size() >= runtime::large_message_min;
  if (is_overtaken) {
    queue_.push_parts(message.joined());
  } else {
    const auto& header = context_.frame_header(message);
    queue_.push_frame(std::move(message), header);
  }
  if (queue_.bytes() >= flush_at_once_min && !is_blocked_) {
    flush();
  } else if (!is_flush_due_ && !is_blocked_ && is_connected_) {
    is_flush_due_ = true;
    context_.flush_later(shared_from_this());
  }
  return true;
}

std::size_t TcpSession::bytes_in_transit() const {
  return queued_bytes() + (is_local() ? 0 : unacknowledged_bytes(socket_.get()));
}

void TcpSession::close() {
  handler_ = nullptr;
  context_.forget(id_);
  switch (state_) {
    case State::connecting:
      // Messages that were queued before the connection exists are still sent once it does.
      if (queue_.bytes() <= wire::preamble_size) finish();
      break;
    case State::greeting:
      if (is_dialed()) {
        begin_flushing();
      } else {
        finish();
      }
      break;
    case State::open: begin_flushing(); break;
    case State::failing:
    case State::flushing:
    case State::lingering:
    case State::over: break;
  }
}

void TcpSession::abandon() {
  handler_ = nullptr;
  finish();
}

void TcpSession::connect() {
  if (state_ != State::connecting) return;
  if (is_local()) return connect_local();
  if (auto security = context_.security(); !security) return fail(std::move(security).error());
  if (context_.host_port != nullptr) return connect_by_host();
  dialing_ = std::make_unique<Dialing>(context_.io, context_.lookups, context_.addresses, peer_,
                                       context_.options.attempt_delay);
  dialing_->start([this](Result<WatchedSocket> socket) { on_socket(std::move(socket)); });
}

void TcpSession::connect_local() {
  auto socket = connect_unix(*unix_path(peer_));
  if (!socket) {
    return fail(
        {Errc::unreachable, "cannot reach " + to_string(peer_) + ": " + socket.error().context});
  }
  if (!socket_.watch(*std::move(socket))) {
    return fail({Errc::unreachable, "the socket cannot be watched"});
  }
  on_connected();
}

void TcpSession::on_socket(Result<WatchedSocket> socket) {
  auto self = shared_from_this();  // The call may remove the session from the transport's table.
  if (!socket) return fail(std::move(socket).error());
  socket_ = *std::move(socket);
  if (!context_.uses_tls()) return on_connected();
  // Only acceptors defer handshakes.
  context_.shake_hands_later(std::min(priority_, HandshakePriority::normal), [self](bool) {
    if (self->state_ == State::connecting) self->on_connected();
  });
}

void TcpSession::on_connected() {
  is_connected_ = true;
  context_.counters.sessions.add();
  if (auto secured = begin_tls(); !secured) return fail(std::move(secured).error());
  if (!is_local()) peer_ = hosted_ ? hosted_->address : peer_endpoint(socket_.get());
  wait_readable();
  if (handler_ != nullptr) {
    state_ = State::greeting;
    flush();
  } else {
    begin_flushing();  // The session was closed in the meantime.
  }
}

void TcpSession::note_address(bool has_worked) {
  if (dialing_ && state_ == State::greeting) dialing_->note(has_worked);
  dialing_.reset();
}

SocketBacklog* TcpSession::backlog() const {
  const bool is_between_members = !peer().members.empty() && !is_deferrable(priority_);
  if (context_.counters.sessions.get() < SocketBacklog::sessions_min || state_ != State::open ||
      is_busy_lane() || lane_ == runtime::Lane::uplink || is_between_members)
    return nullptr;
  const bool has_pings = lane_ == runtime::Lane::agent || lane_ == runtime::Lane::standby;
  return has_pings ? &context_.agents_backlog : &context_.requests_backlog;
}

bool TcpSession::enter_backlog() {
  SocketBacklog* wanted = has_received() ? nullptr : backlog();
  if (wanted == nullptr || !wanted->add(socket_.get(), shared_from_this())) return false;
  watcher_ = wanted;
  socket_.stop_watching();
  return true;
}

void TcpSession::wait_readable() {
  if (watcher_ != nullptr || enter_backlog()) return;
  auto read = [self = shared_from_this()](const asio::error_code&) {
    if (self->enter_backlog()) return;
    if (self->state_ != State::greeting || !self->tls_) return self->on_readable();
    self->queue_handshake_step();
  };
  if (!has_received()) return socket_.wait_readable(std::move(read));
  asio::post(context_.io, [read] { read({}); });
}

// Reads once, into the buffer that all sessions share. So no session can starve the others, and an
// idle session needs no memory.
void TcpSession::on_readable() {
  if (state_ == State::failing || state_ == State::over) return;
  auto& buffer = context_.read_buffer;
  ssize_t size = has_received() ? take_received(buffer)
                                : ::recv(socket_.get(), buffer.data(), buffer.size(), 0);
  if (size > 0) {
    context_.counters.bytes_received.add(static_cast<std::uint64_t>(size));
    ByteView bytes(buffer.data(), static_cast<std::size_t>(size));
    tls_ ? on_cipher(bytes) : on_bytes(bytes);
  } else if (size == 0) {
    fail(reasons::session_closed(to_string(peer_)).as(Errc::closed, Outcome::maybe));
  } else if (errno != EAGAIN && errno != EINTR) {
    fail({Errc::unreachable, "lost " + to_string(peer_) + ": " + describe_errno(errno),
          Outcome::maybe});
  }
  if (state_ != State::over) wait_readable();
}

void TcpSession::on_bytes(ByteView bytes) {
  if (state_ == State::greeting) {
    std::size_t take = std::min(wire::preamble_size - preamble_.size(), bytes.size());
    preamble_.append(bytes.substr(0, take));
    bytes.remove_prefix(take);
    // Do not wait for more bytes if these can't become a preamble.
    bool is_hopeless = !ByteView("CLU1").starts_with(ByteView(preamble_).substr(0, 4));
    if (is_hopeless && !tls_ && wire::is_tls(preamble_)) return on_stranger();
    if (preamble_.size() < wire::preamble_size && !is_hopeless) return;
    auto preamble = wire::decode_preamble(preamble_);
    if (!preamble) return drop_garbage(preamble.error());
    on_preamble(*preamble);
  }
  if (state_ == State::open) on_frames(bytes);
}

void TcpSession::on_preamble(const wire::Preamble& preamble) {
  auto expected_side = is_dialed() ? wire::Side::acceptor : wire::Side::dialer;
  if (preamble.side != expected_side) {
    return drop_garbage({Errc::protocol, "the peer's preamble is of the wrong side"});
  }
  if (hosted_ && !admit_hosted(is_dialed() ? lane_ : runtime::Lane{preamble.lane})) return;
  timer_.cancel();
  ++timer_round_;
  if (is_dialed()) {
    if (preamble.lane != static_cast<std::uint8_t>(lane_)) {
      return fail({Errc::unsupported, to_string(peer_) + " does not serve lane " +
                                          std::to_string(static_cast<int>(lane_))});
    }
    note_address(true);
    state_ = State::open;
    return handler_->on_open(id_, peer_);
  }

  lane_ = static_cast<runtime::Lane>(preamble.lane);
  if (tls_ && is_busy_lane()) tls_->keep_buffers();
  const bool is_unverified = tls_ && tls_->is_enrollment();
  if (is_unverified) reader_ = wire::FrameReader(unverified_message_max);
  const bool may_use_lane =
      preamble.lane != 0 && is_unverified == (lane_ == runtime::Lane::enrollment);
  handler_ = may_use_lane ? context_.find_handler(listener_, lane_) : nullptr;
  if (peer().is_anonymous) {
    reader_ = wire::FrameReader(anonymous_message_max);
    if (handler_ != nullptr && handler_->accepts_anonymous())
      counted_ = context_.count_anonymous(peer_.host);
    if (!counted_) handler_ = nullptr;
  }
  auto reply = wire::encode_preamble({.lane = handler_ == nullptr ? std::uint8_t{0} : preamble.lane,
                                      .side = wire::Side::acceptor});
  queue_.push_raw(ByteView(reply.data(), reply.size()));
  if (handler_ == nullptr) {
    context_.counters.refused.add();
    context_.logger.debug("session refused", "peer", peer_, "lane",
                          static_cast<int>(preamble.lane));
    context_.forget(id_);
    return begin_flushing();
  }
  state_ = State::open;
  is_flush_due_ = true;
  context_.flush_later(shared_from_this());
  handler_->on_open(id_, peer_);
}

void TcpSession::on_frames(ByteView bytes) {
  auto payloads = std::exchange(context_.payloads, {});
  const std::size_t buffered_before = reader_.buffered_bytes();
  auto outcome = reader_.feed(bytes, payloads);
  context_.counters.frames_received.add(payloads.size());
  for (auto& payload : payloads) {
    // The handler has closed the session, perhaps through a message that it sent.
    if (state_ != State::open) break;
    handler_->on_message(id_, std::move(payload));
  }
  payloads.clear();
  context_.payloads = std::move(payloads);
  if (!outcome && state_ == State::open) drop_garbage(outcome.error());
  if (state_ == State::open) watch_incomplete(buffered_before);
}

// The reader's buffer keeps growing only while one message stays incomplete.
void TcpSession::watch_incomplete(std::size_t buffered_before) {
  const std::size_t buffered = reader_.buffered_bytes();
  if (buffered == 0) return;
  const Time now = steady_now();
  if (buffered_before == 0 || buffered < buffered_before) incomplete_since_ = now;
  if (now - incomplete_since_ < runtime::slow_message_interval) return;
  incomplete_since_ = now;
  handler_->on_slow_message(id_);
}

void TcpSession::flush() {
  is_flush_due_ = false;
  if (!is_connected_ || is_blocked_ || is_mute_) return;
  if (state_ == State::failing || state_ == State::over) return;
  if (tls_ ? !flush_tls() : !flush_plain()) return;
  if (state_ != State::flushing || !queue_.is_empty()) return;
  ::shutdown(socket_.get(), SHUT_WR);
  state_ = State::lingering;
  set_timer(context_.options.linger_timeout);
}

bool TcpSession::flush_plain() {
  std::array<iovec, 256> pieces;
  while (!queue_.is_empty()) {
    msghdr message{};
    message.msg_iov = pieces.data();
    message.msg_iovlen = queue_.gather(pieces);
    ssize_t size = ::sendmsg(socket_.get(), &message, MSG_NOSIGNAL);
    if (size >= 0) {
      on_sent(size);
      queue_.consume(static_cast<std::size_t>(size));
    } else if (errno != EINTR) {
      on_blocked(errno);
      return false;
    }
  }
  return true;
}

void TcpSession::on_sent(ssize_t size) {
  context_.counters.bytes_sent.add(static_cast<std::uint64_t>(size));
  if (is_watched_ || is_local()) return;
  is_watched_ = true;
  context_.watch_acks(weak_from_this());
}

bool TcpSession::is_acknowledged() {
  AckFacts facts;
  if (state_ == State::over || !read_ack_facts(socket_.get(), facts)) {
    acks_.rest();
    is_watched_ = false;
    return true;
  }
  const Duration unanswered = acks_.look(AckWatch::Clock::now(), facts);
  if (unanswered < context_.options.unanswered_max) return false;
  fail({Errc::unreachable,
        "lost " + to_string(peer_) + ": its machine has not answered for " +
            std::to_string(std::chrono::floor<std::chrono::seconds>(unanswered).count()) + " s",
        Outcome::maybe});
  return true;
}

void TcpSession::on_blocked(int number) {
  number == EAGAIN ? wait_writable() : on_write_failed(number);
}

void TcpSession::on_write_failed(int number) {
  is_mute_ = true;
  queue_.clear();
  if (state_ == State::flushing) return finish();
  // Reading will report that the peer is gone, after the data that it sent before.
  if (number == EPIPE || number == ECONNRESET) return;
  fail_later({Errc::unreachable,
              "cannot send to " + to_string(peer_) + ": " + describe_errno(number),
              Outcome::maybe});
}

void TcpSession::wait_writable() {
  const Duration refill = state_ == State::open ? refill_interval_of(socket_.get()) : Duration();
  if (refill > Duration()) set_timer(refill);
  if (std::exchange(is_blocked_, true)) return;
  if (watcher_ != nullptr) return watcher_->wait_writable(socket_.get());
  socket_.wait_writable(
      [self = shared_from_this()](const asio::error_code&) { self->on_writable(); });
}

void TcpSession::on_writable() {
  is_blocked_ = false;
  flush();
}

// Used after our close, or after a refusal: no handler is called any more.
void TcpSession::begin_flushing() {
  state_ = State::flushing;
  if (is_mute_) return finish();
  queued_at_timer_ = queued_bytes();
  set_timer(context_.options.linger_timeout);
  if (!is_flush_due_ && !is_blocked_) {
    is_flush_due_ = true;
    context_.flush_later(shared_from_this());
  }
}

void TcpSession::fail(Error why) {
  if (state_ == State::over) return;
  if (state_ == State::connecting) context_.counters.dials_failed.add();
  note_address(false);
  auto* handler = std::exchange(handler_, nullptr);
  finish();
  context_.forget(id_);
  if (handler != nullptr) handler->on_close(id_, why);
}

void TcpSession::part(Error why) {
  note_address(false);
  auto* handler = std::exchange(handler_, nullptr);
  context_.forget(id_);
  begin_flushing();
  if (handler != nullptr) handler->on_close(id_, why);
}

void TcpSession::fail_later(Error why) {
  state_ = State::failing;
  if (watcher_ != nullptr) watcher_->remove(socket_.get());
  queue_.clear();
  asio::post(context_.io, [self = shared_from_this(), why = std::move(why)]() mutable {
    self->fail(std::move(why));
  });
}

void TcpSession::drop_garbage(const Error& why) {
  context_.counters.garbage.add();
  context_.warn("session dropped", peer_, why.context);
  fail({why.code, to_string(peer_) + ": " + why.context, Outcome::maybe});
}

void TcpSession::finish() {
  if (state_ == State::over) return;
  state_ = State::over;
  ++timer_round_;
  timer_.cancel();
  if (watcher_ != nullptr) watcher_->remove(socket_.get());
  socket_.close();
  if (hosted_) hosted_->dial.reset();
  dialing_.reset();
  queue_.clear();
  if (!is_connected_) return;
  context_.counters.sessions.subtract();
  if (!is_dialed()) context_.counters.accepted_sessions.subtract();
}

void TcpSession::set_timer(Duration after) {
  timer_.expires_after(after);
  timer_.async_wait([self = shared_from_this(), round = ++timer_round_](const asio::error_code&) {
    if (self->timer_round_ == round) self->on_timer();
  });
}

void TcpSession::on_timer() {
  auto within = [](Duration time) {
    return " within " + std::to_string(std::chrono::ceil<std::chrono::seconds>(time).count()) +
           " s";
  };
  switch (state_) {
    case State::connecting: {
      if (hosted_ && hosted_->dial) {
        return on_handed(Error{Errc::timed_out, "the host's dial function did not return" +
                                                    within(context_.host_port->dial_timeout())});
      }
      bool is_nameless = dialing_ && dialing_->is_looking_up();
      return fail(
          {Errc::unreachable, "cannot reach " + to_string(peer_) +
                                  (is_nameless ? ": its name was not resolved" : ": no answer") +
                                  within(context_.options.dial_timeout)});
    }
    case State::greeting:
      if (!is_dialed()) {
        bool is_greeted = !tls_ || tls_->is_ready();
        return drop_garbage({Errc::protocol, (is_greeted ? "no preamble" : "no TLS handshake") +
                                                 within(context_.options.preamble_timeout)});
      }
      return fail({Errc::unreachable, to_string(peer_) + " accepts connections and says nothing" +
                                          within(context_.options.dial_timeout)});
    case State::flushing:
      if (queued_bytes() >= queued_at_timer_) return finish();
      queued_at_timer_ = queued_bytes();
      return set_timer(context_.options.linger_timeout);
    case State::lingering: return finish();
    case State::open:
      // The session stays blocked, so later messages need the next refill too.
      if (is_blocked_ && !is_mute_ && (tls_ ? flush_tls() : flush_plain())) wait_writable();
      return;
    case State::failing:
    case State::over: return;
  }
}

}  // namespace cluster::net
