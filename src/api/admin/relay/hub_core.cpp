#include "api/admin/relay/hub_core.hpp"

#include "api/model/caller.hpp"
#include "base/check.hpp"

namespace cluster::relay {
namespace {

// Callers without a certificate are counted by their host.
std::string account_of(const Caller& caller) {
  const bool is_unknown = caller.name.empty() || caller.name == anonymous_peer;
  return is_unknown ? caller.from.substr(0, caller.from.rfind(':')) : caller.name;
}

void decrement(std::map<std::string, std::size_t>& counts, const std::string& key) {
  const auto count = counts.find(key);
  CLUSTER_CHECK(count != counts.end(), "each connection is counted");
  if (--count->second == 0) counts.erase(count);
}

}  // namespace

HubCore::HubCore(std::function<std::uint64_t()> random, HubLimits limits)
    : random_(std::move(random)), limits_(std::move(limits)) {}

void HubCore::on_open(Time now, SessionId id, Caller caller) {
  sessions_[id] = {.caller = std::move(caller), .deadline = now + limits_.opening_max};
}

void HubCore::on_message(Time now, SessionId id, const Bytes& bytes, HubEffects& effects) {
  const auto found = sessions_.find(id);
  if (found == sessions_.end()) return;
  Session& session = found->second;
  const auto decoded = decode(bytes);
  if (!decoded) return close(id, decoded.error(), effects);
  const Message& message = *decoded;

  const bool is_client = !session.request.agent.empty();
  const bool is_first = is_new(id);
  if (is_client && session.partner) session.deadline = now + limits_.silence_max;
  if (is_first && std::holds_alternative<Connect>(message)) {
    connect(now, id, std::get<Connect>(message), effects);
  } else if (is_first && std::holds_alternative<Attach>(message)) {
    attach(now, id, std::get<Attach>(message).ticket, effects);
  } else if (is_client && std::holds_alternative<Ping>(message)) {
    effects.sends.emplace_back(id, bytes);
    if (session.partner) effects.sends.emplace_back(session.partner, bytes);
  } else if (session.partner &&
             (std::holds_alternative<Segment>(message) || std::holds_alternative<Ack>(message))) {
    forwarded_bytes_ += bytes.size();
    effects.sends.emplace_back(session.partner, bytes);
  } else if (const auto* closed = std::get_if<Closed>(&message)) {
    close(id, closed->why, effects);
  } else {
    close(id, {Errc::protocol, "a message on the relay lane is out of order"}, effects);
  }
}

void HubCore::connect(Time now, SessionId id, const Connect& request, HubEffects& effects) {
  Session& client = sessions_.at(id);
  client.request = request;
  const std::size_t of_caller = ++of_caller_[account_of(client.caller)];
  const std::size_t of_agent = ++of_agent_[request.agent.value()];
  ++connections_;
  // The hub sees no tokens, so strangers must not take the room of clients with certificates.
  const std::size_t divisor = client.caller.name == anonymous_peer ? 2 : 1;
  if (connections_ > limits_.connections_max / divisor || of_caller > limits_.of_caller_max ||
      of_agent > limits_.of_agent_max / divisor) {
    return close(id, {Errc::overloaded, "too many connections are relayed; try again"}, effects);
  }
  if (limits_.take_share) {
    const auto share = limits_.take_share(client.caller, request.agent);
    if (!share) return close(id, share.error(), effects);
    client.share = *share;
  }
  while (!client.ticket || tickets_.contains(client.ticket)) client.ticket = Ticket(random_());
  tickets_[client.ticket] = id;
  client.deadline = now + limits_.opening_max;
  effects.invitations.emplace_back(request.agent, client.ticket);
}

void HubCore::attach(Time now, SessionId id, Ticket ticket, HubEffects& effects) {
  if (sessions_.at(id).caller.name == anonymous_peer)
    return close(id, {Errc::permission, "an agent needs a certificate"}, effects);
  const auto waiting = tickets_.extract(ticket);
  if (!waiting) return close(id, {Errc::not_found, "no client waits for this ticket"}, effects);
  Session& agent = sessions_.at(id);
  Session& client = sessions_.at(waiting.mapped());
  CLUSTER_CHECK(!client.partner, "a ticket is used once");
  client.ticket = {};
  client.partner = id;
  client.deadline = now + limits_.silence_max;
  agent.partner = waiting.mapped();
  agent.deadline = time_never;
  const Joined joined{client.caller, client.request.channel, client.request.resumes};
  effects.sends.emplace_back(id, encode(joined));
}

Ticket HubCore::release_if_foreign(SessionId id, const Bytes& bytes) {
  if (!is_new(id) || sessions_.at(id).caller.name == anonymous_peer) return {};
  const auto message = decode(bytes);
  const auto* shown = message ? std::get_if<Attach>(&*message) : nullptr;
  if (shown == nullptr || !shown->ticket || tickets_.contains(shown->ticket)) return {};
  release(id);
  return shown->ticket;
}

bool HubCore::is_new(SessionId id) const {
  const auto found = sessions_.find(id);
  return found != sessions_.end() && found->second.request.agent.empty() && !found->second.partner;
}

void HubCore::release(SessionId id) {
  CLUSTER_CHECK(is_new(id), "only a new session has nothing that is counted");
  sessions_.erase(id);
}

void HubCore::on_refused(Ticket ticket, const Message& answer, HubEffects& effects) {
  const auto waiting = tickets_.find(ticket);
  if (waiting != tickets_.end()) remove(waiting->second, answer, effects);
}

void HubCore::close(SessionId id, const Error& why, HubEffects& effects) {
  const auto session = sessions_.find(id);
  if (session == sessions_.end()) return;
  if (session->second.partner) remove(session->second.partner, Closed{why}, effects);
  remove(id, Closed{why}, effects);
}

void HubCore::remove(SessionId id, const Message& last, HubEffects& effects) {
  const Session& session = sessions_.at(id);
  if (session.request.agent) {
    --connections_;
    decrement(of_caller_, account_of(session.caller));
    decrement(of_agent_, session.request.agent.value());
  }
  tickets_.erase(session.ticket);
  sessions_.erase(id);
  effects.sends.emplace_back(id, encode(last));
  effects.closes.push_back(id);
}

void HubCore::on_time(Time now, HubEffects& effects) {
  std::vector<std::pair<SessionId, const char*>> late;
  for (const auto& [id, session] : sessions_) {
    if (session.deadline > now) continue;
    late.emplace_back(id, session.ticket ? "the agent did not connect to the master in time"
                                         : "the client was silent for too long");
  }
  for (const auto& [id, why] : late) close(id, {Errc::timed_out, why}, effects);
}

}  // namespace cluster::relay
