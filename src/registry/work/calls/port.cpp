#include "registry/work/calls/port.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "replog/open.hpp"

namespace cluster::work {
namespace {

constexpr ByteView welcome = "welcome";

}  // namespace

void CallPort::open(Log& log) {
  if (is_closed_) return;
  log_ = &log;
  host_.transport().serve(replog::listener_of(log), runtime::Lane::calls, this);
}

void CallPort::close() {
  is_closed_ = true;
  while (!ends_.empty()) {
    const auto [session, end] = *ends_.begin();
    hang_up(session);
    if (end.user != nullptr) end.user->on_close(session, *refusal());
  }
  if (Log* log = std::exchange(log_, nullptr))
    host_.transport().serve(replog::listener_of(*log), runtime::Lane::calls, nullptr);
}

std::optional<Error> CallPort::refusal() const {
  if (!is_closed_) return std::nullopt;
  return Error{Errc::closed, "the node was closed"};
}

void CallPort::serve(CopyId copy, User* callee) {
  if (callee != nullptr) {
    callees_[copy] = callee;
  } else {
    callees_.erase(copy);
  }
}

Result<runtime::SessionId> CallPort::dial(NodeId member, Hello hello, User& caller) {
  const auto all = log_ != nullptr ? log_->members() : cluster::Members();
  const auto found = std::ranges::find(all.members, member, &MemberInfo::id);
  if (found == all.members.end())
    return Error{Errc::unreachable, "its node is no member of the log"};
  End end{.user = &caller, .hello = std::move(hello)};
  SessionId session;
  if (member == log_->self()) {
    session = SessionId(--last_local_);
    end.twin = SessionId(--last_local_);
    ends_[end.twin] = {.twin = session};
  } else {
    session = host_.transport().dial(found->endpoint, runtime::Lane::calls, *this, member);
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

void CallPort::on_open(SessionId session, const Endpoint&) {
  if (const auto dialed = ends_.find(session); dialed != ends_.end())
    return send(session, encode(dialed->second.hello));
  const runtime::PeerIdentity& peer = host_.transport().peer(session);
  if (peer.is_authenticated && peer.members.empty()) return host_.transport().close(session);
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
  if (callee == callees_.end()) return hang_up(session);
  end.user = callee->second;
  end.is_open = true;
  send(session, Bytes(welcome));
  callee->second->on_open(session, *hello);
}

void CallPort::on_close(SessionId session, const Error& why) {
  const auto end = ends_.extract(session);
  if (end && end.mapped().user != nullptr) end.mapped().user->on_close(session, why);
}

}  // namespace cluster::work
