// Runs an agent's tasks on a simulated machine, with the same rules as the launcher of real
// processes (agentlib/process/process_launcher.hpp).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "agentlib/health/prober.hpp"
#include "agentlib/launcher.hpp"
#include "runtime/host.hpp"
#include "sim/tasks/machine.hpp"

namespace cluster::sim {

class SimLauncher final : public agentlib::Launcher {
 public:
  // All arguments must outlive the events of the world.
  SimLauncher(World&, runtime::Host&, TaskMachine&, TaskChecker&);
  ~SimLauncher() override;

  void start(agentlib::LaunchObserver&, const std::vector<agentlib::TaskRow>& known) override;
  void launch(const TaskKey&, const Bytes& spec, bool ends_with_agent) override;
  void restart(const TaskKey&, const Bytes& spec, bool ends_with_agent,
               std::uint32_t restarts) override;
  void terminate(const TaskKey&) override;
  void destroy(const TaskKey&) override;
  void destroy_without_disk(const TaskKey& key) override { machine_.destroy(key); }
  void forget(const TaskKey&) override;
  void release_files(const std::vector<TaskId>& tasks, const OnHeldFiles& done) override;
  std::string isolation() const override { return "simulated"; }

  void problems_changed();  // Reports the machine's problems to the agent.

 private:
  enum class Phase : std::uint8_t { preparing, running, sealing, ended };
  struct Launched {
    Phase phase = Phase::preparing;
    std::uint64_t preparation = 0;
    bool wants_terminate = false;
    bool wants_destroy = false;
  };

  template <class F>
  void give(F f);  // Runs `f` on the launcher's thread, after all earlier ones.
  template <class F>
  void tell(F f);  // Calls `f(observer)` on the node thread, unless there was another `start`.
  void recover_all(const std::vector<agentlib::TaskRow>& known);
  void recover(const agentlib::TaskRow&);
  void begin(const TaskKey&, const Bytes& spec, std::uint32_t restarts);
  void on_prepared(const TaskKey&, std::uint64_t preparation, const TaskPlan&,
                   std::uint32_t restarts);
  void settle(const TaskKey&);
  void seal(const TaskKey&, const agentlib::TaskEnd&);
  void end(const TaskKey&, agentlib::TaskEnd);

  World& world_;
  runtime::Host& host_;
  TaskMachine& machine_;
  TaskChecker& checker_;
  agentlib::LaunchObserver* observer_ = nullptr;
  std::map<TaskKey, Launched> launched_;
  std::uint64_t last_preparation_ = 0;
  std::uint64_t starts_ = 0;   // Calls of `start`.
  std::uint64_t current_ = 0;  // The one whose tasks `launched_` has.
  runtime::Lifeline lifeline_;
};

// Answers health checks as the tasks' plans say.
class SimProber final : public agentlib::Prober {
 public:
  SimProber(World& world, runtime::Host& host, const TaskMachine& machine)
      : world_(world), host_(host), machine_(machine) {}

  void begin(const TaskKey&, std::uint64_t number, const HealthCheck&, Done) override;
  void abandon(const TaskKey& task, std::uint64_t number) override { open_.erase({task, number}); }
  void abandon_all() override { open_.clear(); }

 private:
  World& world_;
  runtime::Host& host_;
  const TaskMachine& machine_;
  std::map<std::pair<TaskKey, std::uint64_t>, Done> open_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::sim
