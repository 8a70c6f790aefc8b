#include "bench/service/agents.hpp"

#include <cstdio>
#include <cstdlib>
#include <utility>

#include "cluster/text.hpp"

namespace bench {
namespace {

constexpr Duration dial_pause = std::chrono::milliseconds(20);
constexpr std::size_t dials_max = 500;  // In each pause; a listener's queue is not longer.

}  // namespace

SimulatedAgents::SimulatedAgents(Runtime& runtime, std::vector<Endpoint> masters)
    : host_(runtime.host()), masters_(std::move(masters)) {
  runtime::run_on_node(host_, [this] { alarm_ = host_.make_alarm([this] { dial_waiting(); }); });
}

SimulatedAgents::~SimulatedAgents() {
  runtime::run_on_node(host_, [this] {
    alarm_.reset();
    for (const auto& [session, agent] : sessions_) host_.transport().close(session);
  });
}

void SimulatedAgents::add(const AgentId& id, const Resources& total,
                          const std::vector<TaskKey>& tasks,
                          std::unique_ptr<AgentBehaviour> behaviour) {
  auto agent =
      std::make_unique<Agent>(Agent{.id = id, .total = total, .behaviour = std::move(behaviour)});
  for (const TaskKey& key : tasks) {
    agent->tasks.emplace(key.task, Task{.framework = key.framework, .is_known = true});
  }
  runtime::run_on_node(host_, [&] {
    waiting_.push_back(agent.get());
    agents_.push_back(std::move(agent));
    alarm_->set(host_.now());
  });
}

void SimulatedAgents::remove_last(std::size_t count) {
  runtime::run_on_node(host_, [&] {
    for (; count > 0; --count) {
      leave(*agents_.back());
      std::erase(waiting_, agents_.back().get());
      agents_.pop_back();
    }
  });
}

void SimulatedAgents::end_tasks(const std::string& text) {
  runtime::run_on_node(host_, [&] { ending_text_ = text; });
}

void SimulatedAgents::dial_waiting() {
  for (std::size_t i = 0; i < dials_max && !waiting_.empty(); ++i) {
    Agent* agent = waiting_.back();
    waiting_.pop_back();
    const Endpoint& master = leader_ ? *leader_ : masters_[next_master_++ % masters_.size()];
    agent->session = host_.transport().dial(master, runtime::Lane::agent, *this);
    sessions_[agent->session] = agent;
  }
  if (!waiting_.empty()) alarm_->set(host_.now() + dial_pause);
}

void SimulatedAgents::leave(Agent& agent) {
  host_.transport().close(agent.session);
  on_close(agent.session, Error{Errc::closed, "it left"});
}

void SimulatedAgents::on_close(runtime::SessionId session, const Error& why) {
  const auto found = sessions_.find(session);
  if (found == sessions_.end()) return;
  Agent* agent = found->second;
  sessions_.erase(found);
  if (std::exchange(agent->is_registered, false)) {
    --registered_;
    leader_.reset();
  }
  // Until the election, a follower may still name the dead leader.
  if (leader_ && why.context.find(to_string(*leader_)) != std::string::npos &&
      why.context.find("refused") != std::string::npos)
    leader_.reset();
  waiting_.push_back(agent);
  alarm_->set(host_.now() + dial_pause);
}

void SimulatedAgents::on_open(runtime::SessionId session, const Endpoint&) {
  const Agent& agent = *sessions_.at(session);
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
  host_.transport().send(session, wire::encode(wire::AgentMessage(std::move(request))));
}

void SimulatedAgents::on_message(runtime::SessionId session, Bytes bytes) {
  const auto found = sessions_.find(session);
  if (found == sessions_.end()) return;
  const auto message = wire::decode_agent_message(bytes.view());
  if (!message) return leave(*found->second);
  if (const auto& behaviour = found->second->behaviour) {
    if (const auto response = behaviour->respond(*message))
      host_.transport().send(session, wire::encode(*response));
  }
  message->visit([&](const auto& one) { on(*found->second, one); });
}

void SimulatedAgents::on(Agent& agent, const wire::AgentRegistered& message) {
  cluster_ = message.cluster;
  if (!std::exchange(agent.is_registered, true)) ++registered_;
  ++registrations_;
  for (const auto& [id, task] : agent.tasks) {
    if (!task.is_known || is_terminal(task.state)) report(agent, id, task);
  }
}

void SimulatedAgents::on(Agent& agent, const wire::AgentRedirect& redirect) {
  leader_ = redirect.leader;
  leave(agent);
}

void SimulatedAgents::on(Agent&, const wire::AgentRefused& refused) {
  std::fprintf(stderr, "a simulated agent was refused: %s\n", refused.error.message().c_str());
  std::exit(1);
}

void SimulatedAgents::on(Agent& agent, const wire::RunTask& run) {
  const auto start = [this, &agent, id = run.task, framework = run.framework] {
    const auto [task, is_new] = agent.tasks.try_emplace(id, Task{.framework = framework});
    if (agent.is_registered) report(agent, id, task->second);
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
  host_.transport().send(agent.session, wire::encode(wire::AgentMessage(wire::AgentPong{})));
}

void SimulatedAgents::report(Agent& agent, const TaskId& id, const Task& task) {
  const wire::AgentUpdate update{.framework = task.framework, .status = status_of(agent, id, task)};
  host_.transport().send(agent.session, wire::encode(wire::AgentMessage(update)));
}

TaskStatus SimulatedAgents::status_of(const Agent& agent, const TaskId& id, const Task& task) {
  TaskStatus status{.task = id, .state = task.state, .sequence = task.sequence, .agent = agent.id};
  if (task.state == TaskState::finished) status.exit = TaskExit{};
  if (task.state == TaskState::running && task.is_healthy) status.ready = true;
  return status;
}

}  // namespace bench
