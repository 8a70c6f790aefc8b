// Implements the public class `Agent`, whose calls go to the node thread.
#include "cluster/agent.hpp"

#include <filesystem>
#include <vector>

#include "agentlib/agent_instance.hpp"
#include "agentlib/agent_parts.hpp"
#include "agentlib/audit_texts.hpp"
#include "agentlib/limits/machine.hpp"
#include "agentlib/process/task_directory.hpp"
#include "formats/agent_directory/agent_directory.hpp"

namespace cluster {

using namespace agentlib;

struct Agent::Impl : AgentInstance {
  using AgentInstance::AgentInstance;
};

namespace {

// The masters have given up the tasks. Their rows stay, so that the agent finds their processes.
Result<void> take_new_id(OpenedCheckpoint& opened, const AgentId& id) {
  opened.saved.identity.agent = id;
  std::vector<agentlib::Change> changes{PutIdentity{opened.saved.identity}};
  for (agentlib::TaskRow& row : opened.saved.tasks) {
    row.status.agent = id;
    if (!is_hosts(row.key)) {
      row.kill_requested = true;
      row.is_restarting = false;
    }
    changes.emplace_back(PutTask{row});
  }
  return opened.checkpoint->commit(changes);
}

}  // namespace

Result<Agent> AgentParts::start(Runtime& runtime, AgentOptions options, const AgentModules& modules,
                                const AgentId& retired) {
  if (runtime.host().is_forked()) return runtime::forked_error();
  if (auto checked = check_options(options, modules); !checked) return std::move(checked).error();
  auto supervisor =
      options.launcher ? Result<std::string>("") : find_supervisor(options.supervisor);
  if (!supervisor) return std::move(supervisor).error();
  std::error_code error;
  options.directory = std::filesystem::absolute(options.directory, error).lexically_normal();
  while (options.directory.size() > 1 && options.directory.back() == '/') {
    options.directory.pop_back();
  }
  const AgentId fresh = options.initial_id ? options.initial_id : make_agent_id();
  auto opened = open_lmdb_checkpoint(options.directory, fresh);
  if (!opened) return std::move(opened).error();
  convert_agent_directory(options.directory);
  if (opened->saved.identity.agent == retired) {
    const AgentId next = fresh == retired ? make_agent_id() : fresh;
    if (auto taken = take_new_id(*opened, next); !taken) return std::move(taken).error();
  }
  auto impl = std::make_unique<Agent::Impl>(runtime.host(), modules);
  auto result = impl->open(std::move(options), std::move(*opened), std::move(*supervisor));
  if (!result) return std::move(result).error();
  return Agent(std::move(impl));
}

Agent::Agent(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Agent::Agent(Agent&&) noexcept = default;
Agent& Agent::operator=(Agent&&) noexcept = default;
Agent::~Agent() {
  // In a fork, the parent still uses the agent.
  if (impl_ && impl_->host.is_forked()) static_cast<void>(impl_.release());
}

AgentId Agent::id() const { return impl_->id; }
Endpoint Agent::endpoint() const {
  const std::lock_guard lock(impl_->endpoint_mutex);
  return impl_->endpoint;
}
Resources Agent::resources() const { return impl_->resources; }
std::string Agent::isolation() const { return impl_->isolation; }
bool Agent::is_registered() const { return impl_->is_registered; }

std::string Agent::problem() const {
  std::string problem;
  runtime::run_on_node(impl_->host, [&] {
    problem = impl_->failure ? impl_->failure->message() : impl_->driver->core().problem();
  });
  return problem;
}

void Agent::on_stop_requested(std::function<void(bool)> observer) {
  runtime::run_on_node(impl_->host, [&] {
    impl_->on_stop_requested = std::move(observer);
    if (auto request = std::exchange(impl_->stop_request, {})) impl_->request_stop(*request);
  });
}

void Agent::on_failed(std::function<void(const Error&)> observer) {
  runtime::run_on_node(impl_->host, [&] {
    impl_->on_failed = std::move(observer);
    if (impl_->failure) impl_->report_failure(*impl_->failure);
  });
}

Op<void> Agent::stop(bool kill_tasks) {
  if (impl_->host.is_forked()) return Op<void>::ready(runtime::forked_error());
  Promise<void> promise(impl_->host.delivery());
  Op<void> op = promise.op();
  impl_->host.post(impl_->lifeline->guard(
      [impl = impl_.get(), kill_tasks, promise = std::move(promise)]() mutable {
        impl->stops.push_back(std::move(promise));
        impl->driver->stop(kill_tasks);
      }));
  return op;
}

Op<void> Agent::launch(TaskSpec task, LaunchOptions options) {
  if (impl_->host.is_forked()) return Op<void>::ready(runtime::forked_error());
  Promise<void> promise(impl_->host.delivery());
  Op<void> op = promise.op();
  impl_->host.post(impl_->lifeline->guard([impl = impl_.get(), task = std::move(task),
                                           options = std::move(options),
                                           promise = std::move(promise)]() mutable {
    const TaskId id = task.id;
    auto launched = impl->driver->launch(task, options.ends_with_agent);
    // The first status is reported only after it is durable, so the observer is in place by then.
    if (launched && options.observer) impl->observers[id] = std::move(options.observer);
    promise.complete(std::move(launched));
  }));
  return op;
}

void Agent::kill(const TaskId& task, std::optional<Duration> grace) {
  impl_->host.post(impl_->lifeline->guard(
      [impl = impl_.get(), task, grace] { impl->driver->kill(task, grace); }));
}

void Agent::on_task(std::function<void(const TaskStatus&)> observer) {
  runtime::run_on_node(impl_->host, [&] {
    impl_->on_task = std::move(observer);
    if (!impl_->on_task) return;
    for (const auto& [task, status] : std::exchange(impl_->untold, {})) {
      impl_->show(impl_->on_task, status);
    }
  });
}

std::string Agent::sandbox_of(const TaskId& task) const {
  return sandbox_directory(impl_->directory, hosts_key(task));
}

Op<std::vector<TaskUsage>> Agent::usage() const {
  if (impl_->host.is_forked()) return Op<std::vector<TaskUsage>>::ready(runtime::forked_error());
  Promise<std::vector<TaskUsage>> promise(impl_->host.delivery());
  auto op = promise.op();
  impl_->host.post(
      impl_->lifeline->guard([impl = impl_.get(), promise = std::move(promise)]() mutable {
        // A function object must be copyable.
        auto shared = std::make_shared<Promise<std::vector<TaskUsage>>>(std::move(promise));
        impl->monitor->measure(
            [shared](const std::vector<TaskUsage>& usage) { shared->complete(usage); });
      }));
  return op;
}

Metrics Agent::metrics() const {
  // On one of the runtime's threads nobody may wait for a new measurement.
  if (!impl_->host.on_node_thread()) static_cast<void>(usage().get());
  Metrics all;
  runtime::run_on_node(impl_->host, [&] { all = impl_->metrics(); });
  return all;
}

RuntimeHost& AgentParts::host(const Agent& agent) { return agent.impl_->host; }
const std::string& AgentParts::directory(const Agent& agent) { return agent.impl_->directory; }
std::vector<Endpoint> AgentParts::masters(const Agent& agent) {
  return agent.impl_->known_masters->all();
}
void AgentParts::on_masters(Agent& agent,
                            std::function<void(const std::vector<Endpoint>&)> observer) {
  agent.impl_->on_masters = std::move(observer);
}
void AgentParts::on_home(Agent& agent, std::function<void(const Endpoint&)> observer) {
  if (const auto& home = agent.impl_->home) observer(*home);
  agent.impl_->on_home = std::move(observer);
}
std::function<void(const std::vector<AgentProblem>&)> AgentParts::network_observer(Agent& agent) {
  auto& instance = *agent.impl_;
  const auto tell =
      instance.lifeline->guard([&instance](const std::vector<AgentProblem>& problems) {
        instance.driver->set_network_problems(problems);
      });
  return [&to = instance.host, tell](const std::vector<AgentProblem>& problems) {
    to.post([pass = tell, problems]() mutable { pass(problems); });
  };
}
ExecutorPort& AgentParts::executors(Agent& agent) { return *agent.impl_->driver; }
TaskCommands& AgentParts::commands(Agent& agent) { return *agent.impl_->commands; }
const AgentCore& AgentParts::core(const Agent& agent) { return agent.impl_->driver->core(); }
AccessGate& AgentParts::gate(Agent& agent) { return *agent.impl_->gate; }
void AgentParts::report(Agent& agent, const Caller& caller, const TaskKey& task,
                        const std::vector<std::string>& words) {
  agent.impl_->gate->report({.right = Right::exec,
                             .caller = caller,
                             .framework = task.framework,
                             .task = task.task,
                             .change = audit_text(words)});
}
void AgentParts::ask(Agent& agent, const wire::AdminBody& body,
                     std::function<void(wire::AdminBody)> on_answer) {
  agent.impl_->admin->ask(body, std::move(on_answer));
}

}  // namespace cluster
