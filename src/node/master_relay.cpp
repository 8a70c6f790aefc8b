#include "node/master_relay.hpp"

namespace cluster::node {
namespace {

// Agents find a new leader within this time. Until then, clients are told to try again.
constexpr Duration agents_return_within = std::chrono::seconds(3);

relay::HubLimits relay_limits_with_shares(operators::Service& service) {
  using registry::SharedLimit;
  relay::HubLimits limits;
  limits.take_share = [&service](const Caller& caller,
                                 const AgentId& agent) -> Result<std::shared_ptr<void>> {
    // With `overloaded`, the tunnel would retry until its request times out without the reason.
    const auto of_all = service.take_share(caller, {.limit = SharedLimit::relays});
    if (!of_all) return Error{Errc::too_large, of_all.error().context};
    const auto of_agent =
        service.take_share(caller, {.limit = SharedLimit::agent_relays, .place = agent.value()});
    if (!of_agent) return Error{Errc::too_large, of_agent.error().context};
    return std::shared_ptr<void>(
        std::make_shared<registry::ShareHolds>(registry::ShareHolds{*of_all, *of_agent}));
  };
  return limits;
}

relay::ClientForwarding client_forwarding(master::MasterDriver& master,
                                          operators::Service& service) {
  const auto take_share = [&service](const Caller& caller) -> Result<std::shared_ptr<void>> {
    const auto share = service.take_share(caller, {.limit = registry::SharedLimit::connections});
    if (!share) return share.error();
    return std::shared_ptr<void>(*share);
  };
  return {.admin = &service.admin_lane(),
          .is_present_master =
              [&master](const Caller& sender) { return master.identify(sender).has_value(); },
          .take_share = take_share};
}

}  // namespace

MasterRelay::MasterRelay(runtime::Host& host, runtime::ListenerId listener,
                         master::MasterDriver& master, operators::Service& service)
    : master_(master),
      hub_(
          host, listener,
          [this](const AgentId& agent, relay::Ticket ticket) { invite(agent, ticket); },
          relay_limits_with_shares(service), [&master] { return master.leader(); },
          client_forwarding(master, service)) {
  master_.on_leading(lifeline_.guard([this, &host](bool) { leading_since_ = host.now(); }));
}

void MasterRelay::invite(const AgentId& agent, relay::Ticket ticket) {
  master_.act(lifeline_.guard(
      [this, agent, ticket](master::Timestamp at, master::Core* core, master::Effects& effects) {
        if (core == nullptr) return hub_.refuse(ticket, relay::Redirect{master_.leader()});
        const auto sent = core->open_relay(agent, wire::OpenRelay{ticket.value()}, effects);
        if (sent) return;
        Error why = sent.error();
        const bool is_new_leader = at.now < leading_since_ + agents_return_within;
        if (why.code == Errc::unreachable && is_new_leader) why.code = Errc::no_leader;
        hub_.refuse(ticket, relay::Closed{why});
      }));
}

}  // namespace cluster::node
