// The client of a framework: a program uses it to get offers of the cluster's resources and to run
// its own tasks on them.
//
//   auto scheduler = Scheduler::start(runtime, {.masters = {{"127.0.0.1", 5050}}, .name = "mine"},
//                                     {.on_offers = [](Scheduler& s, const auto& offers) { ... }});
//
// The address of any master is enough: the client finds the leader, and after a failover finds the
// next one and subscribes again with the same framework id. All offers become void then; tasks keep
// running.
//
// Guarantees: a task that is passed to `accept` is launched at most once, and its framework is
// informed of its end. Updates of one task arrive in order, each at least once during the life of
// the framework, and only once during the life of one `Scheduler`.
//
// Threads: every method may be called from any thread and returns at once. Handlers run where the
// runtime delivers, one at a time, never inside a call. The first may run before `start` has
// returned, and none runs after the destructor has returned.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "cluster/allocator.hpp"
#include "cluster/metrics.hpp"
#include "cluster/op.hpp"
#include "cluster/resources.hpp"
#include "cluster/result.hpp"
#include "cluster/runtime.hpp"
#include "cluster/task.hpp"
#include "cluster/types.hpp"

namespace cluster {

class Scheduler;

// Free resources of an agent, to be accepted or declined. Valid until it is used, rescinded, or
// `on_disconnected` is called.
struct SchedulerOffer {
  OfferId id;
  AgentId agent;
  std::string hostname;
  Resources resources;
  // Why other agents are preferable, such as "disk: 2 MB are free"; usually empty.
  std::string problem{};
  // Features of the agent beyond resources: "image", "network.bridge" ... A task whose settings
  // need something else is refused.
  std::vector<std::string> features{};
  std::map<std::string, std::string> attributes{};  // Describe the agent: "rack" -> "a7".

  friend bool operator==(const SchedulerOffer&, const SchedulerOffer&) = default;
};

struct SchedulerOptions {
  std::vector<Endpoint> masters{};  // At least one; preferably all.
  std::string name{};               // Shown to users in lists.
  std::string role = "*";
  // How long the framework may stay away before it is removed and its tasks are killed.
  Duration failover_timeout{};
  FrameworkId framework{};  // Resumes the framework with this id; empty: registers a new one.
  // True: updates are acknowledged when `on_update` has returned. False: call `acknowledge`.
  bool acknowledge_automatically = true;
  // Proves who this program is (`cluster tokens`). Empty: the certificate of the runtime does.
  std::string token{};
  // The part of one agent that the framework can use. With `most`, others can use the rest of the
  // agent meanwhile, and the next part follows when the framework has answered its offer.
  OfferSize offer_size{};
  // The project of a new framework. Empty: a team's member gets the project of `role`, or the only
  // one. In a team, the role "*" stands for the team's role.
  std::string project{};
};

// Empty handlers are skipped.
struct SchedulerHandlers {
  // Store the id where it survives this process: it is needed to resume the framework. `resumed` is
  // false only for the first subscription of a new framework.
  std::function<void(Scheduler&, const FrameworkId&, bool resumed)> on_subscribed{};
  // The connection to the master is lost, and the client looks for the next one. All offers are
  // void.
  std::function<void(Scheduler&, const Error& why)> on_disconnected{};
  std::function<void(Scheduler&, const std::vector<SchedulerOffer>&)> on_offers{};
  std::function<void(Scheduler&, OfferId)> on_rescind{};
  // Updates with sequence 0 answer `reconcile`, or an `accept` that could not be sent (`dropped`);
  // they need no acknowledgement.
  std::function<void(Scheduler&, const TaskStatus&)> on_update{};
  // The master refused a call. `fatal`: the framework was removed or taken over by another
  // scheduler, or this program lacks the right `framework` (`permission`); no handler is called any
  // more, and the calls below have no effect.
  std::function<void(Scheduler&, const Error&, bool fatal)> on_error{};
  // One of the framework's executors has sent this: see cluster/executor.hpp.
  std::function<void(Scheduler&, const TaskId& executor, const Bytes& message)> on_message{};
};

class Scheduler {
 public:
  // Fails with `invalid_argument` if the options are invalid. It does not check whether a master
  // can be reached: the client tries until it is stopped.
  static Result<std::unique_ptr<Scheduler>> start(Runtime&, SchedulerOptions, SchedulerHandlers);

  Scheduler(const Scheduler&) = delete;
  Scheduler& operator=(const Scheduler&) = delete;
  ~Scheduler();  // Like `stop`, but without waiting.

  // Launches tasks on offers of one agent; together they must fit. The rest of the offers is
  // returned, and not offered again for `refuse`. If a task cannot be launched, an update says so:
  // `dropped` (reason "disconnected": the offers were void), `lost` or `error`. A task whose id is
  // already known is reported by `on_error`, because an update would refer to the existing task.
  void accept(std::vector<OfferId> offers, std::vector<TaskSpec> tasks,
              Duration refuse = std::chrono::seconds(5));
  void decline(std::vector<OfferId> offers, Duration refuse = std::chrono::seconds(5));

  // Without a connection, the following requests are stored and sent once there is one.
  void suppress();  // Stops offers until `revive`.
  void revive();    // Resumes offers, including those of refused agents.
  void kill(TaskId);
  // Requests the current state of these tasks, or of all open ones if the list is empty. The
  // responses are updates.
  void reconcile(std::vector<TaskId> tasks = {});
  void acknowledge(const TaskStatus&);

  // Sends bytes to one of the framework's executors, which gets them at most once: they are lost
  // if it has ended, or if there is no connection to the master or from there to the agent.
  void send(TaskId executor, Bytes message);

  // Says why the last allocation offered this framework nothing: "is suppressed", "2 agents are
  // filtered until their refusal ends in 4.2 s", "no agent has anything free".
  Op<std::string> explain();

  // Disconnects. The framework and its tasks are kept for `failover_timeout`, and another scheduler
  // may resume them. No handler runs after the operation has completed.
  Op<void> stop();
  // Removes the framework and kills its tasks. After `timed_out` no master received the request in
  // time; the framework is then removed after its `failover_timeout`.
  Op<void> teardown();

  Metrics metrics() const;

 private:
  struct Impl;
  explicit Scheduler(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace cluster
