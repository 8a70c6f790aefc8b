// How a transport connects executors to the agent in the same process. The agent's own sockets and
// Mesos' executor API use it.
//
// An executor is a task with `is_executor`. It subscribes, gets its tasks as events, and reports
// their statuses. `Executors` keeps what an executor misses while it is not subscribed, and decides
// what its end means for its tasks. Node thread only.
#pragma once

#include <string>
#include <variant>

#include "api/model/task_key.hpp"
#include "api/wire/executor_messages.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

using ExecutorEvent =
    std::variant<wire::ExecutorSubscribed, wire::LaunchInExecutor, wire::KillInExecutor,
                 wire::ExecutorUpdateStored, wire::ExecutorData, wire::ShutDownExecutor>;

// One connection of an executor; the transport implements it. Its functions are never called inside
// a call of `ExecutorPort`.
class ExecutorLink {
 public:
  virtual ~ExecutorLink() = default;
  // The first event is ExecutorSubscribed.
  virtual void on_event(const ExecutorEvent&) = 0;
  // The agent has given the link up, and makes no further call: the executor subscribed on another
  // one, the executor has ended, or the agent stops. The transport closes the connection.
  virtual void on_closed(const Error& why) = 0;
};

// Executors may call these functions; the agent implements them. `executor` is the key of the
// executor's own task: its framework and its task id. These errors are for the executor, and change
// nothing:
//
//   closed            the agent knows no such executor, or it has ended
//   permission        the executor is not subscribed
//   invalid_argument  says what is wrong with the call
//   unreachable       the agent stops, or its disk is full: try again later
class ExecutorPort {
 public:
  virtual ~ExecutorPort() = default;

  // Subscribes an executor, and takes the place of its earlier link. `link` must live until its
  // `on_closed` is called or `unsubscribe` has returned.
  virtual Result<void> subscribe(ExecutorLink& link, const wire::SubscribeExecutor& request) = 0;
  // The connection is lost. The executor's tasks go on, and the agent waits for it to subscribe
  // again. Unknown links are ignored.
  virtual void unsubscribe(const ExecutorLink& link) = 0;

  // Reports a task's status. ExecutorUpdateStored follows once it is on disk.
  virtual Result<void> update(const TaskKey& executor, const wire::ExecutorUpdate& update) = 0;
  // Sends bytes to the framework; they are lost if no master is connected.
  virtual Result<void> send(const TaskKey& executor, Bytes data) = 0;

  // Sets what ${agent.NAME} stands for in the environment of executors that are launched from now
  // on. An executor whose environment refers to a name that is not set does not start. Always set:
  //
  //   ${agent.id}, ${agent.hostname}
  //   ${agent.sandbox}   the executor's sandbox, as the executor sees it
  //
  // The Mesos gateway sets ${agent.http}, HOST:PORT of its executor API, and ${agent.http_host}.
  // Its `http_relay` replaces `http`, and the executors' tokens derive from its `token_secret`.
  virtual void set_variable(const std::string& name, std::string value) = 0;
};

}  // namespace cluster::agentlib
