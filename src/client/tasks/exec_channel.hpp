// The client's end of a command inside a task (api/wire/exec_messages.hpp).
//
// Each direction has one request at a time, so a slow reader at either end slows down the writer at
// the other. Only the node thread uses it. Callers keep it alive while their operations are open.
#pragma once

#include <deque>
#include <memory>
#include <optional>

#include "api/wire/exec_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "client/call.hpp"
#include "client/tasks/notifier.hpp"
#include "cluster/client/exec.hpp"

namespace cluster::calls {

class ExecChannel : public std::enable_shared_from_this<ExecChannel> {
 public:
  explicit ExecChannel(wire::StartExec request);

  ExecSession session() const;
  bool is_closed() const { return closing_.stop_requested(); }

  // Starts the command; a failed attempt may be repeated. It then runs until `close`.
  Op<void> open(Call, wire::TaskRow);
  // Yields the next event. The last event and a lost connection close the channel.
  Op<ExecEvent> read(Call);
  // Reads all remaining output, and closes the channel.
  Op<ExecResult> read_all(Call, std::uint64_t size_max);
  // Queues the data at once, and completes when the agent has it.
  Op<void> write(Call, Bytes data, bool is_last);
  Op<void> control(Call, wire::ControlExec);
  Op<void> close(Call);  // Works also if the call has ended.

 private:
  using Self = std::shared_ptr<ExecChannel>;

  Op<ExecEvent> receive(Call);
  static Op<void> send_input(Call, Self);
  static Op<void> send_heartbeats(Call, Self);
  bool can_reconnect(const Error&) const;
  Op<void> reconnect(Call);
  Call background(const Call& call) const { return call.detached().until(closing_.get_token()); }

  wire::StartExec request_;
  admin::AgentTarget agent_;
  wire::ReadExec position_;
  std::deque<wire::WriteExec> input_;  // The first part is being sent.
  std::uint64_t input_size_ = 0;
  std::uint64_t parts_sent_ = 0;
  bool has_input_ended_ = false;
  std::optional<Error> input_failure_;
  Notifier sent_;
  bool is_reading_ = false;
  bool is_disconnected_ = false;  // The reader must reconnect first.
  std::stop_source closing_;
};

Error exec_closed_error();

}  // namespace cluster::calls
