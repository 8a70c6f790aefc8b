#include "api/admin/relay/hub.hpp"

#include <utility>

#include "api/model/caller.hpp"
#include "base/metrics/metrics.hpp"

namespace cluster::relay {
namespace {

constexpr Duration hub_tick = std::chrono::seconds(1);

}  // namespace

Hub::Hub(runtime::Host& host, runtime::ListenerId listener, Invite invite, HubLimits limits,
         FindLeader find_leader)
    : host_(host),
      listener_(listener),
      invite_(std::move(invite)),
      find_leader_(std::move(find_leader)),
      forwarder_(host.transport(), limits.connections_max / 2),
      core_([&host] { return host.random_seed(); }, std::move(limits)),
      alarm_(host.make_alarm([this] { on_tick(); })) {
  host_.transport().serve(listener_, runtime::Lane::relay, this);
}

Hub::~Hub() { host_.transport().serve(listener_, runtime::Lane::relay, nullptr); }

void Hub::on_open(SessionId session, const Endpoint& peer) {
  if (core_.is_idle()) alarm_->set(host_.now() + hub_tick);
  const runtime::PeerIdentity& identity = host_.transport().peer(session);
  core_.on_open(host_.now(), session, caller_of_session(identity, to_string(peer)));
}

void Hub::on_message(SessionId session, Bytes message) {
  if (forwarder_.has(session)) return forwarder_.on_message(session, std::move(message));
  if (const auto leader = find_leader_ && core_.is_new(session) ? find_leader_() : std::nullopt) {
    if (const Ticket ticket = core_.release_if_foreign(session, message))
      return forwarder_.attach(session, ticket, *leader);
  }
  HubEffects effects;
  core_.on_message(host_.now(), session, message, effects);
  perform(std::move(effects));
}

void Hub::on_close(SessionId session, const Error& why) {
  forwarder_.on_close(session, why);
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
  if (!core_.is_idle()) alarm_->set(host_.now() + hub_tick);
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
  for (const SessionId session : effects.closes) transport.close(session);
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
