// The controller of node pools between a simulated cluster and a simulated cloud, for tests and
// benchmarks. The cluster has the real state, job scheduler and engine of services, but no log: a
// leader that dies has committed the first of its commands, and its calls still take effect.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/random.hpp"
#include "master/controllers/pools/core.hpp"
#include "master/controllers/services/plans/simulation.hpp"

namespace cluster::sim {

struct CloudMachine {
  MachineRequest request{};
  Time listed_at{};
  Time joins_at = time_never;
  Time reclaimed_at = time_never;
  bool is_stopped = false;
  std::string end_reason{};  // Not empty: it is listed as ended.
};

class PoolWorld {
 public:
  explicit PoolWorld(std::uint64_t seed = 1);

  // These may change at any time.
  Duration tick = std::chrono::seconds(10);
  Duration boot_time = std::chrono::seconds(30);
  Duration list_lag{};              // For so long, `list` and `delete` do not find a new machine.
  std::uint64_t fault_percent = 0;  // The chance of each random fault.
  // Each of these has names of types.
  std::set<std::string> sold_out, never_joining, hanging;
  std::map<std::string, std::string> real_resources;
  std::optional<Errc> failure;  // Every call of the provider fails with this.
  std::function<void()> after_tick;

  std::map<std::string, CloudMachine> cloud;  // By the provider's id, which is also the agent's.
  std::size_t calls = 0;
  std::size_t created = 0;
  std::size_t deleted = 0;
  std::vector<std::string> violations;  // Doubled machines, and deletions that did harm.
  master::LiveView live;

  planner::Simulation& simulation() { return simulation_; }
  const ClusterState& state() const { return simulation_.state(); }
  Time now() const { return now_; }

  void set_pool(const PoolRecord&);
  void submit(const JobSpec&);
  void deploy(const JobSpec&, const ServiceSettings& = {});
  void change_service(const wire::ChangeServiceRequest&);
  void add_agent(const std::string& id, const std::string& resources,
                 std::map<std::string, std::string> attributes = {});
  void disconnect(const std::string& agent);
  void reconnect(const std::string& agent);
  void elect_leader(std::uint64_t log = 1);
  void run(Duration);

  std::vector<PoolMachineInfo> machines() const;  // Deleted ones are left out.
  std::vector<TaskRecord> tasks_of(const std::string& name) const;

 private:
  struct OpenCall {
    pools::ProviderCall call{};
    std::uint64_t term = 0;
    Time due{};
  };

  bool has_fault() { return fault_percent > 0 && random_.chance(fault_percent, 100); }
  void store(const std::string& name, const std::string& value, std::vector<JobSpec> jobs = {});
  void advance_cloud();
  bool control();
  Result<ProviderOutput> perform(const pools::ProviderCall&);
  Result<ProviderOutput> create(const MachineRequest&);
  void check(const ClusterCommand&);

  Random random_;
  Time now_{std::chrono::hours(1)};
  planner::Simulation simulation_;
  std::optional<pools::PoolCore> core_;
  std::uint64_t term_ = 0;
  std::list<OpenCall> open_;
  std::set<std::string> tags_;
};

// Returns a job with one stage.
JobSpec plain_job(const std::string& name, JobKind, std::uint32_t tasks,
                  const std::string& resources);

}  // namespace cluster::sim
