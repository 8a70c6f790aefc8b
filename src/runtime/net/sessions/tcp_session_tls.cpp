// The TLS part of a session: received data passes through the TLS stream before it is read, and
// queued data before it is sent.
#include <poll.h>

#include <cerrno>
#include <utility>

#include "base/reasons/reasons.hpp"
#include "runtime/net/sessions/tcp_session.hpp"

namespace cluster::net {
namespace {

// A fatal alert "unexpected message". A peer that speaks plain text to a TLS port gets it, so that
// it can inform its user.
constexpr ByteView tls_alert("\x15\x03\x03\x00\x02\x02\x0a", 7);

bool has_peer_hung_up(int socket) {
  pollfd watched{.fd = socket, .events = POLLRDHUP, .revents = 0};
  return ::poll(&watched, 1, 0) > 0;
}

}  // namespace

// Before the connection exists, the peer is unknown.
const runtime::PeerIdentity& TcpSession::peer() const {
  static const runtime::PeerIdentity anyone{.is_authenticated = false, .names = {}, .members = {}};
  if (hosted_ && hosted_->identity) return *hosted_->identity;
  return tls_ ? tls_->peer() : anyone;
}

Result<void> TcpSession::begin_tls() {
  if (is_local()) return {};
  OpensslUse use;
  if (!use) return Error{Errc::closed, "this process is exiting"};
  auto security = context_.security();
  if (!security) return std::move(security).error();
  if (*security == nullptr) return {};
  if (is_dialed()) {
    WantedPeer wanted{.endpoint = peer_,
                      .lane = lane_,
                      .member = member_,
                      .priority = priority_,
                      .may_resume = context_.options.resumes_tls};
    tls_ =
        std::make_unique<TlsStream>(*std::move(security), context_.cipher_spare, std::move(wanted));
  } else {
    tls_ = std::make_unique<TlsStream>(*std::move(security), context_.cipher_spare);
    tls_->allow_enrollment();
  }
  if (is_busy_lane()) tls_->keep_buffers();
  return {};
}

void TcpSession::queue_handshake_step() {
  const auto self = shared_from_this();
  if (is_dialed() || is_opened_)
    return context_.continue_handshake_later([self] { self->on_readable(); });
  constexpr std::size_t hello_size_max = 4096;
  char* buffer = context_.read_buffer.data();
  const ssize_t size = ::recv(socket_.get(), buffer, hello_size_max, MSG_PEEK);
  if (size == 0 && !has_received()) return on_readable();  // The dialer has given up.
  const ByteView peeked(buffer, size > 0 ? static_cast<std::size_t>(size) : 0);
  priority_ = priority_of_client_hello(has_received() ? ByteView(hosted_->received) : peeked);
  context_.shake_hands_later(priority_, [self](bool is_late) {
    if (is_late && self->state_ == State::greeting) self->turn_away();
    self->on_readable();
  });
}

// Spends no handshake on a dialer that has given up, or that can be told to come back.
void TcpSession::turn_away() {
  if (is_deferrable(priority_)) {
    context_.counters.tls_deferred.add();
    tls_->say_raw(busy_alert);
    part({Errc::overloaded, "there was no time for the handshake"});
  } else if (has_peer_hung_up(socket_.get())) {
    fail(reasons::session_closed(to_string(peer_)).as(Errc::closed, Outcome::not_applied));
  }
}

void TcpSession::on_cipher(ByteView cipher) {
  if (tls_->is_over() || state_ == State::lingering) return;
  if (!is_opened_ && cipher.front() == 'C') return on_stranger();
  if (!is_opened_ && is_dialed() && cipher == busy_alert) {
    note_address(true);
    return fail({Errc::overloaded, to_string(peer_) + " is busy with other connections"});
  }
  is_opened_ = true;
  auto& buffer = context_.plain_buffer;
  for (bool has_more = true; has_more;) {
    bool was_ready = tls_->is_ready();
    auto received = tls_->receive(std::exchange(cipher, {}), buffer);
    if (!was_ready && tls_->is_ready()) on_secured();
    if (end_if_revoked()) return;
    has_more = received.has_more;
    if (received.plain_size > 0) on_bytes(ByteView(buffer.data(), received.plain_size));
    if (state_ == State::failing || state_ == State::over) return;
    if (received.failure) return on_tls_failed(*received.failure);
    bool has_words = !was_ready && tls_->is_ready() && !queue_.is_empty();
    if ((has_words || !tls_->unsent().empty()) && !is_blocked_) flush();
  }
}

bool TcpSession::end_if_revoked() {
  if (!tls_ || state_ == State::over) return false;
  const std::string why = context_.tls()->revocation_of(*tls_);
  if (why.empty()) return false;
  context_.warn("session closed", peer_, why);
  fail({Errc::closed, "closed the session with " + to_string(peer_) + ": " + why, Outcome::maybe,
        reasons::session_closed(to_string(peer_)).reason});
  return true;
}

void TcpSession::on_secured() {
  context_.counters.tls_handshakes.add();
  if (tls_->is_resumed()) context_.counters.tls_resumed.add();
  const auto& names = tls_->peer().names;
  context_.logger.debug("peer authenticated", "peer", peer_, "certificate",
                        names.empty() ? std::string("no name") : names.front(), "resumed",
                        tls_->is_resumed());
}

void TcpSession::on_tls_failed(const Error& why) {
  // An acceptor's rejection of a dialer's certificate arrives when the dialer already considers the
  // handshake finished.
  bool is_handshake = state_ == State::greeting || !tls_->is_ready();
  (is_handshake ? context_.counters.tls_failed : context_.counters.garbage).add();
  context_.warn(is_handshake ? "handshake failed" : "session dropped", peer_, why.context);
  queue_.clear();
  part({why.code, "no trust between us and " + to_string(peer_) + ": " + why.context,
        is_handshake ? Outcome::not_applied : Outcome::maybe});
}

void TcpSession::on_stranger() {
  context_.counters.tls_failed.add();
  queue_.clear();
  std::string why = tls_ ? "it speaks plain text, and here TLS is required (did it start with "
                           "--insecure?)"
                         : "it speaks TLS, and here is plain text (--insecure); both ends must use "
                           "certificates (--certs DIR), or neither";
  // This lets the other end report the same problem.
  if (tls_) {
    tls_->say_raw(tls_alert);
  } else if (!is_dialed()) {
    auto refusal = wire::encode_preamble({.lane = 0, .side = wire::Side::acceptor});
    queue_.push_raw(ByteView(refusal.data(), refusal.size()));
  }
  context_.warn("handshake failed", peer_, why);
  part({Errc::protocol, to_string(peer_) + ": " + why});
}

bool TcpSession::flush_tls() {
  for (bool is_ended = false;;) {
    if (tls_->is_ready() && !tls_->is_over()) {
      if (auto encrypted = tls_->encrypt(queue_); !encrypted) {
        fail_later(std::move(encrypted).error());
        return false;
      }
    }
    if (tls_->unsent().empty()) {
      if (state_ != State::flushing || !queue_.is_empty() || is_ended) return true;
      tls_->end();
      is_ended = true;
      continue;
    }
    ByteView unsent = tls_->unsent();
    ssize_t size = ::send(socket_.get(), unsent.data(), unsent.size(), MSG_NOSIGNAL);
    if (size >= 0) {
      on_sent(size);
      tls_->sent(static_cast<std::size_t>(size));
    } else if (errno != EINTR) {
      on_blocked(errno);
      return false;
    }
  }
}

}  // namespace cluster::net
