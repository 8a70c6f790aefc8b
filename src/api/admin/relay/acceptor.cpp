#include "api/admin/relay/acceptor.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "api/model/caller.hpp"

namespace cluster::relay {
namespace {

// Clients ping every few seconds, and try to resume for 30 seconds.
constexpr Duration client_silence_max = std::chrono::minutes(2);
constexpr Duration resume_wait = std::chrono::seconds(35);
// The leader waits four seconds for an agent, so a dial that hangs must not use them up.
constexpr Duration detour_after = std::chrono::seconds(1);
constexpr Duration expiry_interval = std::chrono::seconds(5);

}  // namespace

class Acceptor::DirectLane final : public runtime::SessionHandler {
 public:
  DirectLane(Acceptor& owner, Bytes greeting) : owner_(owner), greeting_(std::move(greeting)) {}

  bool accepts_anonymous() const override { return true; }
  void on_open(SessionId session, const Endpoint& peer) override {
    if (!greeting_.empty()) owner_.send(session, greeting_);
    const runtime::PeerIdentity& identity = owner_.host_.transport().peer(session);
    owner_.handler_.on_open(session, caller_of_session(identity, to_string(peer)));
  }
  void on_message(SessionId session, Bytes message) override {
    owner_.handler_.on_message(session, std::move(message));
  }
  void on_close(SessionId session, const Error& why) override {
    owner_.handler_.on_close(session, why);
  }

 private:
  Acceptor& owner_;
  const Bytes greeting_;
};

Acceptor::Acceptor(runtime::Host& host, ClientHandler& handler)
    : host_(host), handler_(handler), alarm_(host.make_alarm([this] { expire(); })) {}

Acceptor::~Acceptor() { stop(); }

void Acceptor::serve(runtime::ListenerId listener, const AgentId& self) {
  listener_ = listener;
  lanes_[runtime::Lane::admin] = std::make_unique<DirectLane>(*this, Bytes());
  lanes_[runtime::Lane::agent_admin] =
      std::make_unique<DirectLane>(*this, Bytes(ByteView(self.value())));
  for (const auto& [lane, handler] : lanes_) host_.transport().serve(listener, lane, handler.get());
}

void Acceptor::attach(const Endpoint& master, Ticket ticket, const std::optional<Endpoint>& home) {
  const SessionId session = host_.transport().dial(master, runtime::Lane::relay, *this);
  const Time expires = host_.now() + (home ? detour_after : resume_wait);
  attaching_[session] = {.ticket = ticket, .expires = expires, .home = home};
  wake_by(expires);
}

// The first dial continues. The ticket is valid once, so the slower session is refused.
bool Acceptor::try_home(SessionId session) {
  const auto found = attaching_.find(session);
  if (found == attaching_.end()) return false;
  const std::optional<Endpoint> home = std::exchange(found->second.home, std::nullopt);
  if (!home) return false;
  found->second.expires = host_.now() + resume_wait;
  attach(*home, found->second.ticket);
  return true;
}

void Acceptor::wake_by(Time at) {
  wakes_at_ = std::min({wakes_at_, at, host_.now() + expiry_interval});
  alarm_->set(wakes_at_);
}

void Acceptor::stop() {
  for (const auto& [lane, handler] : lanes_) host_.transport().serve(listener_, lane, nullptr);
  while (!attaching_.empty()) hang_up(attaching_.begin()->first);
  while (!relayed_.empty()) close(relayed_.begin()->first);
}

void Acceptor::send(SessionId connection, Bytes message) {
  const auto relayed = relayed_.find(connection);
  if (relayed == relayed_.end()) {
    host_.transport().send(connection, std::move(message));
    return;
  }
  const auto queued = relayed->second.channel.send(message);
  if (queued) return flush(relayed->second);
  close(connection);
  host_.post(lifeline_.guard(
      [this, connection, why = queued.error()] { handler_.on_close(connection, why); }));
}

void Acceptor::close(SessionId connection) {
  const auto relayed = relayed_.extract(connection);
  hang_up(relayed ? relayed.mapped().session : connection);
}

void Acceptor::on_open(SessionId session, const Endpoint&) {
  host_.transport().send(session, encode(Attach{attaching_.at(session).ticket}));
}

void Acceptor::on_message(SessionId session, Bytes bytes) {
  const auto message = decode(bytes);
  if (attaching_.erase(session) > 0) {
    const auto* joined = message ? std::get_if<Joined>(&*message) : nullptr;
    return joined != nullptr ? join(session, *joined) : hang_up(session);
  }
  const SessionId connection = connection_of_.at(session);
  if (!message) return fail(connection, message.error());
  Relayed& relayed = relayed_.at(connection);
  relayed.expires = host_.now() + client_silence_max;
  const auto received = relayed.channel.receive(*message);
  if (!received) return fail(connection, received.error());
  flush(relayed);
  if (const auto& request = *received) handler_.on_message(connection, *request);
}

void Acceptor::on_close(SessionId session, const Error&) {
  try_home(session);
  attaching_.erase(session);
  const auto connection = connection_of_.extract(session);
  if (!connection) return;
  Relayed& relayed = relayed_.at(connection.mapped());
  relayed.session = {};
  relayed.expires = host_.now() + resume_wait;
}

void Acceptor::join(SessionId session, const Joined& joined) {
  const auto is_resumed = [&](const auto& entry) {
    const Joined& first = entry.second.client;
    return first.channel == joined.channel && first.caller.name == joined.caller.name &&
           first.caller.members == joined.caller.members;
  };
  const auto found = joined.resumes ? std::ranges::find_if(relayed_, is_resumed)
                                    : relayed_.emplace(session, Relayed{.client = joined}).first;
  if (found == relayed_.end()) {
    const Error why{Errc::not_found, "the agent has closed the connection, or was restarted"};
    host_.transport().send(session, encode(Closed{why}));
    return hang_up(session);
  }
  Relayed& relayed = found->second;
  hang_up(std::exchange(relayed.session, session));
  connection_of_[session] = found->first;
  relayed.expires = host_.now() + client_silence_max;
  relayed.channel.restart();
  flush(relayed);
  if (!joined.resumes) handler_.on_open(session, joined.caller);
}

void Acceptor::flush(Relayed& relayed) {
  if (!relayed.session) return;
  for (Bytes& bytes : relayed.channel.take_output()) {
    host_.transport().send(relayed.session, std::move(bytes));
  }
}

void Acceptor::hang_up(SessionId session) {
  attaching_.erase(session);
  connection_of_.erase(session);
  host_.transport().close(session);
}

void Acceptor::fail(SessionId connection, const Error& why) {
  close(connection);
  handler_.on_close(connection, why);
}

void Acceptor::expire() {
  const auto expired = [now = host_.now()](const auto& table) {
    std::vector<SessionId> ids;
    for (const auto& [id, entry] : table) {
      if (entry.expires <= now) ids.push_back(id);
    }
    return ids;
  };
  for (const SessionId session : expired(attaching_)) {
    if (!try_home(session)) hang_up(session);
  }
  for (const SessionId connection : expired(relayed_)) {
    fail(connection, {Errc::timed_out, "the client did not resume its connection"});
  }
  wakes_at_ = time_never;
  for (const auto& [session, waiting] : attaching_) wake_by(waiting.expires);
  if (!relayed_.empty()) wake_by(time_never);
}

}  // namespace cluster::relay
