#include "replog/sessions/session_table.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "base/bytes/compression.hpp"
#include "replog/protocol/types.hpp"

namespace cluster::replog {
namespace {

constexpr std::size_t kept_result_overhead = 40;

Result<Bytes> apply_session_command(Entry&& entry, const SessionEntry& proposal, WallTime time,
                                    ReplicatedState& state) {
  if (proposal.verb == SessionVerb::skip) return Bytes();
  entry.time = time;
  if (proposal.verb == SessionVerb::packed_command) {
    auto command = decompress(proposal.command, entry_size_limit);
    if (!command) return command;
    entry.data = *std::move(command);
  }
  return state.apply(entry);
}

}  // namespace

Result<ProposalOutcome> SessionTable::apply(const Entry& entry, ReplicatedState& state) {
  const auto proposal = decode_session_entry(entry.data.view());
  if (!proposal) return proposal.error();
  if (proposal->verb == SessionVerb::run)
    return Error{Errc::corrupt, "a run has only one position"};
  const std::size_t size = proposal->command.size();
  return apply({entry.position, entry.data.slice(entry.data.size() - size, size)}, *proposal,
               state);
}

Result<ProposalOutcome> SessionTable::apply(Entry&& entry, const SessionEntry& proposal,
                                            ReplicatedState& state) {
  time_ms_ = std::max(time_ms_, proposal.time_ms);
  if (proposal.verb == SessionVerb::open) return open(proposal.session, entry.position);
  const auto found = sessions_.find(proposal.session);
  if (found == sessions_.end()) return ProposalOutcome{ProposalStatus::expired, proposal.session};

  Session& session = found->second;
  note_change(proposal.session);
  session.used_at = entry.position;
  advance_clock(session, proposal.age_ms);
  while (!session.results.empty() && session.first_kept() < proposal.awaited) {
    drop_oldest_result(session);
  }
  session.next = std::max(session.next, proposal.awaited);
  if (proposal.verb == SessionVerb::acknowledge) return ProposalOutcome{};
  if (proposal.verb == SessionVerb::close) {
    remove(found);
    return ProposalOutcome{};
  }
  if (proposal.sequence < session.next) return repeat(session, proposal);
  if (proposal.sequence > session.next) {
    return ProposalOutcome{ProposalStatus::early, proposal.session, proposal.round};
  }

  if (proposal.key) return apply_keyed(session, std::move(entry), proposal, state);
  auto result = apply_session_command(std::move(entry), proposal, time(), state);
  if (!result) return std::move(result).error();
  // The result is copied, because it may share a much larger allocation.
  const bool fits = result->size() <= limits_.result_bytes_max / 4;
  end_command(session, fits ? KeptResult(result->view()) : std::nullopt);
  return ProposalOutcome{ProposalStatus::applied, proposal.session, proposal.sequence,
                         *std::move(result)};
}

// The result is kept with the key, also for the session's own retries.
Result<ProposalOutcome> SessionTable::apply_keyed(Session& session, Entry&& entry,
                                                  const SessionEntry& proposal,
                                                  ReplicatedState& state) {
  end_command(session, std::nullopt);
  if (auto known = keys_.find(proposal)) return *std::move(known);
  auto result = apply_session_command(std::move(entry), proposal, time(), state);
  if (!result) return std::move(result).error();
  keys_.add(*proposal.key, result->view(), clock_ms_, limits_.keys);
  return ProposalOutcome{ProposalStatus::applied, proposal.session, proposal.sequence,
                         *std::move(result)};
}

void SessionTable::end_command(Session& session, KeptResult result) {
  session.next += 1;
  keep(session, result);
  if (result_bytes_ > limits_.result_bytes_max) evict_results();
}

// The id depends on the position, so a delayed copy of the request never revives a session. Its
// random part tells apart the sessions of a log from those of its restored backup.
ProposalOutcome SessionTable::open(std::uint64_t request, Position position) {
  if (sessions_.size() >= limits_.sessions_max) {
    remove(std::ranges::min_element(sessions_, {},
                                    [](const auto& one) { return one.second.used_at; }));
  }
  const std::uint64_t id = request + position.value();
  Session& session = sessions_[id];
  note_change(id);
  session.used_at = position;
  session.used_ms = clock_ms_;
  return {ProposalStatus::opened, request, id};
}

// An entry takes the clock at most one step beyond its session's last use. So neither a suspended
// proposer, nor many that report the same outage, expire the sessions of the others.
void SessionTable::advance_clock(Session& session, std::uint64_t age_ms) {
  const std::uint64_t step = limits_.idle_ms_max / 16 + 1;
  const std::uint64_t before = clock_ms_;
  const std::uint64_t expected = session.age_ms + (clock_ms_ - session.used_ms);
  const std::uint64_t limit = std::max(clock_ms_, session.used_ms + step);
  if (age_ms > expected) clock_ms_ = std::min(clock_ms_ + (age_ms - expected), limit);
  session.age_ms = std::max(age_ms, expected);
  session.used_ms = clock_ms_;
  if (clock_ms_ == before || clock_ms_ / step == before / step) return;
  for (auto at = sessions_.begin(); at != sessions_.end();) {
    at = clock_ms_ - at->second.used_ms > limits_.idle_ms_max ? remove(at) : std::next(at);
  }
}

ProposalOutcome SessionTable::repeat(const Session& session, const SessionEntry& proposal) const {
  if (proposal.key) {
    return keys_.find(proposal).value_or(
        ProposalOutcome{ProposalStatus::key_forgotten, proposal.session, proposal.sequence});
  }
  ProposalOutcome outcome{ProposalStatus::result_lost, proposal.session, proposal.sequence};
  if (proposal.sequence < session.first_kept()) return outcome;
  if (const KeptResult kept = session.results[proposal.sequence - session.first_kept()]) {
    outcome.status = ProposalStatus::applied;
    outcome.result = Bytes(*kept);
  }
  return outcome;
}

void SessionTable::keep(Session& session, KeptResult result) {
  const std::size_t bytes = kept_result_overhead + (result ? result->size() : 0);
  session.bytes += bytes;
  result_bytes_ += bytes;
  session.results.push_back(result);
}

void SessionTable::drop_oldest_result(Session& session) {
  const KeptResult result = session.results[0];
  const std::size_t bytes = kept_result_overhead + (result ? result->size() : 0);
  session.bytes -= bytes;
  result_bytes_ -= bytes;
  session.results.pop_front();
}

// The sessions that keep the most lose their results first. Freeing a quarter makes sorting rare.
void SessionTable::evict_results() {
  std::vector<Sessions::value_type*> by_size;
  by_size.reserve(sessions_.size());
  for (auto& one : sessions_) by_size.push_back(&one);
  std::ranges::stable_sort(by_size, std::ranges::greater(),
                           [](const auto* one) { return one->second.bytes; });
  const std::size_t target = limits_.result_bytes_max / 4 * 3;
  for (auto* one : by_size) {
    if (result_bytes_ <= target) break;
    auto& [id, session] = *one;
    note_change(id);  // It loses results.
    while (result_bytes_ > target && !session.results.empty()) drop_oldest_result(session);
  }
}

SessionTable::Sessions::iterator SessionTable::remove(Sessions::iterator at) {
  result_bytes_ -= at->second.bytes;
  if (stored_) {
    stored_->changed.erase(at->first);
    stored_->records.remove({RecordQueue::Content::session, at->first});
    stored_->records.remove({RecordQueue::Content::session_results, at->first});
  }
  return sessions_.erase(at);
}

void SessionTable::note_change(std::uint64_t session) {
  if (stored_) stored_->changed.insert(session);
}

}  // namespace cluster::replog
