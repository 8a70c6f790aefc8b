// The master of one process: it serves agents and schedulers on a listener, and leads when the log
// makes this member the leader. src/master/operator serves operators' tools.
//
// When this member leads, the driver appends `BeginTerm` and starts a `Core` once that is applied:
// everything that earlier leaders committed is known here by then. A state below
// `format_oldest_served` is first raised to that. Commands are appended through the term's
// `Log::Writer`. After a failed append the core is stopped, and started again if this member still
// leads. While another member leads, sessions are redirected or carried to it.
//
// The driver is created, used and destroyed on the node thread. `log` and `registry` must outlive
// it.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "cluster/log.hpp"
#include "cluster/metrics.hpp"
#include "cluster/result.hpp"
#include "master/core.hpp"
#include "master/options.hpp"
#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster::registry {
class RegistryDriver;
}

namespace cluster::master {

class MasterDriver {
 public:
  // Starts serving the agent and scheduler lanes of `listener`.
  MasterDriver(runtime::Host&, runtime::ListenerId, Log&, registry::RegistryDriver&, MasterOptions);
  ~MasterDriver();  // Closes all sessions of these lanes.

  // True while the core runs: this master handles messages instead of redirecting them.
  bool is_leading() const;

  // Returns how many inputs of agents have arrived and are not handled yet.
  std::size_t backlog() const;

  // Calls `observer` on the node thread with the current value, and after each change.
  void on_leading(std::function<void(bool leading)> observer);

  // Calls `input` with the leading core, or null if another master leads, and performs its effects.
  // Inputs are handled one at a time: during another one, the call returns first.
  void act(std::function<void(Timestamp, Core*, Effects&)> input);

  // Opens the session of a scheduler in this process, to which pings do not apply. `receive` gets
  // the master's messages on the node thread, and null when the session has ended. It must not call
  // this driver. `is_private`: nobody on another machine speaks through it without a certificate.
  // `caller` is who uses it, as the connection to this process shows it.
  using Receiver = std::function<void(const wire::SchedulerMessage*)>;
  SessionId open_scheduler(Receiver receive, bool is_private, Caller caller = {});
  void send(SessionId, wire::SchedulerMessage);
  void close(SessionId);  // `receive` is not called any more.

  // Returns the caller as its token describes it; without a token, the caller as it is. Fails with
  // `permission` if the token is not valid.
  Result<Caller> identify(Caller) const;
  SecretBox* token_keys() const;  // They verify the tokens of tasks. Null: there are none.
  // A token with which parts of this process prove to any leading master in it who they are: see
  // `MasterOptions`.
  const std::string& own_token() const;
  // Parts of this process give it to their `admin::Client`, to reach agents through the relay.
  const Endpoint& own_endpoint() const;
  Delegations& delegations();

  // Returns the address of another master that leads; none if it is unknown, or if it is this one.
  std::optional<Endpoint> leader();
  // Returns the masters: the log's members, or the configured founders before the log has formed.
  const std::vector<Peer>& members();
  // Returns the former members, sorted. Their certificates have no permissions.
  const std::vector<NodeId>& removed_members() const;

  // See `Core`. Empty while another master leads.
  std::map<AgentId, std::string> held_back_agents() const;

  Metrics metrics() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace cluster::master
