// A controller is a behaviour of the leading master. It maps changes of the state to keys, and the
// host (host.hpp) asks it to reconcile each key that has changed or is due.
//
// It lives for one term, on the node thread. The next leader's controller continues from the state.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/metrics.hpp"
#include "master/control/key_queue.hpp"
#include "master/control/surroundings.hpp"
#include "master/driver.hpp"
#include "runtime/host.hpp"

namespace cluster::master {

// Valid during one call of `reconcile`.
struct ControllerTurn {
  Timestamp at;
  Core& master;      // Knows what the state does not: connections, and the reports of agents.
  Effects& effects;  // For calls of `master`.
};

class Controller {
 public:
  Controller() = default;
  Controller(const Controller&) = delete;
  Controller& operator=(const Controller&) = delete;
  virtual ~Controller() = default;

  // These wake the keys that an applied entry, or an agent's report of a task, concerns.
  virtual void on_applied(const std::vector<ClusterEvent>&) {}
  virtual void on_report(const TaskKey&, const TaskStatus&) {}

  // Takes the next step for a key, whose object may no longer exist. The key has left the queue,
  // with its timers.
  virtual void reconcile(const std::string& key, const ControllerTurn&) = 0;

  virtual Metrics metrics() const { return {}; }
  // Returns the first invariant that does not hold, or "". Only tests and the simulator call it, so
  // it may scan the state.
  virtual std::string broken_invariant() const { return {}; }
};

// The parts of a master, which must outlive its controllers.
struct ControllerParts {
  runtime::Host& host;
  Log& log;
  registry::RegistryDriver& registry;
  MasterDriver& master;
};

// The host gives one to each controller, and destroys it after the controller.
class ControllerContext : public ControllerParts {
 public:
  ControllerContext(ControllerParts, const Surroundings&, std::string_view name,
                    std::function<void()> on_queued);

  // Wakes a key for each document whose name begins with `prefix`: now, and whenever it is set or
  // removed. The key is the rest of the name.
  void follow(std::string_view prefix);

  // Proposes a command for a key, which is held until the result is known. The key is then
  // reconciled again: at once, or within `retry_after` if the command was refused.
  void commit(const std::string& key, ClusterCommand,
              Duration retry_after = std::chrono::seconds(1));
  // Proposes a command and leaves the keys to the caller. `done` is called before `on_applied`,
  // and not after the controller's end.
  void propose(ClusterCommand, Surroundings::Done<void> done = {});

  // Returns a function that calls `f`, or does nothing once the term has ended.
  template <class F>
  auto guard(F f) const {
    return lifeline_.guard(std::move(f));
  }
  Timestamp now() const { return {.now = host.now(), .wall = host.wall_now()}; }

  const ClusterState& state;
  const Surroundings& surroundings;  // None of its functions is empty.
  const Logger logger;
  KeyQueue keys;

 private:
  friend class ControllerHost;

  void wake_followed(const std::vector<ClusterEvent>&);

  std::vector<std::string> followed_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::master
