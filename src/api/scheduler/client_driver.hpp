// Runs the scheduler client on a host: holds its one session, wakes the core and delivers
// notifications.
//
// The job scheduler uses it directly on the node thread, with the master of its own process; the
// public class `Scheduler` adds access from users' threads.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "api/scheduler/client_core.hpp"
#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster::scheduler {

// A master in this process. The client reaches it without a connection, and messages are passed on
// as they are.
struct OwnMaster {
  // Gets the master's messages, and null when the session has ended.
  using Receiver = std::function<void(const wire::SchedulerMessage*)>;
  std::function<runtime::SessionId(Receiver)> open;
  std::function<void(runtime::SessionId, wire::SchedulerMessage)> send;
  std::function<void(runtime::SessionId)> close;
};

// Node thread only.
class ClientDriver final : private runtime::SessionHandler {
 public:
  // Called with each notification, even from inside the driver's own calls. It may call the driver,
  // which then acts after the listener has returned; it must not destroy the driver.
  using Listener = std::function<void(const ClientTell&)>;

  // Starts to dial immediately. Updates are acknowledged only by `AcknowledgeCall`: the listener
  // must send it, whatever `options` says. If there is an own master, all sessions lead to it.
  ClientDriver(runtime::Host&, SchedulerOptions options, Logger logger, Listener listener,
               ClientLimits limits = {}, std::optional<OwnMaster> own = {});
  ClientDriver(const ClientDriver&) = delete;
  ClientDriver& operator=(const ClientDriver&) = delete;
  ~ClientDriver() override;  // Disconnects; the framework and its tasks remain.

  void call(ClientCall);

  bool is_ended() const { return core_.is_ended(); }
  bool is_subscribed() const { return core_.is_subscribed(); }
  Metrics metrics() const { return core_.metrics(); }

 private:
  struct Wake {};
  using Input = std::variant<Wake, SessionInput, ClientCall>;

  void on_open(runtime::SessionId, const Endpoint& peer) override;
  void on_message(runtime::SessionId, Bytes message) override;
  void on_close(runtime::SessionId, const Error& why) override;

  void feed(Input);
  void handle(Input, ClientEffects&);
  void perform(ClientEffects&);
  void dial(const Endpoint&);
  void send(wire::SchedulerMessage);
  void hang_up();
  // Both sides of a session with an own master act later, not inside the other's calls.
  void pass_on_later();
  void pass_on();

  runtime::Host& host_;
  Logger logger_;
  Listener listener_;
  ClientCore core_;
  runtime::SessionId session_;  // None between sessions; events of other sessions are stale.
  std::deque<Input> inputs_;    // Calls that the listener made during a notification.
  bool busy_ = false;
  std::unique_ptr<runtime::Alarm> alarm_;
  const std::optional<OwnMaster> own_;
  std::deque<SessionInput> arrived_;             // From the own master.
  std::vector<wire::SchedulerMessage> leaving_;  // To the own master.
  bool is_passing_on_ = false;                   // `pass_on` was posted.
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::scheduler
