// The part of a session that deals with a socket of the host (cluster/connections.hpp).
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "runtime/net/sessions/host_port.hpp"
#include "runtime/net/sessions/tcp_session.hpp"

namespace cluster::net {

std::shared_ptr<TcpSession> TcpSession::accept(SessionContext& context, runtime::SessionId id,
                                               runtime::ListenerId listener, HandedSocket handed) {
  std::shared_ptr<TcpSession> session(new TcpSession(context, id, handed.address));
  session->hosted_ = std::make_unique<Hosted>();
  session->hosted_->received = std::move(handed.received);
  session->hosted_->peer = handed.peer;
  return session->begin_accepted(listener, std::move(handed.socket)) ? session : nullptr;
}

void TcpSession::connect_by_host() {
  // A closed session may outlive its transport, while the node thread runs its last callbacks.
  auto ticket = context_.host_port->dial(
      peer_, member_, context_.lifeline.guard([this](Result<HandedSocket> handed) {
        on_handed(std::move(handed));
      }));
  if (!ticket) return on_handed(std::move(ticket).error());
  hosted_ = std::make_unique<Hosted>();
  hosted_->dial = *std::move(ticket);
  set_timer(context_.host_port->dial_timeout());
}

void TcpSession::on_handed(Result<HandedSocket> handed) {
  if (state_ != State::connecting) return;
  if (!handed) {
    const Error& why = handed.error();
    const bool needs_repair = why.code == Errc::permission || why.code == Errc::invalid_argument;
    if (needs_repair) context_.warn("dial failed", peer_, why.context);
    return on_socket(Error{needs_repair ? why.code : Errc::unreachable,
                           "cannot reach " + to_string(peer_) + ": " + why.context});
  }
  *hosted_ = {.received = std::move(handed->received),
              .peer = handed->peer,
              .address = std::move(handed->address)};
  WatchedSocket socket(context_.io);
  if (!socket.watch(std::move(handed->socket)))
    return on_socket(Error{Errc::unreachable, "the socket cannot be watched"});
  set_timer(context_.options.dial_timeout);
  on_socket(std::move(socket));
}

ssize_t TcpSession::take_received(std::vector<char>& buffer) {
  std::string& received = hosted_->received;
  const std::size_t size = received.copy(buffer.data(), buffer.size());
  received.erase(0, size);
  if (received.empty()) received.shrink_to_fit();
  return static_cast<ssize_t>(size);
}

bool TcpSession::admit_hosted(runtime::Lane lane) {
  auto identity = narrow_identity(peer(), hosted_->peer, lane);
  if (!identity) {
    context_.counters.refused.add();
    context_.warn("session refused", peer_, identity.error().context);
    fail({Errc::permission, to_string(peer_) + ": " + identity.error().context});
    return false;
  }
  hosted_->identity = *std::move(identity);
  return true;
}

}  // namespace cluster::net
