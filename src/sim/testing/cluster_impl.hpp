// The implementation of a simulated cluster. Everything happens on one thread, in events of one
// world.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/random.hpp"
#include "cluster/testing.hpp"
#include "sim/network.hpp"
#include "sim/node_disks.hpp"
#include "sim/process.hpp"
#include "sim/testing/agreement.hpp"
#include "sim/testing/fault_plan.hpp"
#include "sim/testing/trace.hpp"
#include "sim/world.hpp"

namespace cluster::testing {

class TaskMachines;

// Programs and processes that stopped by themselves start again after this time.
inline constexpr Duration start_again_after = std::chrono::milliseconds(500);

// A node: the state that survives its crashes, and its current process.
struct Machine {
  explicit Machine(Node its_node) : node(its_node) {}

  Node node;
  sim::NodeDisks disks;
  std::unique_ptr<LogSink> sink;
  sim::ProcessOptions process_options;
  bool loses_unsynced = false;
  // The current process, or the last one.
  sim::Process* process = nullptr;
  Runtime* runtime = nullptr;
  std::vector<std::shared_ptr<void>> checked;
  bool is_up = false;
  std::uint64_t incarnation = 0;
};

struct Cluster::Impl {
  Impl(Cluster& cluster, Options);
  ~Impl();

  // Runs the next event and its consequences. Returns false if there is none before `until`.
  bool step(Time until);
  void boot(Machine&);
  void run_program(Machine&);
  void crash(Machine&, const char* why);
  void restart_after(Machine&, Duration);
  void heal();
  void end_faults();
  std::uint16_t port_of(const std::string& name);
  Agreement& agreement(const std::string& name);
  void fail(const std::string& what);

  const Options options;
  sim::World world;
  sim::Network network{world};
  Trace trace{world};
  Random user_random;
  std::map<std::string, std::uint16_t> ports;  // By log.
  std::map<std::string, Agreement> agreements;
  std::deque<Machine> machines;
  // Includes dead runtimes, because events may still refer to them.
  std::vector<std::unique_ptr<Runtime>> runtimes;
  std::vector<std::function<Running(Node&)>> programs;
  std::vector<Running> running;
  // Nodes that died during an event, kept until it ends because it may be their own.
  std::vector<Running> dying;
  std::vector<std::shared_ptr<void>> dying_checked;
  std::optional<std::string> failure;
  bool is_stepping = false;
  FaultPlan faults;
  std::unique_ptr<TaskMachines> tasks;  // None without `Options::tasks`.

 private:
  void end_dying();
};

}  // namespace cluster::testing
