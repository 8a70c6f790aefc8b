#include "bench/service/agents.hpp"

#include <unordered_map>
#include <utility>

#include "bench/service/agent_link.hpp"

namespace bench {

struct SimulatedAgents::Agent {
  AgentId id;
  Resources total;
  std::unique_ptr<AgentLink> link{};
  std::unordered_map<TaskId, Task> tasks{};
  std::unique_ptr<AgentBehaviour> behaviour{};
};

SimulatedAgents::SimulatedAgents(Runtime& runtime, std::vector<Endpoint> masters)
    : host_(runtime.host()), masters_(std::move(masters)) {}

SimulatedAgents::~SimulatedAgents() { remove_last(agents_.size()); }

void SimulatedAgents::add(const AgentId& id, const Resources& total,
                          const std::vector<TaskKey>& tasks,
                          std::unique_ptr<AgentBehaviour> behaviour) {
  auto agent =
      std::make_unique<Agent>(Agent{.id = id, .total = total, .behaviour = std::move(behaviour)});
  for (const TaskKey& key : tasks) {
    agent->tasks.emplace(key.task, Task{.framework = key.framework, .is_known = true});
  }
  runtime::run_on_node(host_, [&] {
    Agent& added = *agents_.emplace_back(std::move(agent));
    added.link = std::make_unique<AgentLink>(
        host_, masters_,
        AgentLink::Observers{
            .describe = [this, &added] { return describe(added); },
            .on_message = [this, &added](const wire::AgentMessage& one) { receive(added, one); },
            .on_registration = [this](bool is_on) { is_on ? ++registered_ : --registered_; },
            .on_home =
                [&added](const Endpoint& home) {
                  if (added.behaviour) added.behaviour->on_home(home);
                }});
  });
}

void SimulatedAgents::remove_last(std::size_t count) {
  runtime::run_on_node(host_, [&] {
    for (; count > 0; --count) {
      if (agents_.back()->link->is_registered()) --registered_;
      agents_.pop_back();
    }
  });
}

void SimulatedAgents::end_tasks(const std::string& text) {
  runtime::run_on_node(host_, [&] { ending_text_ = text; });
}

wire::RegisterAgentRequest SimulatedAgents::describe(const Agent& agent) const {
  wire::RegisterAgentRequest request{.agent = agent.id,
                                     .cluster = cluster_,
                                     .hostname = "host",
                                     .endpoint = {"127.0.0.1", 1},
                                     .total = agent.total,
                                     .isolation = "simulated",
                                     .tasks = {}};
  for (const auto& [id, task] : agent.tasks) {
    request.tasks.push_back({task.framework, status_of(agent, id, task)});
  }
  if (agent.behaviour) agent.behaviour->describe(request);
  return request;
}

void SimulatedAgents::receive(Agent& agent, const wire::AgentMessage& message) {
  if (agent.behaviour) {
    if (const auto response = agent.behaviour->respond(message)) agent.link->send(*response);
  }
  message.visit([&](const auto& one) { this->on(agent, one); });
}

void SimulatedAgents::on(Agent& agent, const wire::AgentRegistered& message) {
  cluster_ = message.cluster;
  ++registrations_;
  for (const auto& [id, task] : agent.tasks) {
    if (!task.is_known || is_terminal(task.state)) report(agent, id, task);
  }
}

void SimulatedAgents::on(Agent& agent, const wire::RunTask& run) {
  const auto start = [&agent, id = run.task, framework = run.framework] {
    const auto [task, is_new] = agent.tasks.try_emplace(id, Task{.framework = framework});
    if (agent.link->is_registered()) report(agent, id, task->second);
  };
  agent.behaviour ? agent.behaviour->before_start(start) : start();
}

void SimulatedAgents::on(Agent& agent, const wire::KillAgentTask& kill) {
  const auto [task, is_new] = agent.tasks.try_emplace(kill.task, Task{.framework = kill.framework});
  if (!is_terminal(task->second.state)) {
    task->second.state = TaskState::killed;
    ++task->second.sequence;
  }
  report(agent, kill.task, task->second);
}

void SimulatedAgents::on(Agent& agent, const wire::AgentUpdateAck& ack) {
  const auto found = agent.tasks.find(ack.task);
  if (found == agent.tasks.end() || ack.sequence < found->second.sequence) return;
  Task& task = found->second;
  const bool is_short = ending_text_ && ack.task.value().find(*ending_text_) != std::string::npos;
  if (is_terminal(task.state)) {
    agent.tasks.erase(found);
    ++ended_;
    if (agent.behaviour) agent.behaviour->on_ended(ack.task);
  } else if (agent.behaviour && !is_short && !std::exchange(task.is_healthy, true)) {
    ++task.sequence;
    report(agent, ack.task, task);
  } else if (!std::exchange(task.is_known, true)) {
    ++started_;
    if (agent.behaviour) agent.behaviour->on_started(ack.task);
    if (!is_short) return;
    task.state = TaskState::finished;
    ++task.sequence;
    report(agent, ack.task, task);
  }
}

void SimulatedAgents::on(Agent& agent, const wire::AgentPing&) {
  agent.link->send(wire::AgentMessage(wire::AgentPong{}));
}

void SimulatedAgents::report(Agent& agent, const TaskId& id, const Task& task) {
  const wire::AgentUpdate update{.framework = task.framework, .status = status_of(agent, id, task)};
  agent.link->send(wire::AgentMessage(update));
}

TaskStatus SimulatedAgents::status_of(const Agent& agent, const TaskId& id, const Task& task) {
  TaskStatus status{.task = id, .state = task.state, .sequence = task.sequence, .agent = agent.id};
  if (task.state == TaskState::finished) status.exit = TaskExit{};
  if (task.state == TaskState::running && task.is_healthy) status.ready = true;
  return status;
}

}  // namespace bench
