// Implements the public class `Node`: forwards calls from any thread to the parts on the node
// thread.
#include "cluster/node.hpp"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "agentlib/agent_parts.hpp"
#include "agentlib/limits/machine.hpp"
#include "base/check.hpp"
#include "cluster/text.hpp"
#include "node/node_parts.hpp"
#include "node/piece_tasks.hpp"
#include "registry/work/instance.hpp"
#include "registry/work/keeper.hpp"
#include "replog/open.hpp"

namespace cluster {
namespace {

Result<void> check_options(NodeOptions& options) {
  auto wrong = [](std::string what) { return Error{Errc::invalid_argument, std::move(what)}; };
  if (!options.is_member && !options.agent && !options.enrollment) {
    return wrong("a node is a member, an agent or both; this is neither");
  }
  if (options.directory.empty() && options.agent) options.directory = options.agent->directory;
  if (options.directory.empty()) return wrong("a node needs a directory of its own");
  return {};
}

std::optional<work::OwnAgent> describe_agent(const std::shared_ptr<Agent>& agent,
                                             const NodeOptions& options) {
  if (!agent) return std::nullopt;
  const AgentOptions& with = *options.agent;
  const Scalar cpus = (with.reserved.empty() ? agent->resources() : with.resources).cpus();
  work::OwnAgent own{.id = agent->id(),
                     .cpus = static_cast<std::uint32_t>(cpus.in_thousandths() / 1000),
                     .process = ::getpid(),
                     .token = options.token};
  own.masters = [weak = std::weak_ptr(agent)] {
    const auto alive = weak.lock();
    return alive ? AgentParts::masters(*alive) : std::vector<Endpoint>();
  };
  own.is_registered = [weak = std::weak_ptr(agent)] {
    const auto alive = weak.lock();
    return alive && alive->is_registered();
  };
  if (own.cpus == 0) own.refusal = "the agent has less than one cpu that is not reserved";
  if (with.launcher) own.refusal = "the agent has a `launcher`, which may run no shell commands";
  if (own.masters().empty()) own.refusal = "the agent has no masters";
  if (options.is_member && !options.leads_tasks)
    own.refusal = "`NodeOptions::leads_tasks` is false";
  return own;
}

}  // namespace

Node::Node(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Node::Node(Node&&) noexcept = default;
Node& Node::operator=(Node&& other) noexcept {
  std::swap(impl_, other.impl_);
  return *this;
}
Node::~Node() {
  if (impl_) impl_->close();
}

Result<Node> Node::open_with(Runtime& runtime, NodeOptions options,
                             const std::vector<NodeFeature>& features) {
  if (runtime.host().is_forked()) return runtime::forked_error();
  if (auto checked = check_options(options); !checked) return std::move(checked).error();
  auto impl = std::make_shared<Impl>(runtime, std::move(options), features);
  auto opened = impl->open(runtime);
  if (!opened) {
    impl->close();
    return std::move(opened).error();
  }
  Node result(impl);
  if (impl->network) opened = impl->network->start_ingress(result);
  if (!opened) return std::move(opened).error();
  return result;
}

bool Node::has_registry() const { return impl_->registry.has_value(); }

Registry& Node::registry() {
  CLUSTER_CHECK(has_registry(), "an agent that is no member has no registry");
  return *impl_->registry;
}

Result<Work> Node::open_work(WorkOptions options) {
  if (!has_registry()) {
    return Error{Errc::invalid_argument,
                 "this agent has no registry to share work by; its join token needs the right "
                 "`work:SPACE`"};
  }
  if (impl_->outer.is_forked()) return runtime::forked_error();
  Endpoint address = status().endpoint;
  std::optional<std::string> own_space;
  std::shared_ptr<work::CallPort> port;
  runtime::run_on_node(impl_->outer, [&, &node = *impl_] {
    if (node.enrolled && options.space.empty()) options.space = node.enrolled->space();
    if (node.working) own_space = node.enrolled->space();
    // A copy from a secret is reached where it listens, even if the members know an earlier
    // address.
    const Enrollment& how = node.options.enrollment;
    const bool is_as_bound =
        !how.secret.empty() && how.advertise == Endpoint() && !is_wildcard_host(address.host);
    const Endpoint advertised = node.working || is_as_bound ? address
                                : node.enrolled             ? node.enrolled->advertised()
                                                            : Endpoint();
    if (is_wildcard_host(address.host) && advertised != Endpoint()) address = advertised;
    if (!node.call_port) {
      node.call_port = std::make_shared<work::CallPort>(
          node.outer, advertised, node.options.directory, describe_agent(node.agent, node.options));
      if (node.is_closed || (node.working && node.failure)) node.call_port->close();
      if (node.working) node.call_port->open(node.working->listener());
      if (node.master) node.call_port->open(replog::listener_of(node.master->log()));
    }
    port = node.call_port;
  });
  if (own_space && *own_space != options.space) {
    return Error{Errc::permission, "this copy may work only in the space \"" + *own_space +
                                       "\", not in \"" + options.space + "\""};
  }
  // The member's id is not known before the cluster has formed.
  if (address.host.empty() || is_wildcard_host(address.host))
    address.host = agentlib::system_hostname();
  Result<Work> work = Error{Errc::closed, "the node's runtime has ended"};
  runtime::run_on_node(impl_->outer, [&, &others = impl_->participants] {
    std::erase_if(others, [](const node::Participant& one) {
      const auto keeper = one.keeper.lock();
      return !keeper || keeper->is_over();
    });
    const auto place = [&options] { return options.space + "/" + options.member; };
    if (options.member.empty()) {
      // A second one with the same name would count as a restart of the first, and get its calls.
      options.member = to_string(address);
      for (int n = 2; std::ranges::contains(others, place(), &node::Participant::name); ++n)
        options.member = to_string(address) + "#" + std::to_string(n);
    }
    work = WorkAccess::open(*impl_->registry, options, std::move(port));
    const auto leave = [](WorkKeeper& keeper, const CallOptions& how) { return keeper.leave(how); };
    if (work) others.push_back({place(), WorkAccess::keeper(*work), leave});
  });
  return work;
}

WorkHandlers Node::run_as_tasks(std::function<TaskSpec(const Piece&)> task) {
  auto agent = [weak = std::weak_ptr(impl_)]() -> std::shared_ptr<Agent> {
    auto impl = weak.lock();
    return impl ? impl->agent_now() : nullptr;
  };
  return node::run_as_tasks(std::move(agent), std::move(task));
}

Op<void> Node::launch(TaskSpec task, LaunchOptions options) {
  if (impl_->outer.is_forked()) return Op<void>::ready(runtime::forked_error());
  if (auto agent = impl_->agent_now()) return agent->launch(std::move(task), std::move(options));
  return Op<void>::ready(
      Error{Errc::unsupported, "this node runs no tasks: see `NodeOptions::agent`"});
}

void Node::kill(const TaskId& task, std::optional<Duration> grace) {
  if (auto agent = impl_->agent_now()) agent->kill(task, grace);
}

NodeStatus Node::status() const {
  NodeStatus status{.state = NodeState::closed, .reason = "it does not run in this process"};
  runtime::run_on_node(impl_->outer, [&] { status = impl_->look(); });
  return status;
}

Op<NodeStatus> Node::wait_until_serving(Duration timeout) {
  if (impl_->outer.is_forked()) return Op<NodeStatus>::ready(runtime::forked_error());
  Promise<NodeStatus> promise(impl_->outer.delivery());
  auto op = promise.op();
  impl_->outer.post(
      [impl = impl_, deadline = impl_->outer.now() + timeout,
       promise = std::move(promise)]() mutable { impl->wait(std::move(promise), deadline); });
  return op;
}

std::vector<Endpoint> Node::masters() const {
  std::vector<Endpoint> masters;
  runtime::run_on_node(impl_->outer, [&] {
    if (!impl_->master) {
      if (impl_->options.agent) masters = impl_->options.agent->masters;
      if (impl_->working) masters = impl_->working->masters();
      return;
    }
    masters.push_back(node::own_endpoint(impl_->master->endpoint()));
    const NodeId self = impl_->master->log().self();
    for (const MemberInfo& member : impl_->master->log().members().members) {
      if (member.id != self && member.has_joined) masters.push_back(member.endpoint);
    }
  });
  return masters;
}

Metrics Node::metrics() const {
  Metrics metrics;
  runtime::run_on_node(impl_->outer, [&] { metrics = impl_->count(); });
  return metrics;
}

void Node::on_stop_requested(std::function<void(bool kill_tasks)> observer) {
  if (auto agent = impl_->agent_now()) agent->on_stop_requested(std::move(observer));
}

void Node::on_failed(std::function<void(const Error&)> observer) {
  if (auto agent = impl_->agent_now()) {
    agent->on_failed([weak = std::weak_ptr(impl_)](const Error& error) {
      auto impl = weak.lock();
      if (impl) impl->outer.post([impl, error] { impl->fail(error); });
    });
  }
  runtime::run_on_node(impl_->outer, [&] {
    impl_->on_failed = std::move(observer);
    if (auto failure = std::exchange(impl_->failure, std::nullopt)) impl_->fail(*failure);
  });
}

Op<void> Node::stop_agent(bool kill_tasks) {
  if (impl_->outer.is_forked()) return Op<void>::ready(runtime::forked_error());
  auto agent = impl_->agent_now();
  if (!agent) return Op<void>::ready({});
  if (kill_tasks) runtime::run_on_node(impl_->outer, [this] { impl_->has_ended_tasks = true; });
  return agent->stop(kill_tasks);
}

void Node::close() { impl_->close(); }

Op<void> Node::leave(const LeaveOptions& options) {
  if (impl_->outer.is_forked()) return Op<void>::ready(runtime::forked_error());
  Promise<void> promise(impl_->outer.delivery());
  auto op = promise.op();
  impl_->outer.post(
      [impl = impl_, deadline = impl_->outer.now() + options.timeout,
       promise = std::move(promise)]() mutable { impl->leave(std::move(promise), deadline); });
  return op;
}

}  // namespace cluster
