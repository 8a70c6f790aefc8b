// The parts of a node, from opening to closing.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "client/network_backend.hpp"
#include "cluster/client.hpp"
#include "cluster/node.hpp"
#include "master/replica/driver.hpp"
#include "node/admin_socket.hpp"
#include "node/composition.hpp"
#include "node/deferred_log.hpp"
#include "node/master_node.hpp"
#include "node/participant.hpp"
#include "node/working_copy.hpp"
#include "registry/work/calls/port.hpp"
#include "runtime/host.hpp"
#include "runtime/inner_host.hpp"

namespace cluster {

// Shared with callbacks that are queued on other threads.
struct Node::Impl : std::enable_shared_from_this<Impl> {
  Impl(Runtime& its_runtime, NodeOptions its_options, const std::vector<NodeFeature>& its_features)
      : outer(its_runtime.host()),
        options(std::move(its_options)),
        features(its_features),
        inner(runtime::InnerHost::make_runtime(outer)) {}
  ~Impl() { close(); }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  Result<void> open(Runtime&);
  Result<void> open_member();
  Result<void> open_working_copy();
  Result<void> open_log(const LogOptions&);
  std::optional<MemberKeeperOptions> keeper_options() const;
  Result<void> open_agent(Runtime&);
  void follow_masters(const std::vector<Endpoint>&);
  void follow_home(const Endpoint&);
  void open_socket();
  void hand_over();
  void close();
  void close_gateways();

  std::shared_ptr<Agent> agent_now() {
    std::shared_ptr<Agent> now;
    runtime::run_on_node(outer, [&] { now = agent; });
    return now;
  }

  NodeStatus look() const;  // Node thread only, like everything below.
  Metrics count() const;
  void on_formed(Result<LogOptions>);
  void give_up(const Error&);  // This node will never become a member.
  void fail(const Error&);
  void on_revoked(const Error&);
  bool is_last() const;
  void leave(Promise<void>, Time deadline);
  void end_leaving(Result<void>);
  void leave_members(std::shared_ptr<Promise<void>>, Time deadline);
  void wait(Promise<NodeStatus>, Time deadline);
  void look_after_waits();

  runtime::Host& outer;
  runtime::HostHold hold = outer.hold();
  NodeOptions options;
  const NodeComposition features;
  std::optional<Runtime> inner;  // The runtime of the node's own parts; none once it is closed.
  std::unique_ptr<registry::RegistryDriver> state;  // Must outlive the log.
  std::optional<Registry> registry;
  std::unique_ptr<node::NodeIdentity>
      enrolled;  // Null if the cluster does not manage its certificates.
  std::unique_ptr<node::NodeNetwork> network;  // Null without that feature.
  std::mutex closing;

  // These are used only on the node thread.
  std::optional<Forming> forming;  // Set until the directory belongs to a member.
  std::unique_ptr<node::DeferredLog> late;
  bool is_opening = false;  // The log of the new member is being opened on the background thread.
  std::unique_ptr<node::MasterNode> master;
  std::unique_ptr<node::WorkingCopy> working;  // Set instead of `master` in a copy that only works.
  std::shared_ptr<Agent> agent;
  std::shared_ptr<work::CallPort> call_port;    // The first `Node::open_work` makes it.
  std::vector<node::Participant> participants;  // They leave before the node, the last one first.
  bool has_ended_tasks = false;                 // Nobody needs the services here any more.
  std::unique_ptr<node::AdminSocket> socket;
  // These three are made by the first `Node::client`.
  std::shared_ptr<Client> client;
  std::shared_ptr<calls::Connection> connection;
  calls::NetworkBackend* backend = nullptr;  // Null once `connection` is closed.
  std::optional<Endpoint> agent_home;
  bool is_closed = false;
  bool is_leaving = false;
  bool has_left = false;
  std::vector<std::shared_ptr<Promise<void>>> leavers;
  std::thread revoker;  // A copy that only works asks for its revocation here.
  std::optional<Error> failure;
  std::function<void(const Error&)> on_failed;
  struct Wait {
    Promise<NodeStatus> promise;
    Time deadline;
  };
  std::vector<Wait> waits;
  Time agent_awaited_until = time_never;  // Is set while the member serves without its agent.
  std::unique_ptr<runtime::Alarm> alarm;
};

}  // namespace cluster
