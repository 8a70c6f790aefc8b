#include "runtime/net/sessions/tcp_transport.hpp"

#include <openssl/ssl.h>
#include <unistd.h>

#include <cerrno>
#include <utility>
#include <vector>

#include "base/check.hpp"
#include "cluster/text.hpp"
#include "runtime/net/sessions/host_port.hpp"
#include "runtime/net/tls/tls_peer.hpp"
#include "runtime/net/unix_socket.hpp"

namespace cluster::net {

TcpTransport::TcpTransport(NodeLoop& loop, const Logger& logger, const Security& security,
                           TcpOptions options, HostPort* host_port)
    : context_(
          loop, options, security, logger.with_part("net"),
          [this](runtime::ListenerId listener, runtime::Lane lane) {
            return find_handler(listener, lane);
          },
          [this](runtime::SessionId id) { sessions_.erase(id); }) {
  context_.host_port = host_port;
  watch_revocations();
}

TcpTransport::~TcpTransport() {
  context_.flush_now();
  context_.agents_backlog.flush_now();
  context_.requests_backlog.flush_now();
  for (auto& [id, session] : sessions_) session->abandon();
  for (auto& [id, listener] : listeners_) {
    listener->is_open = false;
    listener->socket.close();
    if (is_hosted(listener->endpoint)) context_.host_port->stop_listening(listener->endpoint);
  }
}

Result<Descriptor> TcpTransport::open_socket(const Endpoint& endpoint) {
  if (auto path = unix_path(endpoint)) return open_unix_listener(*path);
  auto security = context_.security();
  if (!security) {
    return Error{security.error().code,
                 "cannot listen on " + to_string(endpoint) + ": " + security.error().context};
  }
  if (*security == nullptr && !is_loopback(endpoint)) {
    context_.logger.warning("plain text on an address that other machines reach", "endpoint",
                            endpoint, "means", "whoever reaches it can run programs");
  }
  return open_listener(endpoint);
}

Result<runtime::ListenerId> TcpTransport::listen(const Endpoint& endpoint) {
  if (is_hosted(endpoint)) return listen_by_host(endpoint);
  auto socket = open_socket(endpoint);
  if (!socket) return std::move(socket).error();
  runtime::ListenerId id{++listener_last_};
  auto listener = std::make_shared<Listener>(id, context_.io);
  listener->endpoint = {.host = endpoint.host, .port = local_endpoint(socket->get()).port};
  if (!listener->socket.watch(*std::move(socket))) {
    return Error{Errc::failed,
                 "cannot listen on " + to_string(endpoint) + ": the socket cannot be watched"};
  }
  listeners_.emplace(id, listener);
  wait_acceptable(listener);
  return id;
}

bool TcpTransport::is_hosted(const Endpoint& endpoint) const {
  return context_.host_port != nullptr && !unix_path(endpoint);
}

Result<runtime::ListenerId> TcpTransport::listen_by_host(const Endpoint& endpoint) {
  const auto refusal = [&](const Error& why) {
    return Error{why.code, "cannot listen on " + to_string(endpoint) + ": " + why.context};
  };
  if (const auto security = context_.security(); !security) return refusal(security.error());
  const runtime::ListenerId id{++listener_last_};
  const auto listening = context_.host_port->listen(
      endpoint, [this, id](HandedSocket handed) { accept_handed(id, std::move(handed)); });
  if (!listening) return refusal(listening.error());
  auto listener = std::make_shared<Listener>(id, context_.io);
  listener->endpoint = endpoint;
  listeners_.emplace(id, std::move(listener));
  return id;
}

void TcpTransport::accept_handed(runtime::ListenerId listener, HandedSocket handed) {
  if (context_.counters.accepted_sessions.get() >= context_.options.accepted_max) {
    context_.counters.refused.add();
    return context_.warn("session refused", handed.address,
                         "there are as many sessions as are allowed");
  }
  const auto id = next_session();
  auto session = TcpSession::accept(context_, id, listener, std::move(handed));
  if (session) sessions_.emplace(id, std::move(session));
}

Endpoint TcpTransport::endpoint(runtime::ListenerId id) const {
  auto found = listeners_.find(id);
  return found == listeners_.end() ? Endpoint{} : found->second->endpoint;
}

void TcpTransport::serve(runtime::ListenerId id, runtime::Lane lane,
                         runtime::SessionHandler* handler) {
  auto found = listeners_.find(id);
  if (found == listeners_.end()) return;
  auto& served = found->second->handlers[lane];
  if (served == handler) return;
  served = handler;
  close_sessions([&](const TcpSession& session) { return session.is_of(id, lane); });
}

void TcpTransport::stop_listening(runtime::ListenerId id) {
  auto found = listeners_.find(id);
  if (found == listeners_.end()) return;
  auto listener = std::move(found->second);
  listeners_.erase(found);
  listener->is_open = false;
  if (auto path = unix_path(listener->endpoint)) ::unlink(path->c_str());
  listener->socket.close();
  listener->pause.cancel();
  if (is_hosted(listener->endpoint)) context_.host_port->stop_listening(listener->endpoint);
  close_sessions([&](const TcpSession& session) { return session.is_of(id); });
}

runtime::SessionId TcpTransport::dial(const Endpoint& endpoint, runtime::Lane lane,
                                      runtime::SessionHandler& handler, NodeId member) {
  HandshakePriority priority = HandshakePriority::normal;
  if (lane == runtime::Lane::agent) priority = HandshakePriority::agent;
  if (member || runtime::is_log_lane(lane)) priority = HandshakePriority::member;
  const auto id = next_session();
  sessions_.emplace(id, TcpSession::dial(context_, id, endpoint, lane, handler, member, priority));
  return id;
}

runtime::SessionId TcpTransport::dial_in_background(const Endpoint& endpoint, runtime::Lane lane,
                                                    runtime::SessionHandler& handler) {
  const auto id = next_session();
  sessions_.emplace(id, TcpSession::dial(context_, id, endpoint, lane, handler, NodeId(),
                                         HandshakePriority::background));
  return id;
}

const runtime::PeerIdentity& TcpTransport::peer(runtime::SessionId id) const {
  static const runtime::PeerIdentity nobody;
  auto found = sessions_.find(id);
  return found == sessions_.end() ? nobody : found->second->peer();
}

std::shared_ptr<CertificateSource> TcpTransport::certificate_source() const {
  return uses_tls() ? context_.tls()->source() : nullptr;
}

bool TcpTransport::use_certificates(const std::shared_ptr<CertificateSource>& source) {
  if (!context_.use_certificates(source)) return false;
  watch_revocations();
  return true;
}

// Each read checks its own session. This finds the peers that only listen.
void TcpTransport::watch_revocations() {
  if (!uses_tls() || !certificate_source()->revokes_connections()) return;
  revocation_timer_.expires_after(std::chrono::milliseconds(500));
  revocation_timer_.async_wait(lifeline_.guard([this](const asio::error_code& failure) {
    if (failure) return;
    watch_revocations();
    const auto current = context_.security();
    if (!current || std::exchange(checked_, *current) == *current) return;
    const auto all = sessions_;
    for (const auto& [id, session] : all) session->end_if_revoked();
  }));
}

std::optional<CertificateExpiry> TcpTransport::certificate_expiry(WallTime now) {
  const auto source = certificate_source();
  return source ? expiry_.read(*source, now) : std::nullopt;
}

std::vector<std::string> TcpTransport::own_names() {
  const auto security = context_.security();
  X509* own = security && *security ? SSL_CTX_get0_certificate((*security)->get()) : nullptr;
  return own == nullptr ? std::vector<std::string>() : identity_of(own).names;
}

std::string TcpTransport::local_host(runtime::SessionId id) const {
  auto found = sessions_.find(id);
  return found == sessions_.end() ? std::string() : found->second->local_host();
}

bool TcpTransport::send(runtime::SessionId id, Bytes message) {
  return send_split(id, {std::move(message)});
}

bool TcpTransport::send_split(runtime::SessionId id, SplitBytes message) {
  auto found = sessions_.find(id);
  return found != sessions_.end() && found->second->send(std::move(message));
}

std::size_t TcpTransport::queued_bytes(runtime::SessionId id) const {
  auto found = sessions_.find(id);
  return found == sessions_.end() ? 0 : found->second->queued_bytes();
}

std::size_t TcpTransport::bytes_in_transit(runtime::SessionId id) const {
  auto found = sessions_.find(id);
  return found == sessions_.end() ? 0 : found->second->bytes_in_transit();
}

void TcpTransport::close(runtime::SessionId id) {
  auto found = sessions_.find(id);
  if (found == sessions_.end()) return;
  auto session = found->second;  // The call removes the session from the table.
  session->close();
}

Metrics TcpTransport::metrics() const { return context_.counters.metrics(); }

runtime::SessionHandler* TcpTransport::find_handler(runtime::ListenerId id,
                                                    runtime::Lane lane) const {
  auto listener = listeners_.find(id);
  if (listener == listeners_.end()) return nullptr;
  auto handler = listener->second->handlers.find(lane);
  return handler == listener->second->handlers.end() ? nullptr : handler->second;
}

void TcpTransport::wait_acceptable(const std::shared_ptr<Listener>& listener) {
  listener->socket.wait_readable([this, listener](const asio::error_code&) {
    if (listener->is_open) accept_some(listener);
  });
}

// Accepts a limited number of connections per turn, so that open sessions get their turns.
void TcpTransport::accept_some(const std::shared_ptr<Listener>& listener) {
  for (int portion = 0; portion < 64; ++portion) {
    if (context_.counters.accepted_sessions.get() >= context_.options.accepted_max) {
      return pause_accepting(listener, "there are as many sessions as are allowed");
    }
    auto [socket, number] = accept_connection(listener->socket.get());
    if (number == 0) {
      auto id = next_session();
      auto session = TcpSession::accept(context_, id, listener->id, std::move(socket));
      if (session) sessions_.emplace(id, std::move(session));
    } else if (number == EAGAIN) {
      break;
    } else if (number != EINTR && number != ECONNABORTED) {
      // This is mostly EMFILE. The connection stays in the backlog, and retrying immediately would
      // spin.
      return pause_accepting(listener, describe_errno(number));
    }
  }
  wait_acceptable(listener);
}

void TcpTransport::pause_accepting(const std::shared_ptr<Listener>& listener,
                                   const std::string& why) {
  context_.counters.accept_pauses.add();
  context_.warn("accepting paused", listener->endpoint, why);
  listener->pause.expires_after(context_.options.accept_pause);
  listener->pause.async_wait([this, listener](const asio::error_code&) {
    if (listener->is_open) accept_some(listener);
  });
}

template <class Predicate>
void TcpTransport::close_sessions(Predicate is_meant) {
  std::vector<std::shared_ptr<TcpSession>> meant;
  for (const auto& [id, session] : sessions_) {
    if (is_meant(*session)) meant.push_back(session);
  }
  for (const auto& session : meant) session->close();
}

}  // namespace cluster::net
