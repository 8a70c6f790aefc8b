#include "cluster/node.hpp"

#include "bindings/c/client.hpp"
#include "bindings/c/enrollment.hpp"
#include "bindings/c/handles.hpp"
#include "bindings/c/machine.hpp"
#include "bindings/c/options.hpp"
#include "bindings/c/sim.hpp"
#include "bindings/c/simulated_node.hpp"
#include "bindings/c/tasks.hpp"
#include "bindings/c/web.hpp"
#include "bindings/c/work.hpp"
#include "cluster/types.hpp"

using namespace cluster;
using namespace cluster::c;

struct cluster_node {
  std::shared_ptr<Queue> queue;
  cluster_registry registry;  // The node's registry. It outlives the node, whose calls may use it.
  std::optional<Node> node;
  std::string web_url;
  std::string space;  // Stands in for that of the enrollment, which a simulated node lacks.
};

namespace {

Result<Endpoint> endpoint_of(const char* given, const char* name) {
  auto endpoints = taken_endpoints(given, name);
  if (!endpoints) return std::move(endpoints).error();
  if (endpoints->size() == 1) return endpoints->front();
  return Error{Errc::invalid_argument, std::string(name) + " has more than one endpoint"};
}

Result<AgentOptions> agent_of(const cluster_agent_options* given) {
  auto known =
      taken(given, cluster_agent_options CLUSTER_AGENT_OPTIONS_INIT, "cluster_agent_options");
  if (!known) return std::move(known).error();
  auto masters = taken_endpoints(known->masters, "cluster_agent_options.masters");
  if (!masters) return std::move(masters).error();
  auto resources = taken_resources(known->resources, "cluster_agent_options.resources");
  if (!resources) return std::move(resources).error();
  AgentOptions options;
  options.directory = text(known->directory);
  options.masters = *std::move(masters);
  if (known->listen != nullptr) {
    auto listen = endpoint_of(known->listen, "cluster_agent_options.listen");
    if (!listen) return std::move(listen).error();
    options.listen = *std::move(listen);
  }
  options.hostname = text(known->hostname);
  options.resources = *std::move(resources);
  options.supervisor = text(known->supervisor);
  options.cgroups = known->no_cgroups == 0;
  return options;
}

Result<Formation> formation_of(const cluster_node_options& given) {
  const std::string token = text(given.join);
  if (given.founders != 0 && !token.empty()) {
    return Error{Errc::invalid_argument,
                 "cluster_node_options has both `founders` and `join`: found a cluster, or join "
                 "one"};
  }
  if (!token.empty()) return Formation::join(token);
  if (given.founders == 0) return Formation();
  if (given.founders == 1) return Formation::single();
  auto discovery = Discovery::parse(text(given.discovery));
  if (!discovery) {
    return Error{discovery.error().code,
                 "cluster_node_options.discovery: " + discovery.error().context};
  }
  return Formation::expect(given.founders, *std::move(discovery), text(given.secret));
}

Result<NodeOptions> options_of(const cluster_node_options* given, const cluster_runtime& runtime) {
  if (given == nullptr) return Error{Errc::invalid_argument, "the node's options are NULL"};
  auto known = taken(given, cluster_node_options CLUSTER_NODE_OPTIONS_INIT, "cluster_node_options");
  if (!known) return std::move(known).error();
  NodeOptions options;
  options.directory = text(known->directory);
  if (known->listen != nullptr) {
    auto listen = endpoint_of(known->listen, "cluster_node_options.listen");
    if (!listen) return std::move(listen).error();
    options.listen = *std::move(listen);
  }
  auto formation = formation_of(*known);
  if (!formation) return std::move(formation).error();
  options.formation = *std::move(formation);
  if (known->voters > 0) options.members.voters = known->voters;
  options.is_member = known->is_no_member == 0;
  options.leads_tasks = known->leads_no_tasks == 0;
  options.opens_socket = known->opens_no_socket == 0;
  options.version = text(known->version);
  options.secrets_key_file = text(known->secrets_key_file);
  options.token = text(known->token);
  if (known->agent != nullptr) {
    auto agent = agent_of(known->agent);
    if (!agent) return std::move(agent).error();
    options.agent = *std::move(agent);
  }
  if (known->web != nullptr) {
    if (!options.is_member) return Error{Errc::invalid_argument, "only a member serves the web UI"};
    auto web = taken_web(known->web, runtime.is_managed);
    if (!web) return std::move(web).error();
    options.gateway = web_gateway(*std::move(web));
  }
  auto enrollment = taken_enrollment(known->enrollment, runtime);
  if (!enrollment) return std::move(enrollment).error();
  options.enrollment = *std::move(enrollment);
  if (options.enrollment && !runtime.is_managed && runtime.node == nullptr) {
    return Error{Errc::invalid_argument,
                 "an enrollment needs a runtime with the option `managed`, and no other security"};
  }
  auto log = taken_log_limits(known->log);
  if (!log) return std::move(log).error();
  options.log = *std::move(log);
  return options;
}

Pending node_event(std::uint64_t tag, NodeStatus status) {
  struct Kept {
    NodeStatus status;
    std::string endpoint;
    std::vector<std::string> others_at;
    std::vector<cluster_node_other> others;
    cluster_node_status row{};
  };
  auto kept = std::make_shared<Kept>();
  kept->status = std::move(status);
  const NodeStatus& now = kept->status;
  const bool is_agent_alone = now.agent && now.endpoint == Endpoint();
  kept->endpoint = to_string(is_agent_alone ? now.agent->endpoint : now.endpoint);
  for (const NodeStatus::Other& other : now.others) {
    kept->others_at.push_back(to_string(other.endpoint));
  }
  for (std::size_t i = 0; i < now.others.size(); ++i) {
    const NodeStatus::Other& other = now.others[i];
    kept->others.push_back({other.id.value(), kept->others_at[i].c_str(),
                            static_cast<std::int32_t>(other.role), other.is_up,
                            other.problem.c_str()});
  }
  cluster_node_status& row = kept->row;
  row.state = static_cast<std::int32_t>(now.state);
  row.flags = now.leadership.is_self ? CLUSTER_FLAG_SELF : 0;
  row.reason = now.reason.c_str();
  row.advice = now.advice.c_str();
  row.cluster = now.cluster.value();
  row.self = now.self.value();
  row.leader = now.leadership.leader.value();
  row.endpoint = kept->endpoint.c_str();
  row.voters = now.voters;
  row.voters_up = now.voters_up;
  row.others = kept->others.data();
  row.other_count = kept->others.size();
  row.agent = now.agent ? now.agent->id.value().c_str() : "";
  row.agent_problem = now.agent ? now.agent->problem.c_str() : "";
  Pending pending = event_of(tag, CLUSTER_EVENT_NODE);
  set_item(pending, kept, kept->row);
  return pending;
}

}  // namespace

int32_t cluster_node_open(cluster_runtime* runtime, const cluster_node_options* given,
                          cluster_node** out) {
  if (out == nullptr) return refuse(Errc::invalid_argument, "`out` is NULL");
  if (auto code = refusal_of(runtime)) return code;
  auto options = options_of(given, *runtime);
  if (!options) return refuse(options.error());
  auto handle = std::make_unique<cluster_node>();
  if (runtime->node != nullptr) {
    handle->space = options->enrollment.space;
    if (auto numbered = number_founders(*options, runtime->node->index()); !numbered)
      return refuse(numbered.error());
    set_snapshots(options->log, *runtime);
  }
  const std::shared_ptr<Gateway> web = options->gateway;
  auto node = Node::open(*runtime->runtime, *std::move(options));
  if (!node) return refuse(node.error());
  handle->queue = runtime->queue;
  handle->node = *std::move(node);
  if (web && handle->node->has_registry() && handle->node->registry().is_member()) {
    const bool has_tls = taken_web(given->web, runtime->is_managed)->tls.has_value();
    handle->web_url = (has_tls ? "https://" : "http://") + to_string(gateway_endpoint(*web));
  }
  if (handle->node->has_registry()) {
    set_registry(handle->registry, runtime->queue, handle->node->registry());
  }
  *out = handle.release();
  return CLUSTER_OK;
}

void cluster_node_close(cluster_node* node) {
  if (!is_usable(node)) return;
  node->node.reset();
  delete node;
}

cluster_registry* cluster_node_registry(cluster_node* node) {
  return is_usable(node) && node->node->has_registry() ? &node->registry : nullptr;
}

int32_t cluster_node_open_work(cluster_node* node, const cluster_work_options* given,
                               cluster_work** out) {
  if (auto code = refusal_of(node)) return code;
  return open_work(node->queue, given, out, [node](WorkOptions options) {
    if (options.space.empty()) options.space = node->space;
    return node->node->open_work(std::move(options));
  });
}

int32_t cluster_node_client(cluster_node* node, cluster_client** out) {
  if (auto code = refusal_of(node)) return code;
  if (out == nullptr) return refuse(Errc::invalid_argument, "`out` is NULL");
  *out = client_handle(node->queue, node->node->client());
  return CLUSTER_OK;
}

int32_t cluster_node_read_status(cluster_node* node, uint64_t tag) {
  if (auto code = refusal_of(node)) return code;
  node->queue->push(node_event(tag, node->node->status()));
  return CLUSTER_OK;
}

int32_t cluster_node_wait(cluster_node* node, int64_t timeout_ms, uint64_t tag) {
  if (auto code = refusal_of(node)) return code;
  if (timeout_ms < 0) return refuse(Errc::invalid_argument, "`timeout_ms` is below 0");
  auto wait = timeout_ms == 0
                  ? node->node->wait_until_serving()
                  : node->node->wait_until_serving(std::chrono::milliseconds(timeout_ms));
  return answer(node->queue, tag, CLUSTER_EVENT_NODE, std::move(wait),
                [tag](NodeStatus status) { return node_event(tag, std::move(status)); });
}

int32_t cluster_node_watch(cluster_node* node, uint64_t tag) {
  if (auto code = refusal_of(node)) return code;
  node->node->on_stop_requested([queue = node->queue, tag](bool kill_tasks) {
    Pending pending = event_of(tag, CLUSTER_EVENT_STOP_ASKED);
    if (kill_tasks) pending.event.flags = CLUSTER_FLAG_KILL;
    queue->push(std::move(pending));
  });
  node->node->on_failed([queue = node->queue, tag](const Error& error) {
    queue->push(failure(tag, error, CLUSTER_EVENT_NODE_FAILED));
  });
  return CLUSTER_OK;
}

int32_t cluster_node_stop_agent(cluster_node* node, int32_t kill_tasks, uint64_t tag) {
  if (auto code = refusal_of(node)) return code;
  return answer_done(node->queue, tag, node->node->stop_agent(kill_tasks != 0));
}

int32_t cluster_node_launch(cluster_node* node, const cluster_task* given, int32_t ends_with_node,
                            uint64_t tag) {
  if (auto code = refusal_of(node)) return code;
  auto task = taken_task(given);
  if (!task) return refuse(task.error());
  LaunchOptions how{.ends_with_agent = ends_with_node != 0,
                    .observer = [queue = node->queue, tag](const TaskStatus& status) {
                      queue->push(task_event(tag, status));
                    }};
  node->node->launch(*std::move(task), std::move(how))
      .then([queue = node->queue, tag](const Result<void>& launched) {
        if (!launched) queue->push(failure(tag, launched.error(), CLUSTER_EVENT_TASK));
      });
  return CLUSTER_OK;
}

int32_t cluster_node_kill(cluster_node* node, const char* task, int64_t grace_ms) {
  if (auto code = refusal_of(node)) return code;
  std::optional<Duration> grace;
  if (grace_ms >= 0) grace = std::chrono::milliseconds(grace_ms);
  node->node->kill(TaskId(text(task)), grace);
  return CLUSTER_OK;
}

int32_t cluster_node_leave(cluster_node* node, const cluster_call* given, uint64_t tag) {
  if (auto code = refusal_of(node)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  LeaveOptions how;
  if (call->call.timeout > Duration::zero()) how.timeout = call->call.timeout;
  return answer_done(node->queue, tag, node->node->leave(how));
}

size_t cluster_node_masters(cluster_node* node, char* to, size_t capacity) {
  if (!is_usable(node)) return 0;
  std::string masters;
  for (const Endpoint& master : node->node->masters()) {
    if (!masters.empty()) masters += ',';
    masters += to_string(master);
  }
  return give_text(masters, to, capacity);
}

size_t cluster_node_web_url(cluster_node* node, char* to, size_t capacity) {
  return is_usable(node) ? give_text(node->web_url, to, capacity) : 0;
}

size_t cluster_node_metrics(cluster_node* node, char* to, size_t capacity) {
  if (!is_usable(node)) return 0;
  return give_text(to_prometheus(node->node->metrics()), to, capacity);
}
