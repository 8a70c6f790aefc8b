// Commands and reads that wait for their responses, and the timeouts of calls that nothing else
// ends.
#include <algorithm>

#include "base/reasons/reasons.hpp"
#include "registry/common/transient.hpp"
#include "registry/key_registry_core.hpp"

namespace cluster {

using registry::KeyAnswer;
using registry::KeyCommand;
using registry::KeyCommandBody;
using registry::KeyCommandGroup;

namespace {

constexpr Duration retry_pause = std::chrono::milliseconds(20);
// Calls that only the periodic check can end may end this much late.
constexpr Duration look_interval = std::chrono::milliseconds(200);

// Returns true if a session may send the command again.
bool may_send_again(const Error& error) {
  return registry::is_transient(error) || error.code == Errc::overloaded ||
         error.outcome == Outcome::maybe;
}

// Rewrites an error of the log, which mentions entries, for users of keys.
Error in_words_of_keys(Error error) {
  if (error.reason == reasons::entry_too_large) {
    error.context = "a change of " + error.reason.value("size") + " bytes is over the limit of " +
                    error.reason.value("limit") +
                    ", which counts keys and values and some bytes for each";
  }
  return error;
}

bool is_renewal(const registry::KeyCommand& command) {
  return std::holds_alternative<registry::KeepAlive>(command.body);
}

// Only a group with one large command exceeds the limit, and no further command joins it.
std::size_t large_bytes_of(const registry::KeyCommandGroup& group) {
  return group.bytes() > registry::KeyCommandGroup::bytes_max ? group.bytes() : 0;
}

}  // namespace

// Commands.

std::unique_ptr<registry::Waiter> Registry::Core::settle(std::uint64_t number) {
  auto found = pending_.find(number);
  if (found == pending_.end()) return nullptr;
  auto waiter = std::move(found->second.waiter);
  if (found->second.stamped) found->second.stamped->settle();
  pending_.erase(found);
  return waiter;
}

void Registry::Core::submit(KeyCommand command, const CallOptions& call,
                            std::unique_ptr<registry::Waiter> waiter,
                            const std::shared_ptr<registry::SessionBook>& session) {
  std::optional<Error> refused;
  Sending sending = Sending::is_coming;
  std::uint64_t number = 0;
  {
    std::lock_guard lock(mutex);
    if (stopped) {
      refused = *stopped;
      refused->outcome = Outcome::not_applied;
    } else if (session && session->open.size() >= state.limits().session_answers_max) {
      refused = Error{Errc::overloaded, "the session has " + std::to_string(session->open.size()) +
                                            " open commands, the most"};
    } else if (is_held_up_ && large_bytes_ > options.log.queue_bytes_max && !is_renewal(command)) {
      refused =
          Error{Errc::overloaded,
                "more large values wait than the members can replicate in time; try again later"};
    } else {
      number = ++requests_;
      command.request = {process_, number};
      if (session) command.stamp = session->stamp();
      Pending& pending = pending_[number];
      pending.waiter = std::move(waiter);
      pending.cancel = call.cancel;
      sending = gather(command, call, pending);
      if (session) pending.stamped = std::make_unique<Stamped>(session, std::move(command));
    }
  }
  if (refused) return waiter->answer(*std::move(refused));
  if (sending == Sending::now) return send_gathered(number);
  if (sending == Sending::soon) send_soon();
}

// Adds the command to the last group if the log may treat it like the others there, otherwise to a
// new group.
Registry::Core::Sending Registry::Core::gather(const KeyCommand& command, const CallOptions& call,
                                               Pending& pending) {
  if (is_held_up_ && is_renewal(command)) {
    const std::uint64_t number = command.request.number;
    pending.deadline = host.now() + patience_of(call);
    gathered_.push_front(
        {KeyCommandGroup(command.request), number, number + 1, pending.deadline, call});
    gathered_.front().commands.add(command);
    large_bytes_ += large_bytes_of(gathered_.front().commands);
    return Sending::soon;
  }
  const bool is_first = gathered_.empty();
  const bool can_join = !is_first && gathered_.back().end == command.request.number &&
                        !call.cancel.stop_possible() &&
                        !gathered_.back().call.cancel.stop_possible() &&
                        gathered_.back().call.timeout == call.timeout;
  if (!can_join || !gathered_.back().commands.add(command)) {
    const Time now = host.now();
    const std::uint64_t number = command.request.number;
    gathered_.push_back({.commands = KeyCommandGroup(command.request),
                         .first = number,
                         .end = number,
                         .deadline = now + patience_of(call),
                         .call = call});
    gathered_.back().commands.add(command);
    look_by(std::min(gathered_.back().deadline, now + look_interval));
  }
  Gathered& group = gathered_.back();
  ++group.end;
  pending.deadline = group.deadline;
  // The caller sends a large group itself, because its entry may have to be compressed, which would
  // delay the node thread.
  large_bytes_ += large_bytes_of(group.commands);
  if (large_bytes_of(group.commands) > 0) return Sending::now;
  return is_first ? Sending::soon : Sending::is_coming;
}

void Registry::Core::send_soon() {
  host.post_gathered([weak = weak_from_this()] {
    if (auto core = weak.lock()) core->send_gathered();
  });
}

// Sends commands to the log in their order. If another thread is already sending, that thread also
// sends these. Each group is an entry of its own: while one is being written, responses to another
// bring new commands.
void Registry::Core::send_gathered(std::uint64_t at_least_to) {
  for (bool goes_on = true; goes_on;) {
    std::optional<Proposal> proposal;
    {
      std::lock_guard lock(mutex);
      if (!is_sending_) proposal = take_gathered();
      if (!proposal) return;
      is_sending_ = true;
    }
    const std::uint64_t end = proposal->end;
    append(*std::move(proposal));
    std::lock_guard lock(mutex);
    is_sending_ = false;
    goes_on = !gathered_.empty() && end <= at_least_to;
    if (!gathered_.empty() && !goes_on) send_soon();
  }
}

std::optional<Registry::Core::Proposal> Registry::Core::take_gathered() {
  if (gathered_.empty()) {
    is_held_up_ = false;
    return std::nullopt;
  }
  Gathered& group = gathered_.front();
  const registry::BulkGate::Command large{group.first, large_bytes_of(group.commands)};
  if (!gate_.has_room(large)) {
    is_held_up_ = true;
    return std::nullopt;
  }
  Proposal proposal{group.first, group.end, group.commands.take(), std::move(group.call)};
  if (is_held_up_)
    proposal.call.timeout = std::max<Duration>(group.deadline - host.now(), Duration(1));
  if (large.bytes > 0) proposal.pass = gate_.on_command(host.now(), large).passed.front();
  large_bytes_ -= large.bytes;
  gathered_.pop_front();
  if (gathered_.empty()) is_held_up_ = false;
  return proposal;
}

void Registry::Core::append(Proposal proposal) {
  std::shared_lock held(log_mutex_);
  if (!log_) return;  // `stop` ends all open calls.
  auto appended = log_->append(std::move(proposal.entry), proposal.call);
  const auto note = [weak = weak_from_this(), first = proposal.first,
                     end = proposal.end](const Result<Position>& at) {
    if (auto core = weak.lock()) core->on_appended(first, end, at);
  };
  if (!proposal.pass) return appended.then(note);
  appended.then([weak = weak_from_this(), note, pass = *proposal.pass](const Result<Position>& at) {
    if (auto core = weak.lock()) core->on_large_entry(pass, at.has_value());
    note(at);
  });
}

void Registry::Core::on_large_entry(const registry::BulkGate::Pass& pass, bool is_committed) {
  std::lock_guard lock(mutex);
  gate_.on_end(host.now(), pass, is_committed);
  if (!gathered_.empty()) send_soon();
}

// The log ends the calls that it has, but not those that wait for the gate.
void Registry::Core::drop_late_groups(Time now, News& news) {
  const auto is_late = [&](const Gathered& group) {
    const bool is_cancelled = group.call.cancel.stop_requested();
    if (!is_cancelled && group.deadline > now) return false;
    const Error why =
        is_cancelled  ? Error{Errc::cancelled, "the caller cancelled it"}
        : has_leader_ ? Error{Errc::timed_out, "it has waited behind large values"}
                      : Error{Errc::no_leader, "no member leads; a majority of them must be up"};
    for (std::uint64_t number = group.first; number < group.end; ++number) {
      if (pending_.contains(number)) news.answers.emplace_back(settle(number), why);
    }
    large_bytes_ -= large_bytes_of(group.commands);
    return true;
  };
  if (is_held_up_ && std::erase_if(gathered_, is_late) > 0) send_soon();
}

void Registry::Core::on_appended(std::uint64_t first, std::uint64_t end,
                                 const Result<Position>& at) {
  News news;
  {
    std::lock_guard lock(mutex);
    for (std::uint64_t number = first; number < end; ++number) note_appended(number, at, news);
  }
  news.tell();
}

void Registry::Core::note_appended(std::uint64_t number, const Result<Position>& at, News& news) {
  auto found = pending_.find(number);
  if (found == pending_.end()) return;  // The command was already applied and answered.
  Pending& pending = found->second;
  if (at && *at > state.applied()) {
    pending.at = *at;
    return;  // The call is answered when the entry is applied.
  }
  Error error = at ? Error{Errc::timed_out,
                           "the command is at position " + std::to_string(at->value()) +
                               " of the log, and its answer went by in a snapshot from another "
                               "member",
                           Outcome::maybe}
                   : in_words_of_keys(at.error());
  const Time retry_at = host.now() + retry_pause;
  const bool can_retry = pending.stamped && !pending.cancel.stop_requested() &&
                         may_send_again(error) && retry_at < pending.deadline;
  if (can_retry) {
    pending.at = {};
    pending.stamped->retry_at = retry_at;
    return look_by(retry_at);
  }
  // The session's next command acknowledges this number, so the command is applied before that or
  // never.
  news.answers.emplace_back(settle(number), std::move(error));
}

// A thousand leases may end at once. One entry for all of them needs one place in the leader's
// queue, and costs little.
void Registry::Core::propose(std::vector<KeyCommandBody> bodies) {
  std::shared_lock held(log_mutex_);
  if (!log_ || bodies.empty()) return;
  // No process has this number, so nobody waits for the responses.
  constexpr registry::RequestId nobody;
  KeyCommandGroup group(nobody);
  auto send = [&] { log_->append(group.take(), {}).then([](const Result<Position>&) {}); };
  for (KeyCommandBody& body : bodies) {
    const KeyCommand command{.request = nobody, .body = std::move(body)};
    if (group.add(command)) continue;
    send();
    group = KeyCommandGroup(nobody);
    group.add(command);
  }
  send();
}

// Reads.

void Registry::Core::submit(std::unique_ptr<registry::Reader> reader, const CallOptions& call) {
  std::optional<Error> refused;
  bool is_first = false;
  {
    std::lock_guard lock(mutex);
    if (stopped) {
      refused = *stopped;
    } else {
      const Time now = host.now();
      const Time deadline = now + patience_of(call);
      reads_.push_back({std::move(reader), deadline, call.cancel});
      look_by(std::min(deadline, now + look_interval));
      is_first = !std::exchange(has_barrier_, true);
    }
  }
  if (refused) return reader->fail(*std::move(refused));
  if (is_first) begin_barrier();
}

// Starts one barrier for all waiting reads. Later reads need a new one.
void Registry::Core::begin_barrier() {
  CallOptions call;
  {
    std::lock_guard lock(mutex);
    barrier_reads_ = std::exchange(reads_, {});
    Time last{};
    for (const OpenRead& open : barrier_reads_) last = std::max(last, open.deadline);
    call.timeout = std::max<Duration>(last - host.now(), std::chrono::milliseconds(1));
  }
  std::shared_lock held(log_mutex_);
  if (!log_) return;  // `stop` ends all open calls.
  log_->read_barrier(call).then([weak = weak_from_this()](const Result<Position>& at) {
    if (auto core = weak.lock()) core->on_barrier(at);
  });
}

void Registry::Core::on_barrier(const Result<Position>& at) {
  News news;
  bool has_more = false;
  {
    std::lock_guard lock(mutex);
    for (OpenRead& open : std::exchange(barrier_reads_, {})) {
      if (!at) {
        news.unread.emplace_back(std::move(open.reader), at.error());
      } else {
        open.reader->look(state);
        news.read.push_back(std::move(open.reader));
      }
    }
    has_more = !reads_.empty();
    has_barrier_ = has_more;
  }
  if (has_more) begin_barrier();
  news.tell();
}

// Timeouts of calls that nothing else ends.

Duration Registry::Core::patience_of(const CallOptions& call) const {
  return call.timeout > Duration::zero() ? call.timeout : options.log.request_timeout;
}

void Registry::Core::look_by(Time deadline) {
  if (deadline >= next_look_) return;
  next_look_ = deadline;
  arm();
}

std::vector<Registry::Core::Proposal> Registry::Core::look_after_calls(Time now, News& news) {
  if (now < next_look_) return {};
  next_look_ = time_never;
  drop_late_groups(now, news);
  std::vector<Proposal> retries;
  std::vector<std::uint64_t> over;
  auto given_up = [](bool is_cancelled, Outcome outcome, const char* why) {
    if (is_cancelled) return Error{Errc::cancelled, "the caller cancelled it", outcome};
    return Error{Errc::timed_out, why, outcome};
  };
  for (auto& [number, pending] : pending_) {
    if (pending.stamped && pending.stamped->retry_at <= now) {
      // Sends the command with the same session and number, so it is applied once.
      pending.stamped->retry_at = time_never;
      const Duration left =
          std::max<Duration>(pending.deadline - now, std::chrono::milliseconds(1));
      retries.push_back({.first = number,
                         .end = number + 1,
                         .entry = registry::encode(pending.stamped->command),
                         .call = {.timeout = left, .cancel = pending.cancel}});
    }
    // A command that the log has accepted is ended by the log.
    const bool is_over = pending.deadline <= now || pending.cancel.stop_requested();
    if (pending.at && is_over) over.push_back(number);
    if (pending.stamped) look_at(pending.stamped->retry_at);
    if (pending.deadline > now) look_at(pending.deadline);
  }
  for (std::uint64_t number : over) {
    const bool is_cancelled = pending_.at(number).cancel.stop_requested();
    auto error = given_up(is_cancelled, Outcome::maybe,
                          "the command was chosen, and was not applied here in time");
    news.answers.emplace_back(settle(number), std::move(error));
  }
  for (auto* list : {&reads_, &barrier_reads_}) {
    std::erase_if(*list, [&](OpenRead& open) {
      const bool is_cancelled = open.cancel.stop_requested();
      if (!is_cancelled && open.deadline > now) {
        look_at(std::max(open.deadline, now));
        return false;
      }
      news.unread.emplace_back(std::move(open.reader),
                               given_up(is_cancelled, Outcome::not_applied,
                                        "no majority answered in time, or this member did not "
                                        "apply in time what they had chosen"));
      return true;
    });
  }
  const bool has_calls = !pending_.empty() || !reads_.empty() || !barrier_reads_.empty();
  if (has_calls) look_at(now + look_interval);
  return retries;
}

}  // namespace cluster
