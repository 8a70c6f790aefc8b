#include "replog/sessions/proposer.hpp"

#include <algorithm>
#include <ranges>
#include <string>
#include <utility>

#include "replog/protocol/run.hpp"

namespace cluster::replog {
namespace {

constexpr std::size_t proposal_overhead = 128;  // Memory of an open call besides its command.
constexpr std::size_t usual_header_bytes = 24;
constexpr std::size_t proposal_batch_bytes = 1u << 20;
constexpr std::size_t proposal_run_bytes = run_bytes_max / 2;
static_assert(proposal_run_bytes / proposal_overhead <= run_items_max);
constexpr std::size_t proposal_window_bytes = 8u << 20;
constexpr Duration proposal_pause_min = std::chrono::milliseconds(5);
constexpr Duration proposal_pause_max = std::chrono::milliseconds(200);
// Results are stored with each checkpoint, so an idle proposer soon releases large ones.
constexpr std::size_t acknowledge_bytes_min = 2048;
constexpr Duration acknowledge_after = std::chrono::milliseconds(100);
constexpr Duration close_session_after = std::chrono::seconds(5);

}  // namespace

Proposer::Proposer(runtime::Host& host, ProposalRoute& route, ProposerOptions options)
    : host_(host),
      route_(route),
      options_(options),
      own_terms_(host),
      session_(host.random_seed()),
      alarm_(host.make_alarm([this] { on_wake(); })) {}

void Proposer::propose(std::vector<ProposeCall> calls) {
  const Time deadline = runtime::terms_of({}, host_.now(), options_.request_timeout).deadline;
  for (ProposeCall& call : calls) admit(std::move(call), deadline);
  advance();
}

void Proposer::admit(ProposeCall&& given, Time default_deadline) {
  if (given.options.cancel.stop_requested()) {
    return given.promise.complete(runtime::cancelled_error(Outcome::not_applied));
  }
  const std::size_t bytes = given.command.size() + proposal_overhead;
  if (bytes_ != 0 && bytes_ + bytes > options_.queue_bytes_max) {
    return given.promise.complete(
        Error{Errc::overloaded, "too many proposals are under way; try again"});
  }
  bytes_ += bytes;
  Call call{std::move(given.command),
            given.verb,
            std::move(given.promise),
            bytes,
            default_deadline,
            {},
            given.key};
  if (given.options.timeout > Duration::zero() || given.options.cancel.stop_possible()) {
    call.deadline = time_never;
    const auto terms = runtime::terms_of(given.options, host_.now(), options_.request_timeout);
    call.registration = own_terms_.open(terms, [this, sequence = end()](std::uint64_t, Errc why) {
      give_up(sequence, why == Errc::cancelled ? runtime::cancelled_error(Outcome::maybe)
                                               : route_.timeout_error());
      drop_finished();
      wake_by(host_.now());
    });
  }
  calls_.push_back(std::move(call));
  idle_since_ = time_never;
}

void Proposer::fail(const Error& why) {
  if (calls_.empty()) return;
  for (std::uint64_t sequence = first_; sequence < end(); ++sequence) give_up(sequence, why);
  drop_finished();
  wake_by(host_.now());
}

void Proposer::close_session() {
  if (state_ == State::open && route_.is_usable()) send_alone(SessionVerb::close);
  forget_session();
}

void Proposer::on_outcomes(std::span<const ProposalOutcome> outcomes) {
  for (const ProposalOutcome& outcome : outcomes) {
    if (outcome.session == session_) on_outcome(outcome);
  }
  advance();
}

void Proposer::on_outcome(const ProposalOutcome& outcome) {
  switch (outcome.status) {
    case ProposalStatus::none: return;
    case ProposalStatus::opened:
      state_ = State::open;
      session_ = outcome.number;
      opened_at_ = host_.now();
      return;
    case ProposalStatus::applied:
      retry_pause_ = {};
      unacknowledged_bytes_ += outcome.result.size() + 2;
      return finish(outcome.number, outcome.result);
    case ProposalStatus::result_lost:
      return finish(outcome.number,
                    Error{Errc::result_lost,
                          "the command was applied, but its result exceeded what the log keeps for "
                          "retries; read the state instead",
                          Outcome::maybe});
    case ProposalStatus::early: return on_failed(outcome.number);
    case ProposalStatus::expired: return on_expired();
    case ProposalStatus::key_reused:
      return finish(outcome.number, Error{Errc::already_exists,
                                          "the key was used for another command; repeat exactly "
                                          "that command, or choose a new key"});
    case ProposalStatus::key_forgotten:
      return give_up(outcome.number,
                     {Errc::timed_out, "the key expired before the command's outcome was known"});
  }
}

// Nothing of this session is applied any more. A command moves to the next session only if all its
// outcomes were seen, which proves that it was not applied.
void Proposer::on_expired() {
  for (std::uint64_t sequence = first_; sequence < uncertain_end_; ++sequence) {
    give_up(sequence,
            {Errc::timed_out, "the session expired before the command's outcome was known"});
  }
  forget_session();
}

void Proposer::on_failed(std::uint64_t round) {
  if (round != round_) return;
  begin_round();
  retry_pause_ = std::clamp(retry_pause_ * 2, proposal_pause_min, proposal_pause_max);
  retry_at_ = host_.now() + retry_pause_;
  wake_by(retry_at_);
}

void Proposer::on_gap() {
  uncertain_end_ = sent_end_;
  begin_round();
  wake_by(host_.now());
}

void Proposer::advance() {
  drop_finished();
  while (round_end_ < end() && round_bytes_ < proposal_window_bytes && state_ != State::opening &&
         route_.is_usable()) {
    if (host_.now() < retry_at_) {
      wake_by(retry_at_);
      break;
    }
    if (state_ == State::open) {
      send_commands();
    } else {
      state_ = State::opening;
      send_alone(SessionVerb::open);
    }
  }
  if (calls_.empty() && state_ == State::open) release_when_idle();
  wake_by(std::min(next_deadline(), own_terms_.deadline()));
}

// The entries of one batch share an allocation.
void Proposer::send_commands() {
  const std::size_t limit = route_.command_bytes_max();
  const std::uint64_t begin = round_end_;
  std::size_t bytes = 0;
  for (; round_end_ < end() && bytes < proposal_batch_bytes; ++round_end_) {
    if (const std::size_t size = call_of(round_end_).command.size(); size > limit) {
      give_up(round_end_, command_too_large(size, limit));
    }
    bytes += call_of(round_end_).bytes;
  }
  round_bytes_ += bytes;

  SessionEntry entry = header(SessionVerb::command);
  ByteWriter out;
  std::vector<std::size_t> ends;
  // Spare capacity would stay allocated with the entries.
  out.reserve(bytes - (round_end_ - begin) * (proposal_overhead - usual_header_bytes));
  for (entry.sequence = begin; entry.sequence < round_end_; ends.push_back(out.size())) {
    const std::uint64_t plain_end = end_of_run(entry.sequence);
    const std::uint64_t count = plain_end - entry.sequence;
    const bool is_run = count >= run_items_wanted || (count > 1 && count == round_end_ - begin);
    is_run ? write_run(entry, plain_end, out) : write_command(entry, out);
    entry.sequence += is_run ? count : 1;
  }
  sent_end_ = std::max(sent_end_, round_end_);
  unacknowledged_bytes_ = 0;
  drop_finished();

  const Bytes buffer(out.take());
  std::vector<Bytes> entries;
  entries.reserve(ends.size());
  std::size_t offset = 0;
  for (const std::size_t next : ends) {
    entries.push_back(buffer.slice(offset, next - offset));
    offset = next;
  }
  route_.submit(std::move(entries), round_);
}

// Returns the end of the calls from `first` on that one run can hold.
std::uint64_t Proposer::end_of_run(std::uint64_t first) const {
  std::uint64_t next = first;
  for (std::size_t bytes = 0; next < round_end_; ++next) {
    const Call& call = call_of(next);
    bytes += call.bytes;
    if (call.verb != SessionVerb::command || call.key || bytes > proposal_run_bytes) break;
  }
  return next;
}

void Proposer::write_run(SessionEntry entry, std::uint64_t run_end, ByteWriter& out) const {
  const auto commands =
      std::views::iota(entry.sequence, run_end) |
      std::views::transform([&](std::uint64_t one) { return call_of(one).command.view(); });
  entry.verb = SessionVerb::run;
  write_session_head(entry, out);
  out.number(size_of_run_list(commands));
  write_run_list(commands, out);
}

void Proposer::write_command(SessionEntry entry, ByteWriter& out) const {
  const Call& call = call_of(entry.sequence);
  entry.verb = call.verb;
  entry.key = call.key;
  entry.command = call.command.view();
  write_session_entry(entry, out);
}

void Proposer::send_alone(SessionVerb verb) {
  ByteWriter out;
  write_session_entry(header(verb), out);
  unacknowledged_bytes_ = 0;
  route_.submit({Bytes(out.take())}, round_);
}

SessionEntry Proposer::header(SessionVerb verb) const {
  const Duration age = state_ == State::open ? host_.now() - opened_at_ : Duration::zero();
  return {.verb = verb,
          .session = session_,
          .awaited = first_,
          .sequence = first_,
          .round = round_,
          .age_ms = static_cast<std::uint64_t>(age / std::chrono::milliseconds(1))};
}

void Proposer::begin_round() {
  round_ += 1;
  round_end_ = first_;
  round_bytes_ = 0;
  if (state_ == State::opening) state_ = State::closed;
}

void Proposer::forget_session() {
  state_ = State::closed;
  session_ = host_.random_seed();
  sent_end_ = first_;
  begin_round();
}

void Proposer::give_up(std::uint64_t sequence, Error why) {
  why.outcome = sequence < sent_end_ ? Outcome::maybe : Outcome::not_applied;
  finish(sequence, std::move(why));
}

void Proposer::finish(std::uint64_t sequence, Result<Bytes> result) {
  if (sequence < first_ || sequence >= end()) return;
  Call& call = calls_[sequence - first_];
  if (!call.promise.is_open()) return;
  call.verb = SessionVerb::skip;
  call.command = {};
  call.key.reset();
  call.deadline = time_never;
  call.registration = {};
  call.promise.complete(std::move(result));
}

void Proposer::drop_finished() {
  for (; !calls_.empty() && !calls_.front().promise.is_open(); calls_.pop_front(), ++first_) {
    bytes_ -= calls_.front().bytes;
    if (first_ < round_end_) round_bytes_ -= calls_.front().bytes;
  }
  round_end_ = std::max(round_end_, first_);
}

// Default timeouts end in the order of the calls, so they need no index.
Time Proposer::next_deadline() {
  for (expires_next_ = std::max(expires_next_, first_); expires_next_ < end(); ++expires_next_) {
    const Time deadline = calls_[expires_next_ - first_].deadline;
    if (deadline != time_never) return deadline;
  }
  return time_never;
}

void Proposer::release_when_idle() {
  const Time now = host_.now();
  idle_since_ = std::min(idle_since_, now);
  if (now >= idle_since_ + close_session_after) return close_session();
  wake_by(idle_since_ + close_session_after);
  if (unacknowledged_bytes_ < acknowledge_bytes_min) return;
  if (now < idle_since_ + acknowledge_after) return wake_by(idle_since_ + acknowledge_after);
  if (route_.is_usable()) send_alone(SessionVerb::acknowledge);
}

void Proposer::on_wake() {
  wake_at_ = time_never;
  const Time now = host_.now();
  own_terms_.expire(now);
  while (next_deadline() <= now) give_up(expires_next_, route_.timeout_error());
  advance();
}

// The alarm is never postponed, so a busy proposer rarely touches it.
void Proposer::wake_by(Time at) {
  if (at >= wake_at_) return;
  wake_at_ = at;
  alarm_->set(at);
}

}  // namespace cluster::replog
