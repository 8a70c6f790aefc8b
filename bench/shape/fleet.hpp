// Simulated agents that load the leader as real ones do: they have all features and a subnet,
// report their volumes and disk usage, and follow service discovery with the agents' own follower.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "bench/service/cluster.hpp"

namespace bench {

// Its functions block, and must not be called on the runtime's thread.
class Fleet {
 public:
  // Waits until the agents are registered. One in 50 has GPUs.
  Fleet(ServedCluster&, std::uint32_t agents);
  ~Fleet() { stop(machines_.size()); }
  Fleet(const Fleet&) = delete;
  Fleet& operator=(const Fleet&) = delete;

  // The agents begin to follow, a few at a time.
  void follow_discovery();
  // Waits until all are registered, and each has confirmed with the leader that it is current.
  void await_discovery();
  // The last agents vanish with their tasks.
  void stop(std::size_t count);

  // These count the tasks whose names consist of `stem` and a number, as the leader knows them.
  struct Tasks {
    std::int64_t running = 0;
    std::int64_t ended = 0;
  };
  Tasks tasks(const std::string& stem);

  std::uint32_t gpus() const { return gpus_; }
  std::size_t size() const { return machines_.size(); }
  std::uint64_t discovery_bytes() const { return discovery_bytes_; }

 private:
  class Machine;
  void confirm_discovery(std::size_t first, std::size_t end);
  void count(const TaskId&, Tasks change);

  ServedCluster& cluster_;
  std::vector<AgentFeature> features_;
  std::vector<Machine*> machines_;  // The simulated agents own them.
  std::uint32_t gpus_ = 0;
  std::atomic<std::uint64_t> discovery_bytes_ = 0;
  std::atomic<std::size_t> unconfirmed_ = 0;
  std::mutex mutex_;
  std::map<std::string, Tasks> tasks_;  // Guarded.
};

}  // namespace bench
