#include "master/operator/request_listener.hpp"

#include <utility>
#include <vector>

#include "api/model/caller.hpp"
#include "api/wire/member_messages.hpp"

namespace cluster::operators {
namespace {

using runtime::SessionId;

// Returns the name that the audit trail records with a change: that of the certificate, or else the
// address.
std::string name_of(const runtime::PeerIdentity& identity, const Endpoint& peer) {
  for (const std::string& name : identity.names) {
    if (name.starts_with("cluster:")) return name;
  }
  return identity.names.empty() ? to_string(peer) : identity.names.front();
}

Bytes encode_response(std::uint64_t request, wire::AdminBody body) {
  Bytes bytes = wire::encode(wire::AdminMessage{request, std::move(body)});
  if (bytes.size() <= runtime::message_size_max) return bytes;
  return wire::encode(
      wire::AdminMessage{request, failure(Errc::too_large, "the answer is too large to be sent")});
}

}  // namespace

RequestListener::RequestListener(runtime::Host& host, runtime::ListenerId listener, Handler handler,
                                 ListenerLimits limits, TakeShare take_share)
    : host_(host),
      listener_(listener),
      handler_(std::move(handler)),
      limits_(limits),
      take_share_(std::move(take_share)) {
  alarm_ = host_.make_alarm([this] { close_silent(); });
  alarm_->set(host_.now() + limits_.silence_max);
  host_.transport().serve(listener_, runtime::Lane::admin, this);
}

RequestListener::~RequestListener() {
  host_.transport().serve(listener_, runtime::Lane::admin, nullptr);
}

void RequestListener::on_open(SessionId id, const Endpoint& peer) {
  adopt(id, host_.transport().peer(id), peer);
}

void RequestListener::adopt(SessionId id, const runtime::PeerIdentity& identity,
                            const Endpoint& peer) {
  const Caller caller = caller_of_session(identity, peer.host);
  const Result<registry::ShareHold> share =
      take_share_ ? take_share_(caller) : registry::ShareHold();
  if (sessions_.size() >= limits_.sessions_max) {
    ++counts_.sessions_refused;
    return host_.transport().close(id);
  }
  sessions_[id] = {.who = name_of(identity, peer),
                   .caller = caller,
                   .is_plain = !identity.is_authenticated,
                   .heard = host_.now(),
                   .share = share ? *share : nullptr};
}

void RequestListener::on_close(SessionId id, const Error&) {
  refused_.erase(id);
  const auto closed = sessions_.extract(id);
  if (closed) closed.mapped().gone.request_stop();
}

void RequestListener::on_message(SessionId id, Bytes bytes) {
  auto session = sessions_.find(id);
  if (session == sessions_.end()) return;
  session->second.heard = host_.now();
  auto message =
      bytes.size() > limits_.message_size_max
          ? Result<wire::AdminMessage>(Errc::too_large,
                                       "a request of " + std::to_string(bytes.size()) + " bytes")
          : wire::decode_admin_message(bytes.view());
  if (!message) {
    ++counts_.protocol_errors;
    host_.transport().send(id, encode_response(0, wire::Failure{std::move(message).error()}));
    host_.transport().close(id);
    return on_close(id, {});
  }
  // A session beyond its share stays at least until its first request, which is told why.
  if (take_share_ && !session->second.share) {
    const auto share = take_share_(session->second.caller);
    if (!share) {
      if (refused_.insert(id).second) ++counts_.sessions_refused;
      host_.transport().send(id, encode_response(message->id, failure(share.error())));
      // A client that retries would report the closed session instead of the refusal.
      constexpr std::size_t refused_sessions_max = 16;
      if (refused_.size() <= refused_sessions_max) return;
      host_.transport().close(id);
      return on_close(id, {});
    }
    session->second.share = *share;
    refused_.erase(id);
  }
  ++counts_.requests;
  ++session->second.open;
  Reply reply = reply_to(id, message->id);
  if (session->second.open > limits_.requests_max) {
    ++counts_.refused;
    return reply(failure(Errc::overloaded, "too many requests are open on this connection"));
  }
  // Each waiting client pings, and ignores the contents of the response.
  if (message->id == 0 && message->body.is<wire::GetStatus>()) return reply(wire::Done{});
  Caller caller = session->second.caller;
  caller.token = std::move(message->token);
  handler_({.body = std::move(message->body),
            .who = session->second.who,
            .cancel = session->second.gone.get_token(),
            .at = std::move(message->at),
            .caller = std::move(caller),
            .is_plain = session->second.is_plain,
            .guard = std::move(message->guard).value_or(wire::ChangeGuard()),
            .at_agent = std::move(message->at_agent),
            .is_for_home = message->is_for_home},
           std::move(reply));
}

// Encodes the response on the thread that has it, because a long list takes a while.
Reply RequestListener::reply_to(SessionId session, std::uint64_t request) {
  auto respond_here =
      lifeline_.guard([this, session](Bytes response) { respond(session, std::move(response)); });
  return [&host = host_, request, respond_here](wire::AdminBody body) mutable {
    Bytes response = encode_response(request, std::move(body));
    if (host.on_node_thread()) return respond_here(std::move(response));
    host.post([respond_here, response = std::move(response)]() mutable {
      respond_here(std::move(response));
    });
  };
}

void RequestListener::respond(SessionId id, Bytes response) {
  auto session = sessions_.find(id);
  if (session == sessions_.end()) return;
  --session->second.open;
  session->second.heard = host_.now();
  host_.transport().send(id, std::move(response));  // This may close the session.
}

void RequestListener::close_silent() {
  std::vector<SessionId> silent;
  for (const auto& [id, session] : sessions_) {
    const bool is_idle = session.open == 0 && session.heard + limits_.silence_max <= host_.now();
    if (is_idle) silent.push_back(id);
  }
  for (SessionId id : silent) {
    host_.transport().close(id);
    on_close(id, {});
  }
  alarm_->set(host_.now() + limits_.silence_max / 4);
}

}  // namespace cluster::operators
