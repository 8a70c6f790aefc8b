// The proposals of one `Log` or `LogClient`: opens a session on demand, numbers the commands, and
// sends them again until their outcome is known. Node thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/ring.hpp"
#include "replog/protocol/session_entry.hpp"
#include "runtime/open_calls.hpp"

namespace cluster::replog {

struct ProposeCall {
  Bytes command;
  SessionVerb verb = SessionVerb::command;
  Promise<Bytes> promise;
  CallOptions options;
  std::optional<CommandKey> key{};
};

// The way to the log. Its owner reports all outcomes in log order, or else calls `on_gap`.
class ProposalRoute {
 public:
  virtual ~ProposalRoute() = default;

  virtual bool is_usable() const = 0;
  virtual std::size_t command_bytes_max() const = 0;  // Only while it is usable.
  // Appends the entries. If one of them may be lost, `on_failed(round)` or `on_gap` follows.
  virtual void submit(std::vector<Bytes> entries, std::uint64_t round) = 0;
  virtual Error timeout_error() const = 0;
};

struct ProposerOptions {
  std::size_t queue_bytes_max = 0;
  Duration request_timeout{};
};

class Proposer {
 public:
  Proposer(runtime::Host&, ProposalRoute&, ProposerOptions);
  Proposer(const Proposer&) = delete;
  Proposer& operator=(const Proposer&) = delete;

  void propose(std::vector<ProposeCall>);
  void fail(const Error&);  // Ends all open calls.
  // Ends the session. If that entry is lost, the session expires. No call may be open.
  void close_session();

  void on_outcomes(std::span<const ProposalOutcome>);  // Ignores those of other sessions.
  void on_failed(std::uint64_t round);
  void on_gap();  // Outcomes may have been missed.
  void on_usable() { wake_by(host_.now()); }

  std::size_t open_calls() const { return calls_.size(); }

 private:
  struct Call {
    Bytes command;
    SessionVerb verb = SessionVerb::skip;
    Promise<Bytes> promise = Promise<Bytes>::none();
    std::size_t bytes = 0;
    Time deadline = time_never;      // Set while it is open with the default timeout.
    runtime::OpenCall registration;  // For a timeout or cancellation of its own.
    std::optional<CommandKey> key{};
  };

  void admit(ProposeCall&&, Time default_deadline);
  void on_outcome(const ProposalOutcome&);
  void on_expired();
  void advance();
  void send_commands();
  std::uint64_t end_of_run(std::uint64_t first) const;
  // These two take the header of the first call.
  void write_run(SessionEntry, std::uint64_t run_end, ByteWriter&) const;
  void write_command(SessionEntry, ByteWriter&) const;
  void send_alone(SessionVerb);
  SessionEntry header(SessionVerb) const;
  void begin_round();
  void forget_session();
  void give_up(std::uint64_t sequence, Error why);
  void finish(std::uint64_t sequence, Result<Bytes>);
  void drop_finished();
  Time next_deadline();
  void release_when_idle();
  void on_wake();
  void wake_by(Time);
  const Call& call_of(std::uint64_t sequence) const { return calls_[sequence - first_]; }
  std::uint64_t end() const { return first_ + calls_.size(); }

  runtime::Host& host_;
  ProposalRoute& route_;
  const ProposerOptions options_;
  runtime::OpenCalls own_terms_;

  enum class State : std::uint8_t { closed, opening, open } state_ = State::closed;
  std::uint64_t session_;  // Until it is open: the number of the request.
  Time opened_at_{};
  std::uint64_t round_ = 1;

  // Sequence numbers; they continue from one session to the next.
  Ring<Call> calls_;  // From `first_` on.
  std::uint64_t first_ = 0;
  std::uint64_t round_end_ = 0;      // Calls before it were sent in this round.
  std::uint64_t sent_end_ = 0;       // Calls before it were sent in this session.
  std::uint64_t uncertain_end_ = 0;  // Calls before it may have been applied unnoticed.
  std::uint64_t expires_next_ = 0;   // No call before it has the default timeout.

  std::size_t bytes_ = 0;
  std::size_t round_bytes_ = 0;           // Counts the calls before `round_end_`.
  std::size_t unacknowledged_bytes_ = 0;  // Counts the results since the last entry was sent.
  Duration retry_pause_{};
  Time retry_at_ = Time::min();
  Time idle_since_ = time_never;
  Time wake_at_ = time_never;
  std::unique_ptr<runtime::Alarm> alarm_;
};

}  // namespace cluster::replog
