// `Node` makes any program a member of a cluster.
//
//   auto runtime = Runtime::threads();
//   auto node = Node::open(runtime, {.directory = "data",
//                                    .enrollment = {.secret = secret_from_environment(),
//                                                   .peers = "a:7400,b:7400,c:7400"}}).value();
//   node.registry().put("config/limit", Bytes("8")).get().value();
//
// Copies of a program that are started like this form a cluster with mutual TLS. Three of them are
// members, which agree on one log, and all share the registry that is stored in it. The directory
// is the authority: once it belongs to a member, the node continues as that member, whatever its
// options say. The leader of the log also manages the cluster's tasks, so agents, schedulers and
// the program `cluster` can talk to any member. `cluster master` and `cluster agent` are this class
// with a command line.
//
// A node opens a socket in its directory, accessible only to its user, through which the program
// `cluster` manages it: `cluster status --socket data`.
//
// Threads: every method may be called from any thread. Continuations and observers run where the
// runtime delivers, never on the node thread. Any runtime can be used, and one process may have
// several nodes. The library handles no signals, prints nothing and never ends the process.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/agent.hpp"
#include "cluster/enrollment.hpp"
#include "cluster/formation.hpp"
#include "cluster/ingress_options.hpp"
#include "cluster/log.hpp"
#include "cluster/metrics.hpp"
#include "cluster/node_feature.hpp"
#include "cluster/node_status.hpp"
#include "cluster/op.hpp"
#include "cluster/result.hpp"
#include "cluster/runtime.hpp"
#include "cluster/secret.hpp"
#include "cluster/size_limits.hpp"
#include "cluster/types.hpp"
#include "cluster/work.hpp"

namespace cluster {

class Gateway;
class AgentGateway;
class MachineProvider;

struct NodeOptions {
  std::string directory{};  // Used by this node only; created when missing.
  // The address for other nodes. Empty host: the endpoint that the members know. With
  // `Enrollment::secret` it means all addresses, and an empty endpoint the port of the `peers`.
  Endpoint listen{};
  Formation formation{};  // How an empty directory becomes a member's.
  // The policy for automatic membership changes; used if the node has or had a `formation`.
  MemberPolicy members{};

  // A node is a member, an agent, or both.
  bool is_member = true;  // Stores the log and the registry, and may lead.
  // Serves agents and schedulers while it leads. Must be the same at all members.
  bool leads_tasks = true;
  // Runs tasks on this machine. The agent of a member may omit `directory` and `masters`.
  std::optional<AgentOptions> agent{};

  // Options of the log. The node sets `directory`, `listen` and `state_machine` itself. If members
  // are numbered by hand, `cluster`, `self` and `members` replace the `formation`.
  // With `addresses`, members and agents find masters that have all moved.
  LogOptions log{};

  // Serve clients of Apache Mesos: see cluster/gateway.hpp. None: no HTTP.
  std::shared_ptr<Gateway> gateway{};             // Only a member uses it.
  std::shared_ptr<AgentGateway> agent_gateway{};  // Only an agent uses it.

  bool opens_socket = true;
  std::string version{};  // The program's version, shown by `cluster masters`.
  // The key that encrypts secrets for tasks: 64 hexadecimal digits. All members need the same file.
  // Empty: this member launches no tasks that use secrets.
  std::string secrets_key_file{};
  // The block of this machine's addresses from which the agent gives one to each service:
  // "10.64.0.0/16". Empty: the agent chooses a free one. "none": its tasks reach services only by
  // their instances' addresses.
  std::string service_addresses{};
  // Sent to the masters with requests that tools make through the node's socket without a token of
  // their own (`cluster tokens`). Only an agent that is no member needs it.
  std::string token{};

  // An agent that is silent for longer is unreachable.
  Duration agent_timeout = std::chrono::seconds(15);
  // An agent that is unreachable for longer is gone permanently; 0: never.
  Duration agent_gone_after{};
  // Interval of pings to agents; 0: a fifth of `agent_timeout`, at most a second.
  Duration ping_interval{};
  // How often the members compare their states if something has changed; 0: only in a new cluster.
  // A member whose state differs from that of the others stops.
  Duration digest_interval = std::chrono::seconds(60);
  // Offers that a framework keeps for longer are rescinded; 0: never, but 20 s among teams.
  Duration offer_timeout{};
  // So many ended jobs are kept, at most 10,000, and as many ended runs of schedules. The leader's
  // value becomes that of the cluster. 0 keeps the cluster's value: at first 10,000 small jobs.
  std::uint32_t job_history = 0;
  // If most agents fall silent together, none is declared unreachable for this long, or for as long
  // as no agent answers. 0: eight times `agent_timeout`.
  Duration partition_timeout{};
  // The member also starts while `secrets_key_file` is missing, and reads it once it exists.
  bool is_secrets_key_optional = false;
  // Creates or joins a cluster that has its own CA. It replaces `formation`, `secrets_key_file`,
  // the agent's `masters` and the runtime's `security`, and decides `is_member`. The first `open`
  // with a token or a secret waits for the others, and fails like `Credentials::enroll`.
  Enrollment enrollment{};
  // Returns the provider that a node pool names (cluster/machine_provider.hpp), or null if there is
  // none. It is called from any thread.
  std::function<std::shared_ptr<MachineProvider>(const std::string& name)> machine_providers{};
  // Runs an ingress (docs/applications/ingress.md), by default in the subdirectory "ingress". A
  // node that is no member needs the permission `ingress`. If that, a port or a program is missing,
  // the node works nevertheless, logs the reason, and tries again every ten seconds.
  std::optional<IngressOptions> ingress{};
  ClusterSizeLimits size_limits{};  // The leader's values become those of the cluster.
  // An ended job is kept this long, with its results, its outputs and the logs of its failures. The
  // leader's value becomes that of the cluster. 0 keeps the cluster's value: at first 7 days.
  Duration job_age_max{};
  // Up to this percentage of the agents is declared unreachable at once, within each
  // `partition_timeout`. Further ones follow at one per second. Values above 100 mean 100.
  std::uint32_t agent_loss_burst_percent = 5;
};

struct LeaveOptions {
  Duration timeout = std::chrono::seconds(30);  // For the whole operation.
};

class Node {
 public:
  // Starts the configured parts without waiting for other machines: calls of the registry wait
  // until the cluster has formed and has a leader. Fails like `Forming::start`, `Log::open` and
  // `Agent::start`; the parts that were already started are stopped again. The node has all
  // features, and the program links cluster::node.
  static Result<Node> open(Runtime&, NodeOptions);
  // Opens a node that has only these features and those that they need. The program links
  // cluster::node_core and their libraries. Fails with `unsupported` if an option needs another.
  static Result<Node> open_with(Runtime&, NodeOptions, const std::vector<NodeFeature>& features);

  Node(Node&&) noexcept;
  Node& operator=(Node&&) noexcept;
  ~Node();  // Calls `close`.

  // Returns the cluster's keys, with watches, leases, locks and elections. It lives as long as this
  // node; after `close` its calls fail with `closed`. You may inspect its `log()` and change the
  // members, but only the registry may write to it. At a copy that only works it is a client, for
  // that copy's namespace. Other agents that are no members have none: see `has_registry`.
  Registry& registry();
  bool has_registry() const;

  // Returns a client of this node's cluster (cluster/client.hpp), with the node's permissions. Its
  // calls wait for the cluster to form, for at most a minute, and fail with `closed` after `close`.
  // It is a template so that programs with their own `Client` do not see ours in this header.
  template <class Self = Node>
  auto client() {
    return client_of_node(static_cast<Self&>(*this));
  }

  // Joins the distribution of the program's own work among its copies (cluster/work.hpp). If
  // `member` is empty, the node's address is used as the name, with "#2" for a second one. An empty
  // `space` means the one of the node's enrollment. Destroy the result before this node.
  Result<Work> open_work(WorkOptions options = {});

  // Returns handlers that run each piece as a task of this node's agent. `task` creates the task's
  // specification; the id is set here. The environment gets CLUSTER_PIECE (the number) and
  // CLUSTER_TOKEN, which storage should check. A piece is ready once its task runs, and has failed
  // when the task ends. The task is killed when the piece must stop, and immediately if this
  // process or its lease ends.
  WorkHandlers run_as_tasks(std::function<TaskSpec(const Piece&)> task);
  // Call `Agent::launch` and `Agent::kill` on this node's agent. Without an agent, `launch` fails
  // with `unsupported`.
  Op<void> launch(TaskSpec task, LaunchOptions options = {});
  void kill(const TaskId& task, std::optional<Duration> grace = {});

  NodeStatus status() const;
  // Completes once this node serves and its own agent is registered. A member waits for that agent
  // only for its `register_timeout`. After `timed_out` the context says what is missing.
  Op<NodeStatus> wait_until_serving(Duration timeout = std::chrono::seconds(60));
  // Addresses for `SchedulerOptions::masters` and other clients of the cluster; this node comes
  // first.
  std::vector<Endpoint> masters() const;
  Metrics metrics() const;  // Includes the metrics of the runtime.

  // Called once when an operator has asked the agent to stop (`cluster down`).
  void on_stop_requested(std::function<void(bool kill_tasks)> observer);
  // Called at most once, when a part cannot continue because its disk failed or the member was
  // removed. Not called after the node was destroyed on the delivering thread.
  void on_failed(std::function<void(const Error&)> observer);

  // Stops the agent for good. With `kill_tasks`, ends its tasks first, while the member keeps
  // running and records their end.
  Op<void> stop_agent(bool kill_tasks);

  // Stops this node temporarily: it stays a member, and its tasks keep running. If it leads,
  // another member takes over first, within a second at most. Returns when the directory can be
  // opened again. Open calls end with `closed`.
  void close();
  // Leaves the cluster for good: moves its shards, ends the agent's tasks, hands leadership over
  // and removes this member, or revokes a copy that only works. Then close the node; its directory
  // is of no further use. After an error the node keeps running, and the call may be repeated.
  // Fails with `invalid_argument` if the remaining members could not decide anything.
  Op<void> leave(const LeaveOptions& options = {});

 private:
  friend struct NodeClient;
  struct Impl;
  explicit Node(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace cluster
