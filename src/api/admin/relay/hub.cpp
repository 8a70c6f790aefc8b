#include "api/admin/relay/hub.hpp"

#include <utility>

#include "api/model/caller.hpp"
#include "base/metrics/metrics.hpp"

namespace cluster::relay {
namespace {

constexpr Duration hub_tick = std::chrono::seconds(1);

}  // namespace

Hub::Hub(runtime::Host& host, runtime::ListenerId listener, Invite invite, HubLimits limits,
         FindLeader find_leader, ClientForwarding forwarding)
    : host_(host),
      listener_(listener),
      invite_(std::move(invite)),
      find_leader_(std::move(find_leader)),
      forwarding_(std::move(forwarding)),
      forwarded_agents_max_(limits.connections_max / 2),
      forwarded_clients_max_(limits.forwarded_clients_max),
      agents_(host.transport()),
      clients_(host.transport()),
      core_([&host] { return host.random_seed(); }, std::move(limits)),
      alarm_(host.make_alarm([this] { on_tick(); })) {
  host_.transport().serve(listener_, runtime::Lane::relay, this);
}

Hub::~Hub() { host_.transport().serve(listener_, runtime::Lane::relay, nullptr); }

void Hub::on_open(SessionId session, const Endpoint& peer) {
  if (is_idle()) alarm_->set(host_.now() + hub_tick);
  const runtime::PeerIdentity& identity = host_.transport().peer(session);
  if (forwarding_.admin != nullptr) unheard_[session] = peer;
  core_.on_open(host_.now(), session, caller_of_session(identity, to_string(peer)));
}

void Hub::on_message(SessionId session, Bytes message) {
  if (agents_.has(session)) return agents_.on_message(session, std::move(message));
  if (clients_.has(session)) return clients_.on_message(session, std::move(message));
  if (forwarding_.admin != nullptr && forwarding_.admin->has(session))
    return forwarding_.admin->on_message(session, std::move(message));
  if (take_if_forwarding(session, message)) return;
  if (const auto leader = find_leader_ && core_.is_new(session) ? find_leader_() : std::nullopt) {
    if (const Ticket ticket = core_.release_if_foreign(session, message)) {
      if (agents_.connections() >= forwarded_agents_max_) return host_.transport().close(session);
      return agents_.attach(session, {*leader, encode(Attach{ticket})});
    }
  }
  HubEffects effects;
  core_.on_message(host_.now(), session, message, effects);
  perform(std::move(effects));
}

// Only the first message of a session counts. A forwarded session has the follower's certificate,
// so its client could otherwise introduce itself as anybody.
bool Hub::take_if_forwarding(SessionId session, const Bytes& first) {
  const auto from = unheard_.extract(session);
  if (!from) return false;
  const auto message = decode(first);
  if (const auto* request = message ? std::get_if<Forward>(&*message) : nullptr) {
    forward_client(session, from.mapped(), *request);
    return true;
  }
  const auto* forwarded = message ? std::get_if<Forwarded>(&*message) : nullptr;
  if (forwarded != nullptr) accept_forwarded(session, *forwarded);
  return forwarded != nullptr;
}

void Hub::forward_client(SessionId session, const Endpoint& from, const Forward& request) {
  if (!find_leader_ || find_leader_() != request.leader) {
    return close(session,
                 {Errc::no_leader, "this master does not follow " + to_string(request.leader)});
  }
  const runtime::PeerIdentity& identity = host_.transport().peer(session);
  const Caller client = caller_of_session(identity, to_string(from));
  // The follower sees no tokens, so strangers must not take the room of clients with certificates.
  if (clients_.connections() >= forwarded_clients_max_ / (client.name == anonymous_peer ? 2 : 1))
    return close(session, {Errc::overloaded, "too many clients are forwarded; try again"});
  const auto share = forwarding_.take_share(client);
  if (!share) return close(session, share.error());
  const Forwarded introduction{.client = identity, .from = from, .is_admin = request.is_admin};
  core_.release(session);
  clients_.attach(session, {.leader = request.leader,
                            .introduction = encode(introduction),
                            .has_window = !request.is_admin,
                            .share = *share});
}

void Hub::accept_forwarded(SessionId session, const Forwarded& forwarded) {
  // Without TLS, masters look like everybody else, and no introduction can add a permission.
  runtime::PeerIdentity client = host_.transport().peer(session);
  if (client.is_authenticated) {
    const Caller sender = caller_of_session(client, "");
    const bool is_master = sender.is_trusted && forwarding_.is_present_master(sender);
    if (!is_master || !forwarded.client.is_authenticated)
      return close(session, {Errc::permission, "only a master can forward a client"});
    client = forwarded.client;
  }
  host_.transport().send(session, encode(Ping{}));
  core_.release(session);
  if (forwarded.is_admin) return forwarding_.admin->adopt(session, client, forwarded.from);
  core_.on_open(host_.now(), session, caller_of_session(client, to_string(forwarded.from)));
}

void Hub::on_close(SessionId session, const Error& why) {
  agents_.on_close(session, why);
  clients_.on_close(session, why);
  if (forwarding_.admin != nullptr) forwarding_.admin->on_close(session, why);
  close(session, why);
}

void Hub::close(SessionId session, const Error& why) {
  HubEffects effects;
  core_.close(session, why, effects);
  perform(std::move(effects));
}

void Hub::refuse(Ticket ticket, const Message& answer) {
  HubEffects effects;
  core_.on_refused(ticket, answer, effects);
  perform(std::move(effects));
}

void Hub::on_tick() {
  HubEffects effects;
  if (host_.resumed_at() + hub_tick <= host_.now()) core_.on_time(host_.now(), effects);
  perform(std::move(effects));
  // A master that has lost its leader would not learn that a client's certificate is revoked.
  if (clients_.connections() > 0) clients_.close_all_but(find_leader_());
  if (!is_idle()) alarm_->set(host_.now() + hub_tick);
}

void Hub::perform(HubEffects effects) {
  runtime::Transport& transport = host_.transport();
  while (!effects.sends.empty()) {
    for (auto& [session, bytes] : std::exchange(effects.sends, {})) {
      transport.send(session, std::move(bytes));
      if (transport.queued_bytes(session) <= hub_queue_max) continue;
      core_.close(session, {Errc::protocol, "a sender exceeded the relay's window"}, effects);
    }
  }
  for (const SessionId session : effects.closes) {
    unheard_.erase(session);
    transport.close(session);
  }
  for (const auto& [agent, ticket] : effects.invitations) invite_(agent, ticket);
}

Metrics Hub::metrics() const {
  return {
      gauge("cluster_master_relay_connections",
            "Connections between clients and agents that this master relays.", core_.connections()),
      counter("cluster_master_relay_bytes_total",
              "Bytes that this master has relayed between clients and agents.",
              core_.forwarded_bytes())};
}

}  // namespace cluster::relay
