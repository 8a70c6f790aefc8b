// Agents that exist only in this process, with real connections to the masters. Their tasks run as
// soon as they are launched, and end when they are killed, or as soon as the masters know that they
// run.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/model/records.hpp"
#include "api/wire/agent_messages.hpp"
#include "cluster/runtime.hpp"
#include "runtime/host.hpp"

namespace bench {

using namespace cluster;

// Makes a simulated agent do more of what a real one does. Its tasks then also report the result of
// their health checks. Used on the runtime's thread.
class AgentBehaviour {
 public:
  virtual ~AgentBehaviour() = default;
  virtual void describe(wire::RegisterAgentRequest&) = 0;
  virtual void on_home(const Endpoint&) = 0;
  // Sees each message of the master first.
  virtual std::optional<wire::AgentMessage> respond(const wire::AgentMessage&) = 0;
  virtual void before_start(std::function<void()> start) = 0;
  // The master has acknowledged this.
  virtual void on_started(const TaskId&) = 0;
  virtual void on_ended(const TaskId&) = 0;
};

// All functions may be called from any thread but the runtime's.
class SimulatedAgents {
 public:
  SimulatedAgents(Runtime&, std::vector<Endpoint> masters);
  ~SimulatedAgents();

  // Connects an agent that runs these tasks already.
  void add(const AgentId&, const Resources& total, const std::vector<TaskKey>& tasks = {},
           std::unique_ptr<AgentBehaviour> = nullptr);
  void remove_last(std::size_t count);  // These agents close their connections for good.

  // Tasks that are launched from now on succeed at once, if their ids contain this text.
  void end_tasks(const std::string& text = {});

  std::uint32_t registered() const { return registered_; }
  std::uint64_t registrations() const { return registrations_; }
  // Tasks whose masters know that they run, and tasks whose masters know that they have ended.
  std::uint64_t started() const { return started_; }
  std::uint64_t ended() const { return ended_; }

 private:
  struct Task {
    FrameworkId framework;
    TaskState state = TaskState::running;
    std::uint64_t sequence = 1;
    bool is_known = false;  // The master has acknowledged that it runs.
    bool is_healthy = false;
  };
  struct Agent;

  wire::RegisterAgentRequest describe(const Agent&) const;
  void receive(Agent&, const wire::AgentMessage&);
  void on(Agent&, const wire::AgentRegistered&);
  static void on(Agent&, const wire::RunTask&);
  static void on(Agent&, const wire::KillAgentTask&);
  void on(Agent&, const wire::AgentUpdateAck&);
  static void on(Agent&, const wire::AgentPing&);
  template <class Other>
  void on(Agent&, const Other&) {}

  static void report(Agent&, const TaskId&, const Task&);
  static TaskStatus status_of(const Agent&, const TaskId&, const Task&);

  runtime::Host& host_;
  const std::vector<Endpoint> masters_;
  ClusterUid cluster_;
  std::vector<std::unique_ptr<Agent>> agents_;
  std::atomic<std::uint32_t> registered_{0};
  std::atomic<std::uint64_t> registrations_{0};
  std::atomic<std::uint64_t> started_{0};
  std::atomic<std::uint64_t> ended_{0};
  std::optional<std::string> ending_text_;
};

}  // namespace bench
