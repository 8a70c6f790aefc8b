// Clusters within one process, for testing programs that use this library.
//
// `Cluster` is simulated: it has one virtual clock, a network and disks that fail as the seed
// determines, and runs every node on the calling thread. The nodes' runtimes execute the same code
// as real ones, so your program is tested unchanged. The same seed gives the same run, event for
// event.
//
//   testing::Cluster sim({.seed = seed, .faults = testing::Faults::all()});
//   sim.start_all([](testing::Node& node) { return std::make_unique<Server>(node.runtime()); });
//   sim.run_for(20s);
//   sim.end_faults();
//   if (!sim.run_until([&] { return all_agree(sim); })) sim.fail("they never came to agree");
//   if (sim.failure()) puts(sim.report().c_str());   // The failure, the seed and the trace.
//
// `LocalCluster` is real: it uses threads, sockets on loopback, and directories that are removed at
// the end.
//
// Threads: a `Cluster` and everything that is opened on its runtimes belong to one thread. Time
// passes only in `run_for`, `run_until` and `wait`. So `Op::get()` of an incomplete operation
// returns `Errc::would_deadlock`: use `sim.wait(op)` or `then`. Your own threads, clocks, sockets
// and files are not simulated: take the time from `Node`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <typeinfo>
#include <utility>
#include <vector>

#include "cluster/history.hpp"
#include "cluster/log.hpp"
#include "cluster/log_host.hpp"
#include "cluster/logger.hpp"
#include "cluster/op.hpp"
#include "cluster/resources.hpp"
#include "cluster/runtime.hpp"
#include "cluster/state_machine.hpp"
#include "cluster/task.hpp"
#include "cluster/types.hpp"

namespace cluster::testing {

// The faults that occur automatically. `..._every` is the mean time between two of them; 0: never.
struct Faults {
  Duration crash_every{};  // A node with a program crashes, and restarts within two seconds.
  // Some nodes cannot reach others, in one or both directions, or all connections are restored.
  Duration partition_every{};
  Duration pause_every{};           // A process is paused for up to three seconds.
  Duration disk_stall_every{};      // A disk completes no operation for up to four seconds.
  Duration disk_failure_every{};    // A sync fails; the node is restarted within a second.
  std::uint32_t loss_permille = 0;  // Lost messages between members of a log.
  // Duplicated ones. Other sessions behave like TCP: complete and in order, or broken.
  std::uint32_t duplicate_permille = 0;
  std::uint32_t slow_permille = 0;  // Messages that are delayed by up to 400 ms.
  Duration delay_max = std::chrono::microseconds(500);  // Maximum delay of all other messages.
  std::uint32_t clock_drift_permille = 0;  // Clocks run fast or slow by up to this much.
  // True: each seed enables only some of these faults, at random rates up to the given ones. One
  // kind of fault can hide a bug that a seed without it reveals.
  bool is_mixed = false;

  static Faults none() { return {}; }
  static Faults all();
};

// Says how a simulated task behaves after its agent has accepted it.
struct SimulatedTask {
  Duration starts_after{};                             // Images and files take time.
  Duration runs_for = std::chrono::milliseconds(100);  // Duration::max(): until it is killed.
  TaskExit exit{};                                     // How it ends if it is not killed.
  bool ignores_terminate = false;  // Only SIGKILL ends it, after the task's `kill_grace`.
  std::string problem{};  // If not empty, it can't be started, with this reason: "launch_failed".
};

// Masters and agents beside the nodes, for programs with a `Scheduler`. They are the real ones, and
// suffer the same faults as the nodes; only the agents' tasks are simulated.
struct TaskOptions {
  std::size_t agents = 0;  // 0: there are neither masters nor agents.
  std::size_t masters = 3;
  Resources resources{};  // Each agent has these. Empty: "cpus:4;mem:4096".
  // Says what a task does, at each of its starts. Empty: it succeeds after 100 ms.
  std::function<SimulatedTask(const TaskSpec&)> run{};
};

struct Options {
  std::uint64_t seed = 1;
  std::size_t nodes = 3;
  // Number of nodes that found the logs; 0: all. The others join with tokens.
  std::size_t founders = 0;
  Faults faults{};
  LogSink* log_sink = nullptr;  // Also receives the library's log lines as they are written.
  LogLevel log_level = LogLevel::info;
  TaskOptions tasks{};
};

class Cluster;

// A node of the simulation. The object lives as long as the cluster, even when its program crashes.
class Node {
 public:
  std::size_t index() const { return index_; }
  NodeId id() const { return NodeId(index_ + 1); }
  Cluster& cluster() const { return *cluster_; }
  bool is_up() const;
  // The runtime of the current process. While the node is down, it is that of the last process, on
  // which nothing happens any more.
  Runtime& runtime();
  // Options of a log that all founders share under this name. The seed makes snapshots frequent.
  LogOptions log_options(const std::string& name = "log");
  // Options of this node's `LogHost`, and of a log on it that all founders share.
  LogHostOptions host_options(const std::string& name = "log");
  LogOptions hosted_log_options(const std::string& name = "log");
  Endpoint endpoint(const std::string& name = "log") const;

  Time now() const;  // The node's own clock.
  // Calls the function once, where the runtime delivers, unless the process dies before.
  void after(Duration, std::function<void()>);

  // Wraps a state machine and checks that all nodes apply the same entries, and that entries and
  // snapshots lead to the same state. States are compared by their snapshots, so equal states must
  // be written identically. `machine` and the returned object must outlive the log; both end with
  // the program.
  StateMachine& checked(StateMachine& machine, const std::string& name = "log");
  // Also compares the results of `apply`. Each log needs its own name.
  ReplicatedState& checked(ReplicatedState& state, const std::string& name = "log");
  // Its snapshots include checkpoints, which differ between nodes. Use it without this wrapper.
  void checked(DurableState&, const std::string& name = "log") = delete;

  void note(const std::string& line);  // Adds a line to the trace.
  void exit();                         // Ends the program like a crash.

 private:
  friend class Cluster;
  Node(Cluster& cluster, std::size_t index) : cluster_(&cluster), index_(index) {}
  Cluster* cluster_;
  std::size_t index_;
};

class Disk {
 public:
  // Makes every sync fail from now on, or stops that. A log whose sync failed stops permanently:
  // restart its node.
  void fail_syncs(bool fail = true);
  // Makes every crash lose all unsynced data; by default chance decides.
  void lose_unsynced(bool lose = true);
  void stall(Duration);
  // Replaces the disk with an empty one. The node must be down.
  void wipe();

 private:
  friend class Cluster;
  Disk(Cluster& cluster, std::size_t index) : cluster_(&cluster), index_(index) {}
  Cluster* cluster_;
  std::size_t index_;
};

class Network {
 public:
  void delay(Duration least, Duration most);
  void loss(std::uint32_t permille);
  void duplicate(std::uint32_t permille);
  void slow(std::uint32_t permille, Duration most = std::chrono::milliseconds(400));
  std::uint64_t messages() const;  // Number of messages sent so far.

 private:
  friend class Cluster;
  explicit Network(Cluster& cluster) : cluster_(&cluster) {}
  Cluster* cluster_;
};

// The masters and agents of `Options::tasks`. The run fails if they break one of their own rules:
// a task that is started twice, an end that is recorded twice or wrongly, resources that get lost.
class Tasks {
 public:
  std::vector<Endpoint> masters() const;  // For `SchedulerOptions::masters`.
  std::vector<TaskId> running() const;    // The tasks that have a process now.
  // Says what is not over: a task that is open, or whose framework has not acknowledged its end.
  // Empty: nothing is left of any task.
  std::string unfinished() const;
  // These processes start again after half a second. An agent's tasks go on, unless its machine
  // fails with them.
  void crash_master(std::size_t i);
  void crash_agent(std::size_t i, bool with_tasks = false);

 private:
  friend class Cluster;
  explicit Tasks(Cluster& cluster) : cluster_(&cluster) {}
  Cluster* cluster_;
};

class Cluster {
 public:
  struct Impl;  // Internal.

  explicit Cluster(Options = {});
  // Crashes all nodes. Everything else that was opened on the runtimes must be destroyed before.
  ~Cluster();
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  std::uint64_t seed() const;
  std::size_t size() const;
  Node& node(std::size_t i);
  Disk disk(std::size_t i) { return Disk(*this, i); }
  Network network() { return Network(*this); }
  Tasks tasks() { return Tasks(*this); }
  Runtime& runtime(std::size_t i) { return node(i).runtime(); }
  LogOptions log_options(std::size_t i, const std::string& name = "log") {
    return node(i).log_options(name);
  }

  // Runs `program(Node&)` now and after each crash. It returns the running program as a unique_ptr
  // or shared_ptr, which is destroyed by a crash; that must have no effect outside of the program.
  // A null pointer means that the program could not start; it is tried again half a second later.
  template <class Program>
  void start(std::size_t i, Program program);
  template <class Program>
  void start_all(Program program) {
    for (std::size_t i = 0; i < size(); ++i) start(i, program);
  }
  // Returns the running program, or null if the node is down or the program is not a T.
  template <class T>
  T* running(std::size_t i) const;

  // Lets time pass. This and the following functions return early, with false, once a check has
  // failed.
  bool run_for(Duration);
  // Runs until `is_done`, which is called after each event, returns true; returns false if the
  // limit passes first.
  bool run_until(const std::function<bool()>& is_done, Duration limit = std::chrono::seconds(60));
  // Runs until the operation is complete and returns its result, or `timed_out`. Called from inside
  // the simulation it returns `would_deadlock`.
  template <class T>
  Result<T> wait(Op<T> op, Duration limit = std::chrono::seconds(60));
  Time now() const;  // The simulation's global clock.

  // Cause faults directly, in addition to `Options::faults` or instead of them. A crash keeps the
  // disk. If a node's own code crashes that node, the code still runs to its end, without effect.
  void crash(std::size_t i);
  void restart(std::size_t i);  // Crashes the node first if it is up.
  void pause(std::size_t i, Duration);
  // Blocks all messages between the two groups; `heal` removes this and all other cuts.
  void partition(const std::vector<std::size_t>& some, const std::vector<std::size_t>& others);
  void isolate(std::size_t i);                 // Disconnects the node from all others.
  void cut(std::size_t from, std::size_t to);  // Blocks one direction.
  void heal();
  // Ends all faults: all nodes can reach each other, disks work, and nodes that were down or had a
  // disk failure are started. Afterwards check what must finally be true.
  void end_faults();

  // Returns a random number from a separate sequence of the seed: calls do not affect the faults.
  std::uint64_t random();
  std::size_t below(std::size_t end);  // Uniform in [0, end).
  bool chance(std::uint32_t permille);

  void note(const std::string& line);  // Adds a line to the trace.
  // Marks the run as failed; only the first failure counts.
  void fail(const std::string& what);
  void check(bool holds, const std::string& what) {
    if (!holds) fail(what);
  }
  const std::optional<std::string>& failure() const;
  std::vector<std::string> trace() const;  // The last events, one line each.
  std::string report() const;              // The failure, the seed and the trace.
  std::uint64_t digest() const;            // Digest of the whole run; equal for equal runs.

 private:
  friend class Node;
  friend class Disk;
  friend class Network;
  friend class Tasks;
  struct Running {
    std::shared_ptr<void> object;
    const std::type_info* type = nullptr;
    bool has_started = false;
  };
  void start_program(std::size_t i, std::function<Running(Node&)>);
  const Running& running_program(std::size_t i) const;
  Error why_not_done() const;

  std::unique_ptr<Impl> impl_;
};

// Checks that a resource behind a lock is used by one holder after another, identified by their
// fencing tokens: `Lock::token()`, `Election::token()`, `Log::Writer::term()`. A holder that was
// paused may still believe that it holds the lock; the resource must refuse its actions.
class Fencing {
 public:
  Fencing(Cluster& cluster, std::string name) : cluster_(&cluster), name_(std::move(name)) {}

  // Records that a node was told that it holds the lock. This may happen late, after a newer
  // holder; but no other node may ever have had the same token.
  void began(std::size_t node, std::uint64_t token);
  // Records that the resource accepted an action with this token, which must not be older than any
  // it has seen.
  void accepted(std::size_t node, std::uint64_t token);
  std::uint64_t newest() const { return newest_; }  // The newest accepted token.

 private:
  Cluster* cluster_;
  std::string name_;
  std::map<std::uint64_t, std::size_t> holders_;  // Keyed by token.
  std::uint64_t newest_ = 0;
};

struct Failure {
  std::uint64_t seed = 0;
  std::string what;
  std::string report;
};

// Runs `body` on a new cluster for each of `count` seeds, starting at `options.seed`, and returns
// the first failure. An exception from `body` counts as a failure.
std::optional<Failure> find_failure(Options options, std::uint64_t count,
                                    const std::function<void(Cluster&)>& body);

// Provides real runtimes, for tests of what the simulation does not cover. Uses free ports on
// loopback.
class LocalCluster {
 public:
  explicit LocalCluster(std::size_t nodes = 3);
  // Removes the directories. Everything that was opened here must be destroyed before.
  ~LocalCluster();
  LocalCluster(const LocalCluster&) = delete;
  LocalCluster& operator=(const LocalCluster&) = delete;

  std::size_t size() const;
  Runtime& runtime(std::size_t i);
  std::string directory(std::size_t i) const;
  LogOptions log_options(std::size_t i, const std::string& name = "log");

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

// Implementation of the templates.

template <class Program>
void Cluster::start(std::size_t i, Program program) {
  start_program(i, [program = std::move(program)](Node& node) mutable -> Running {
    if constexpr (std::is_void_v<decltype(program(node))>) {
      program(node);
      return {.object = nullptr, .type = nullptr, .has_started = true};
    } else {
      auto made = program(node);
      using T = std::remove_cv_t<typename decltype(made)::element_type>;
      bool has_started = made != nullptr;
      std::shared_ptr<T> object(std::move(made));
      return {.object = std::move(object), .type = &typeid(T), .has_started = has_started};
    }
  });
}

template <class T>
T* Cluster::running(std::size_t i) const {
  const Running& found = running_program(i);
  bool is_it = found.type != nullptr && *found.type == typeid(T);
  return is_it ? static_cast<T*>(found.object.get()) : nullptr;
}

template <class T>
Result<T> Cluster::wait(Op<T> op, Duration limit) {
  if (!op.is_done() && !run_until([&op] { return op.is_done(); }, limit)) return why_not_done();
  return op.get();
}

}  // namespace cluster::testing
