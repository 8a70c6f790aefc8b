#include "client/tasks/exec_channel.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/random.hpp"
#include "base/reasons/sentences.hpp"
#include "client/tasks/task_finder.hpp"

namespace cluster::calls {
namespace {

constexpr Duration exec_read_wait = std::chrono::seconds(3);
constexpr Duration exec_response_max = std::chrono::seconds(20);
// While the command does not read, the agent does not answer. Then the same part is sent again.
constexpr Duration exec_write_max = std::chrono::seconds(30);
constexpr Duration exec_close_max = std::chrono::seconds(2);
// The agent keeps a command for so long after the last request.
constexpr Duration exec_silence_max = std::chrono::seconds(60);
constexpr Duration exec_heartbeat_interval = std::chrono::seconds(10);
constexpr Duration exec_retry_pause = std::chrono::milliseconds(200);
constexpr std::size_t exec_input_part_max = 1 << 20;

}  // namespace

Error exec_closed_error() { return {Errc::closed, "the command's session has ended"}; }

ExecChannel::ExecChannel(wire::StartExec request) : request_(std::move(request)) {
  request_.session = system_random();
  position_ = {.session = request_.session, .wait = exec_read_wait};
}

ExecSession ExecChannel::session() const {
  return {.id = fmt::format("{:016x}", request_.session), .task = request_.task.value()};
}

Op<void> ExecChannel::open(Call call, wire::TaskRow task) {
  request_.framework = task.key.framework;
  request_.task = task.key.task;
  agent_ = agent_of(task);
  auto started = co_await call.ask_agent<void>(agent_, request_, exec_response_max);
  if (started) {
    static_cast<void>(send_heartbeats(background(call), shared_from_this()));
    co_return started;
  }
  if (call.ended()) static_cast<void>(co_await close(call));
  Error error = started.error();
  if (error.code == Errc::unreachable)
    error.context += "; `cluster agents` shows whether the agent runs";
  co_return error;
}

Op<ExecEvent> ExecChannel::read(Call call) {
  if (std::exchange(is_reading_, true)) {
    co_return Error{Errc::invalid_argument, "another stream is reading the output of this command"};
  }
  auto event = co_await receive(call.until(closing_.get_token()));
  is_reading_ = false;
  if (event && !event->has_ended) co_return event;
  if (auto ended = call.ended(); ended && !event) co_return *std::move(ended);
  if (!event && is_closed()) co_return exec_closed_error();
  static_cast<void>(co_await close(call));
  if (event) co_return event;
  const Error& why = event.error();
  const bool is_denied = why.code == Errc::permission && why.reason != reasons::permission_unknown;
  co_return Error{is_denied ? Errc::permission : Errc::unreachable,
                  "the connection to the command was lost: " + why.message(), Outcome::maybe,
                  why.reason};
}

Op<ExecEvent> ExecChannel::receive(Call call) {
  if (is_disconnected_) {
    const auto connected = co_await reconnect(call);
    if (!connected) co_return connected.error();
    is_disconnected_ = false;
  }
  for (;;) {
    auto part = co_await call.ask_agent<wire::ExecOutput>(agent_, position_, exec_response_max);
    if (!part) {
      is_disconnected_ = !call.ended() && can_reconnect(part.error());
      if (!is_disconnected_) co_return part.error();
      co_return ExecEvent{.message = "the connection to the task is lost; reconnecting"};
    }
    position_.output += part->output.size();
    position_.error += part->error.size();
    if (part->output.empty() && part->error.empty() && !part->ended) continue;
    co_return ExecEvent{part->output, part->error,   part->ended,
                        part->exit,   part->problem, reasons::of_exec_end(part->problem)};
  }
}

Op<ExecResult> ExecChannel::read_all(Call call, std::uint64_t size_max) {
  std::string output;
  std::string error;
  for (;;) {
    auto event = co_await read(call);
    if (event) {
      output += event->output.view();
      error += event->error.view();
    }
    if (output.size() + error.size() > size_max) {
      event = Error{Errc::too_large,
                    fmt::format("the command has written more than {} bytes", size_max)};
    }
    if (!event) {
      static_cast<void>(co_await close(call));
      co_return Error{event.error().code, event.error().context, Outcome::maybe,
                      event.error().reason};
    }
    if (!event->has_ended) continue;
    if (!event->exit)
      co_return Error{Errc::failed, event->message, Outcome::not_applied, event->detail};
    co_return ExecResult{Bytes(std::move(output)), Bytes(std::move(error)), *event->exit};
  }
}

Op<void> ExecChannel::write(Call call, Bytes data, bool is_last) {
  if (auto ended = call.ended()) co_return *std::move(ended);
  if (input_failure_) co_return *input_failure_;
  if (has_input_ended_ && !data.empty())
    co_return Error{Errc::invalid_argument, "the command's input is closed"};
  has_input_ended_ = has_input_ended_ || is_last;
  const bool is_sending = !input_.empty();
  for (std::size_t at = 0; at == 0 || at < data.size(); at += exec_input_part_max) {
    input_.push_back({.session = request_.session,
                      .offset = input_size_ + at,
                      .data = data.slice(at, std::min(exec_input_part_max, data.size() - at))});
  }
  input_.back().ended = is_last;
  input_size_ += data.size();
  const std::uint64_t parts = parts_sent_ + input_.size();
  if (!is_sending) static_cast<void>(send_input(background(call), shared_from_this()));
  while (parts_sent_ < parts) {
    if (input_failure_) co_return *input_failure_;
    const auto woken = co_await sent_.wait(call);
    if (!woken) co_return Error{woken.error().code, woken.error().context, Outcome::maybe};
  }
  co_return Result<void>();
}

Op<void> ExecChannel::send_input(Call call, Self self) {
  for (bool has_more = true; has_more;) {
    auto sent = co_await call.ask_agent<void>(self->agent_, self->input_.front(), exec_write_max);
    if (!sent && sent.error().code == Errc::timed_out) continue;
    if (!sent && self->can_reconnect(sent.error())) {
      sent = co_await self->reconnect(call);
      if (sent) continue;
    }
    if (sent) {
      self->input_.pop_front();
      ++self->parts_sent_;
    } else {
      self->input_failure_ = self->is_closed() ? exec_closed_error() : sent.error();
      self->input_.clear();
    }
    has_more = !self->input_.empty();
    self->sent_.notify();
  }
  co_return Result<void>();
}

Op<void> ExecChannel::send_heartbeats(Call call, Self self) {
  const wire::ControlExec heartbeat;
  // A reader or writer that reconnects may need longer than the agent waits.
  for (Time heard = call.host().now(); call.host().now() - heard < 2 * exec_silence_max;) {
    auto done = co_await call.sleep(exec_heartbeat_interval);
    if (!done) co_return done;
    done = co_await self->control(call, heartbeat);
    if (done) heard = call.host().now();
  }
  co_return co_await self->close(call);
}

bool ExecChannel::can_reconnect(const Error& error) const {
  return request_.kind == wire::ExecKind::input &&
         (error.code == Errc::unreachable || error.code == Errc::timed_out ||
          error.code == Errc::no_leader);
}

Op<void> ExecChannel::reconnect(Call call) {
  const Time until = call.host().now() + exec_silence_max;
  for (;;) {
    auto done = co_await call.ask_agent<void>(agent_, request_, exec_response_max);
    if (done || !can_reconnect(done.error()) || call.host().now() >= until) co_return done;
    done = co_await call.sleep(exec_retry_pause);
    if (!done) co_return done;
  }
}

Op<void> ExecChannel::control(Call call, wire::ControlExec request) {
  request.session = request_.session;
  const Duration timeout = request.close ? exec_close_max : exec_response_max;
  co_return co_await call.ask_agent<void>(agent_, request, timeout);
}

Op<void> ExecChannel::close(Call call) {
  if (!closing_.request_stop()) return Op<void>::ready({});
  return control(call.detached(), {.close = true});
}

}  // namespace cluster::calls
