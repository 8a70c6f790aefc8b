// The sessions of one framework in the leading master, as the gateway's thread sees them.
//
// The framework is subscribed like any native scheduler. Frameworks of this cluster have one role,
// so a framework with several roles has a session for each (`mesos::role_framework_id`). What the
// native protocol does not tell (whether a task is known, or the state of an agent) is read on the
// node thread on the way.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "api/model/access.hpp"
#include "api/model/agent_resources.hpp"
#include "api/wire/scheduler_messages.hpp"
#include "node/gateway/node_side.hpp"
#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster::gateway {

// Facts from the masters' state about a task, beyond its status.
struct TaskPlace {
  std::string executor{};  // Mesos' id of the executor that runs it; empty: its own.
  std::string address{};   // The machine's address; empty: unknown.
};

// The master sends this to the framework in one of its roles. `Subscribed` comes once for all.
struct RoleMessage {
  std::string role;
  wire::SchedulerMessage message;
  TaskPlace place{};          // For an update.
  bool ignores_user = false;  // For offers: see `ignores_framework_user`.
};

// A task about which the framework asked.
struct Reconciled {
  TaskId task;
  AgentId agent;  // As the framework named it, or where the task is.
  // None: the task is unknown. Then `agent_state` says whether its agent is known.
  std::optional<TaskStatus> status;
  std::optional<AgentRecord::State> agent_state;
  TaskPlace place{};
};

// A launch that was refused, because the framework has a task with the id `duplicate`.
struct RefusedLaunch {
  TaskId task;
  TaskId duplicate;  // The task itself, or another one of its group.
  bool is_in_group = false;
};

// An executor that lives when the framework subscribes. Told before `Subscribed`.
struct KnownExecutor {
  std::string role;
  TaskId task;
  AgentId agent;
  Bytes spec;
};

// An operation about which the framework asked.
struct ReconciledOperation {
  std::string id;                         // Mesos'.
  std::optional<OperationRecord> record;  // None: the operation is unknown.
};

using LinkEvent =
    std::variant<RoleMessage, Reconciled, RefusedLaunch, KnownExecutor, ReconciledOperation>;

struct AskedTask {
  TaskId task;
  AgentId agent;  // Empty: the framework did not name one.
};

class MasterLink {
 public:
  // Both run on the gateway's thread, never inside a call. `on_end` is called once if the master
  // ends a session.
  struct Handlers {
    std::function<void(LinkEvent)> on_event;
    std::function<void()> on_end;
  };

  using MakeAlarm = std::function<std::unique_ptr<runtime::Alarm>(std::function<void()>)>;
  // `is_private`, `caller`: see `MasterDriver::open_scheduler`.
  MasterLink(std::shared_ptr<NodeSide>, std::shared_ptr<Executor> gateway, const MakeAlarm&,
             bool is_private, Caller caller, Handlers);
  MasterLink(const MasterLink&) = delete;
  MasterLink& operator=(const MasterLink&) = delete;
  ~MasterLink();  // Closes the sessions. No handler is called afterwards.

  // Subscribes, or changes what a subscribed framework says about itself. It gets offers for
  // `roles`; `call.role` does not matter.
  void subscribe(wire::Subscribe call, std::vector<std::string> roles);
  // Messages wait until their role is subscribed.
  void send(const std::string& role, wire::SchedulerMessage);
  // Confirms an update. The master may hear of it a moment later, but before any other message.
  void acknowledge(const std::string& role, wire::Acknowledge);
  void tear_down();

  struct Launch {
    TaskId task;
    Bytes spec;
    AgentResources resources;
    std::uint32_t group = 0;  // Tasks with the same number are launched together, or none of them.
    // Set: this is no launch, but an operation between launches.
    std::optional<wire::OfferOperation> operation{};
  };
  // Launches the tasks that are not duplicates, and performs the operations.
  void accept(const std::string& role, std::vector<OfferId>, std::vector<Launch>, Duration refuse);
  // Responds with a `Reconciled` for each task; without tasks for all that are known.
  void reconcile(std::vector<AskedTask>);
  // Responds with a `ReconciledOperation` for each id of Mesos; without ids for all that are known.
  void reconcile_operations(std::vector<std::string> ids);
  // Kills a task, or responds like `reconcile` if it is unknown.
  void kill(AskedTask);
  // Kills those of the tasks that are known.
  void kill_known(std::vector<TaskId>);

 private:
  struct Session;  // Used on the node thread only.
  template <class F>
  void run(F f);
  void pass_acknowledgements();

  std::shared_ptr<NodeSide> node_;
  std::shared_ptr<Session> session_;
  std::shared_ptr<Handlers> handlers_;  // The gateway's thread; the node thread has weak pointers.
  std::vector<std::pair<std::string, wire::Acknowledge>> acknowledgements_;  // With their roles.
  std::unique_ptr<runtime::Alarm> alarm_;
};

}  // namespace cluster::gateway
