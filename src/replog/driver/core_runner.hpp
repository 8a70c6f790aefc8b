// Runs the log's core: gives it one input at a time, and carries out the effects in the order that
// effects.hpp demands.
//
// The parts of a driver share this object. They give the core their inputs through it, and find the
// replica's status and the table of open calls here. Node thread only.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "cluster/log.hpp"
#include "replog/copy/transfer_budget.hpp"
#include "replog/driver/outbox.hpp"
#include "replog/ports.hpp"
#include "replog/protocol/core/core.hpp"
#include "runtime/host.hpp"
#include "runtime/open_calls.hpp"

namespace cluster::replog {

inline bool has_state(const LogOptions& options) {
  return options.state_machine != nullptr || options.state != nullptr;
}

// The state that other threads can read without asking the node thread.
struct LogStatus {
  LogRange range{Position(1), Position(1)};
  Leadership leadership;
  std::optional<Error> failure;  // Set when this replica has stopped for good.
  std::shared_ptr<const Health> health = std::make_shared<const Health>();
};

// Carries out the core's actions; the driver implements it.
class ActionHandler {
 public:
  virtual ~ActionHandler() = default;

  virtual void act(Action&&) = 0;
  virtual void on_step_end() = 0;  // The core has handled an input; its deadline may have changed.
  virtual void fail(const Error&) = 0;  // Stops this replica for good.
};

class CoreRunner {
 public:
  // `log` is none for a log that is alone in its directory.
  CoreRunner(runtime::Host&, const LogOptions&, const Identity&, LogId log, CoreOptions, Recovered,
             ActionHandler&, std::function<void(const LogStatus&)> publish);
  CoreRunner(const CoreRunner&) = delete;
  CoreRunner& operator=(const CoreRunner&) = delete;

  // Must be called before the first input.
  void connect(Ports& ports) {
    ports_ = &ports;
    outbox_.emplace(ports, options_.heartbeat_interval * 2);
  }

  // Calls `input(Core&, Effects&)` and carries out the effects. Does nothing if the replica has
  // stopped.
  template <class F>
  void step(F input) {
    if (has_failed()) return;
    step_in_action(std::move(input));
    deliver_to_self();
    handler_.on_step_end();
  }
  // Does the same for an input that an action causes. Messages to this member itself wait until the
  // action is done.
  template <class F>
  void step_in_action(F input) {
    Effects effects;
    input(core_, effects);
    perform(std::move(effects));
  }
  // Handles the messages that this member has sent to itself.
  void deliver_to_self();
  void send(NodeId to, Message&&);
  // Reports an entry that the store cannot read. The core gets the report after the present input.
  void report_damage(Position);

  runtime::Host& host() const { return host_; }
  const LogOptions& options() const { return options_; }
  const Identity& identity() const { return identity_; }
  LogId log_id() const { return log_id_; }
  const Logger& log() const { return log_; }
  Ports& ports() const { return *ports_; }
  Outbox& outbox() { return *outbox_; }
  Core& core() { return core_; }  // Inputs that have effects go through `step`.
  const Core& core() const { return core_; }
  runtime::OpenCalls& calls() { return calls_; }
  TransferBudgets& budgets() const { return *budgets_; }
  void share_budgets(std::shared_ptr<TransferBudgets> budgets) { budgets_ = std::move(budgets); }
  // Says how a copy of the state is doing, for the replica's health.
  const std::string& copy_note() const { return copy_note_; }
  void set_copy_note(std::string note) { copy_note_ = std::move(note); }

  const LogStatus& status() const { return status_; }
  template <class F>
  void update_status(F update) {
    update(status_);
    publish_(status_);
  }
  bool has_failed() const { return status_.failure.has_value(); }
  void fail(const Error& why) { handler_.fail(why); }

  // Returns why this member cannot serve calls; none while it can.
  std::optional<Error> refusal() const;
  runtime::CallTerms terms_of(const CallOptions&) const;
  // Returns the error of a call that ends early; `why` is timed_out or cancelled.
  Error given_up(Errc why, Outcome) const;
  Error with_cause(Error) const;  // Adds to a timeout why this member is not ready, if it is not.

 private:
  // Identifies an Accept: a ballot has one value at a position, so a few numbers are enough.
  struct EncodedAccept {
    Ballot ballot;
    Position first;
    std::size_t count = 0;
    std::size_t cost = 0;
    Position chosen_end;
    bool is_for_witness = false;
    bool is_split = false;
    friend bool operator==(const EncodedAccept&, const EncodedAccept&) = default;
  };

  void perform(Effects&&);
  SplitBytes encoded(NodeId to, Message&&);

  runtime::Host& host_;
  const LogOptions& options_;
  const Identity identity_;
  const LogId log_id_;
  const Logger log_;
  ActionHandler& handler_;
  const std::function<void(const LogStatus&)> publish_;
  Core core_;
  LogStatus status_;
  Ports* ports_ = nullptr;
  std::optional<Outbox> outbox_;
  std::shared_ptr<TransferBudgets> budgets_ = std::make_shared<TransferBudgets>(host_);
  std::string copy_note_;
  std::deque<Message> messages_to_self_;
  bool is_delivering_ = false;
  EncodedAccept last_accept_;
  SplitBytes last_accept_bytes_;
  runtime::OpenCalls calls_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::replog
