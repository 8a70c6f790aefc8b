// Serves the relay lane of a master's listener with a `HubCore`. Open connections continue when the
// master stops leading. Node thread only.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "api/admin/relay/forwarder.hpp"
#include "api/admin/relay/hub_core.hpp"
#include "cluster/metrics.hpp"
#include "runtime/host.hpp"

namespace cluster::relay {

class Hub final : private runtime::SessionHandler {
 public:
  // Sends the ticket to the agent, or calls `refuse`, perhaps inside this call.
  using Invite = std::function<void(const AgentId&, Ticket)>;
  // Returns the leader if that is another master. Agents' unknown tickets are passed on to it.
  using FindLeader = std::function<std::optional<Endpoint>()>;

  Hub(runtime::Host&, runtime::ListenerId, Invite, HubLimits = {}, FindLeader = {});
  Hub(const Hub&) = delete;
  Hub& operator=(const Hub&) = delete;
  ~Hub() override;  // Clients resume their connections through the next leader.

  void refuse(Ticket, const Message& answer);  // See `HubCore::on_refused`.
  Metrics metrics() const;

 private:
  bool accepts_anonymous() const override { return true; }
  void on_open(SessionId, const Endpoint& peer) override;
  void on_message(SessionId, Bytes message) override;
  void on_close(SessionId, const Error& why) override;
  void on_tick();
  void perform(HubEffects);

  runtime::Host& host_;
  const runtime::ListenerId listener_;
  const Invite invite_;
  const FindLeader find_leader_;
  Forwarder forwarder_;
  HubCore core_;
  std::unique_ptr<runtime::Alarm> alarm_;
};

}  // namespace cluster::relay
