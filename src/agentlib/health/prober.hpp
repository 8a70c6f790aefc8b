// Performs health checks: with real processes in production, without any in simulation.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "api/model/task_key.hpp"
#include "cluster/task.hpp"

namespace cluster::agentlib {

// Node thread only.
class Prober {
 public:
  virtual ~Prober() = default;
  // An empty problem means that the task is healthy.
  using Done = std::function<void(const std::string& problem)>;
  // Begins one check of a running task. `done` is called once, never inside this call.
  virtual void begin(const TaskKey& task, std::uint64_t number, const HealthCheck& check,
                     Done done) = 0;
  // The same in a further container of the task; an empty name means the task's own command.
  virtual void begin_in(const std::string& /*container*/, const TaskKey& task, std::uint64_t number,
                        const HealthCheck& check, Done done) {
    begin(task, number, check, std::move(done));
  }
  // Checks that are more than the agent can run at a time wait for others. `on_queue` is called
  // with true for each of them, and with false when it begins: its timeout begins then.
  using OnQueue = std::function<void(const TaskKey&, std::uint64_t number, bool waits)>;
  virtual void on_queue(OnQueue /*on_queue*/) {}
  // Abandons a check; its `done` is not called any more.
  virtual void abandon(const TaskKey& task, std::uint64_t number) = 0;
  virtual void abandon_all() = 0;
};

}  // namespace cluster::agentlib
