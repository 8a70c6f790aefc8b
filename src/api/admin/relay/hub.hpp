// Serves the relay lane of a master's listener with a `HubCore`. Open connections continue when the
// master stops leading. A follower forwards the sessions of those who cannot reach the leader. Node
// thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "api/admin/relay/admin_lane.hpp"
#include "api/admin/relay/forwarder.hpp"
#include "api/admin/relay/hub_core.hpp"
#include "cluster/metrics.hpp"
#include "runtime/host.hpp"

namespace cluster::relay {

// The parts of a master that forwarded clients need. Without them, no client is forwarded.
struct ClientForwarding {
  AdminLane* admin = nullptr;                            // It must outlive the hub.
  std::function<bool(const Caller&)> is_present_master;  // False for one that was removed.
  // It may refuse a client. Its result is kept while this master forwards the session.
  std::function<Result<std::shared_ptr<void>>(const Caller&)> take_share;
};

class Hub final : private runtime::SessionHandler {
 public:
  // Sends the ticket to the agent, or calls `refuse`, perhaps inside this call.
  using Invite = std::function<void(const AgentId&, Ticket)>;
  // Returns the leader if that is another master. Agents' unknown tickets are passed on to it.
  using FindLeader = std::function<std::optional<Endpoint>()>;

  Hub(runtime::Host&, runtime::ListenerId, Invite, HubLimits = {}, FindLeader = {},
      ClientForwarding = {});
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
  bool take_if_forwarding(SessionId, const Bytes& first);
  void forward_client(SessionId, const Endpoint& from, const Forward&);
  void accept_forwarded(SessionId, const Forwarded&);
  void close(SessionId, const Error& why);
  bool is_idle() const { return core_.is_idle() && clients_.connections() == 0; }
  void on_tick();
  void perform(HubEffects);

  runtime::Host& host_;
  const runtime::ListenerId listener_;
  const Invite invite_;
  const FindLeader find_leader_;
  const ClientForwarding forwarding_;
  const std::size_t forwarded_agents_max_;
  const std::size_t forwarded_clients_max_;
  std::map<SessionId, Endpoint> unheard_;  // The peers of sessions that have sent nothing yet.
  Forwarder agents_;
  Forwarder clients_;
  HubCore core_;
  std::unique_ptr<runtime::Alarm> alarm_;
};

}  // namespace cluster::relay
