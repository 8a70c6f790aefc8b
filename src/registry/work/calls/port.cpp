#include "registry/work/calls/port.hpp"

#include <string>
#include <utility>

#include "runtime/peer_names.hpp"

namespace cluster::work {
namespace {

constexpr ByteView welcome = "welcome";

}  // namespace

void CallPort::open(runtime::ListenerId listener) {
  if (is_closed_) return;
  listener_ = listener;
  host_.transport().serve(listener, runtime::Lane::calls, this);
}

void CallPort::close() {
  is_closed_ = true;
  while (!ends_.empty()) {
    const auto [session, end] = *ends_.begin();
    hang_up(session);
    if (end.user != nullptr) end.user->on_close(session, *refusal());
  }
  if (listener_)
    host_.transport().serve(std::exchange(listener_, {}), runtime::Lane::calls, nullptr);
}

std::optional<Error> CallPort::refusal() const {
  if (!is_closed_) return std::nullopt;
  return Error{Errc::closed, "the node was closed"};
}

void CallPort::serve(CopyId copy, std::string space, User& callee) {
  callees_[copy] = {&callee, std::move(space)};
}

runtime::SessionId CallPort::dial(const Contact& contact, Hello hello, User& caller) {
  End end{.user = &caller, .hello = std::move(hello)};
  SessionId session;
  if (callees_.contains(contact.copy)) {
    session = SessionId(--last_local_);
    end.twin = SessionId(--last_local_);
    ends_[end.twin] = {.twin = session};
  } else {
    session = host_.transport().dial(contact.endpoint, runtime::Lane::calls, *this, contact.node);
  }
  const End& added = ends_[session] = std::move(end);
  if (added.twin) send(session, encode(added.hello));
  return session;
}

void CallPort::send(SessionId session, Bytes message) {
  const auto found = ends_.find(session);
  if (found == ends_.end()) return;
  if (const SessionId twin = found->second.twin) {
    return host_.post(lifeline_.guard([this, twin, message = std::move(message)]() mutable {
      on_message(twin, std::move(message));
    }));
  }
  host_.transport().send(session, std::move(message));
}

void CallPort::hang_up(SessionId session) {
  const auto end = ends_.extract(session);
  if (!end) return;
  const SessionId twin = end.mapped().twin;
  if (!twin) return host_.transport().close(session);
  if (is_closed_) return;
  host_.post(lifeline_.guard([this, twin] {
    on_close(twin, {Errc::unreachable, "its `Work` was destroyed"});
  }));
}

bool CallPort::may_work(SessionId session, const std::string& space) const {
  if (ends_.at(session).twin) return true;
  const runtime::PeerIdentity& peer = host_.transport().peer(session);
  return !peer.is_authenticated || !peer.members.empty() ||
         runtime::work_space_in(peer.names) == space;
}

void CallPort::on_open(SessionId session, const Endpoint& address) {
  if (const auto dialed = ends_.find(session); dialed != ends_.end()) {
    const Hello& hello = dialed->second.hello;
    if (may_work(session, hello.space)) return send(session, encode(hello));
    User& caller = *dialed->second.user;
    hang_up(session);
    return caller.on_close(session, {Errc::permission, to_string(address) + " has another space"});
  }
  const runtime::PeerIdentity& peer = host_.transport().peer(session);
  if (peer.is_authenticated && peer.members.empty() && !runtime::work_space_in(peer.names))
    return host_.transport().close(session);
  ends_[session] = {};
}

void CallPort::on_message(SessionId session, Bytes message) {
  const auto found = ends_.find(session);
  if (found == ends_.end()) return;
  End& end = found->second;
  if (end.is_open) return end.user->on_message(session, message);
  on_first_message(session, end, message);
}

void CallPort::on_first_message(SessionId session, End& end, const Bytes& message) {
  if (User* caller = end.user) {
    end.is_open = message.view() == welcome;
    if (end.is_open) return caller->on_open(session, end.hello);
    hang_up(session);
    return caller->on_close(session, {Errc::protocol, "it does not speak the protocol of calls"});
  }
  const auto hello = decode_hello(message.view());
  const auto callee = hello ? callees_.find(hello->wanted) : callees_.end();
  if (callee == callees_.end() || !may_work(session, callee->second.space)) return hang_up(session);
  end.user = callee->second.user;
  end.is_open = true;
  send(session, Bytes(welcome));
  end.user->on_open(session, *hello);
}

void CallPort::on_close(SessionId session, const Error& why) {
  const auto end = ends_.extract(session);
  if (end && end.mapped().user != nullptr) end.mapped().user->on_close(session, why);
}

}  // namespace cluster::work
