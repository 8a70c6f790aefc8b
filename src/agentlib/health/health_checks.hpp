// Decides when a task's health checks run, and what their results mean. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/task.hpp"
#include "cluster/types.hpp"

namespace cluster::agentlib {

class HealthChecks {
 public:
  // `known` is the task's status: after a restart of the agent, the task stays healthy and ready
  // until a check says otherwise.
  HealthChecks(const std::vector<HealthCheck>& checks, Time started, const TaskStatus& known);

  // Adds the checks of a further container. Its liveness does not decide about the task: see
  // `take_failed_containers`.
  void add(const std::string& container, const std::vector<HealthCheck>& checks, Time started,
           const TaskStatus& known);

  // Masters do not know whether an image has a check, so it always decides about readiness too.
  void add_of_image(const HealthCheck& check, Time started, const TaskStatus& known);

  // Looks at the task's listening sockets until each of these ports has one that clients reach. The
  // task is not ready while it listens only on loopback at one of them. A port without a listener
  // proves nothing, and neither does loopback end the task: a database may be set up that way.
  void add_of_listeners(const std::string& ports, Time started, const TaskStatus& known);

  struct Probe {
    std::uint64_t number = 0;  // Unique within this object.
    HealthCheck check{};
    std::string container{};  // Empty: the task's own command.
  };
  struct Due {
    std::vector<Probe> begin{};            // Run these now.
    std::vector<std::uint64_t> abandon{};  // These have not answered in time.
  };
  Due on_time(Time now);
  // The check waits for a free place, or begins after such a wait.
  void on_queued(Time now, std::uint64_t number, bool is_waiting);
  // An empty problem means that the check succeeded. Results of abandoned checks are ignored.
  void on_result(Time now, std::uint64_t number, const std::string& problem);

  // Returns the containers that a liveness check has found unhealthy since the last call. Their
  // checks begin anew.
  std::vector<std::string> take_failed_containers() { return std::exchange(failed_, {}); }

  Time deadline() const;
  std::vector<std::uint64_t> running() const;
  // None: there is no such check, or not every one has succeeded yet.
  std::optional<bool> healthy() const;
  std::optional<bool> ready() const;                       // None: there is no readiness check.
  const std::string& problem() const { return problem_; }  // Why it is not healthy or not ready.

  // True if there is another problem than the one that was told last. Problems may differ at each
  // check, as those with a duration do, so the pauses between two of them double.
  bool has_news(Time now) const { return cause_ != told_cause_ && now >= tell_at_; }
  void on_told(Time now);

 private:
  struct Item {
    HealthCheck check;
    std::string container;
    Time started;
    Time next;                  // When to begin the next probe.
    std::uint64_t running = 0;  // The number of the current probe; 0: none.
    Time timeout_at = time_never;
    std::uint32_t failures = 0;        // Since the last success.
    std::optional<bool> is_passing{};  // None: it has not decided yet.
    bool is_of_image = false;
    bool is_of_listeners = false;
    // It has succeeded, but passes only after a look at the listeners with a higher number than
    // this. Otherwise a command that asks loopback would complete a deployment first. 0: no wait.
    std::uint64_t held_after = 0;
  };

  void finish(Time now, Item& item, const std::string& problem);
  void finish_listeners(Time now, Item& item, const std::string& problem);
  void begin_anew(Time now, const std::string& container);

  std::vector<Item> items_;
  std::vector<std::string> failed_;
  std::uint64_t last_number_ = 0;
  std::string problem_;
  std::string cause_;  // The problem without the number of failures.
  std::string told_cause_;
  Time tell_at_{};
  Duration tell_pause_{};
};

}  // namespace cluster::agentlib
