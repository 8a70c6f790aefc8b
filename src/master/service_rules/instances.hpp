// The instances of one version of a service, and which of them to start or to stop.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "master/state/cluster_state.hpp"

namespace cluster::services {

// True if the task can serve: it runs, and all its kinds of health checks succeed.
bool is_ready(const TaskStatus&, const TaskSettings&);

// True if the running task has a health check of its own or of its image.
bool is_checked(const TaskStatus&, const TaskSettings&);

bool is_leaving(const AgentRecord&);  // True if it drains, or is drained.

// True if the tasks write to a persistent volume that they do not share. Then instances of two
// versions never run at the same time, and an instance that is replaced ends first.
bool writes_alone(const TaskSettings&);

struct Instance {
  // Its health, as far as known. Only instances that are `down` are stopped without counting as a
  // loss, and only those that are `ready` make up for the loss of others.
  enum class Health : std::uint8_t {
    down,      // It does not run, or its checks fail.
    doubtful,  // Its agent is silent, or it has not been ready for long enough.
    ready,
  };

  std::uint32_t index = 0;
  bool is_wanted = true;
  bool is_running = false;  // It has a task that has not ended, on an agent that can be reached.
  bool is_up = false;       // Its process runs.
  bool must_leave = false;  // Another instance replaces it: its agent drains, for example.
  Health health = Health::down;
  AgentId agent;
  WallTime launched_at{};
};

struct Instances {
  const JobRecord* job = nullptr;
  std::vector<Instance> all;  // Those that are wanted or have a task, sorted by index.
  std::uint32_t wanted = 0;
  std::uint32_t up = 0;        // Counts only wanted ones.
  std::uint32_t ready = 0;     // Counts only wanted ones.
  std::uint32_t down = 0;      // Counts only wanted ones.
  std::uint32_t stopping = 0;  // Running, but not wanted any more.
  std::uint32_t leaving = 0;   // Counts only wanted ones.
  std::uint32_t leaving_ready = 0;
  // These wanted ones are not restarted. The completed ones also count as `ready`, because nothing
  // has to wait for them.
  std::uint32_t completed = 0;
  std::uint32_t failed = 0;
};

// Returns the latest status of a running task; none if its agent has not reported to this leader,
// or is silent.
using StatusOf = std::function<std::optional<TaskStatus>(const TaskRecord&)>;
using IsConnected = std::function<bool(const AgentId&)>;

// Returns the instances of a job of kind `service`. `judge` sets the health of those that run on
// registered agents.
using JudgeTask = std::function<void(const TaskRecord&, Instance&)>;
// Returns the instance with this index and task if nothing has happened to it since it was examined
// last, or null. Looking up thousands of tasks takes the leader many milliseconds.
using FindUnchanged = std::function<const Instance*(std::uint32_t index, const JobTask&)>;
Instances instances_of(const ClusterState&, const JobRecord&, const JudgeTask& judge,
                       const FindUnchanged& find_unchanged = nullptr);

// Marks an instance as one that must leave its agent.
void mark_leaving(Instances&, std::uint32_t index);

// Returns the command that makes `count` further instances wanted. Those that are being stopped,
// but still serve, come first.
SetInstances start(const Instances&, std::uint32_t count, WallTime at);

// Returns the command that makes these instances wanted, or gives them up.
SetInstances want(const Instances&, std::vector<std::uint32_t> indexes, bool is_wanted,
                  WallTime at);

}  // namespace cluster::services
