#include "replog/sessions/session_table.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "base/bytes/compression.hpp"
#include "replog/protocol/types.hpp"

namespace cluster::replog {
namespace {

constexpr std::uint8_t session_table_format = 1;
constexpr std::size_t kept_result_overhead = 40;

Result<Bytes> apply_session_command(const Entry& entry, const SessionEntry& proposal,
                                    ReplicatedState& state) {
  if (proposal.verb == SessionVerb::skip) return Bytes();
  if (proposal.verb == SessionVerb::command) {
    const std::size_t size = proposal.command.size();
    return state.apply({entry.position, entry.data.slice(entry.data.size() - size, size)});
  }
  auto command = decompress(proposal.command, entry_size_limit);
  if (!command) return command;
  return state.apply({entry.position, *std::move(command)});
}

}  // namespace

Result<ProposalOutcome> SessionTable::apply(const Entry& entry, ReplicatedState& state) {
  const auto decoded = decode_session_entry(entry.data.view());
  if (!decoded) return decoded.error();
  const SessionEntry& proposal = *decoded;
  if (proposal.verb == SessionVerb::open) return open(proposal.session, entry.position);
  const auto found = sessions_.find(proposal.session);
  if (found == sessions_.end()) return ProposalOutcome{ProposalStatus::expired, proposal.session};

  Session& session = found->second;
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

  auto result = apply_session_command(entry, proposal, state);
  if (!result) return std::move(result).error();
  session.next += 1;
  // The result is copied, because it may share a much larger allocation.
  const bool fits = result->size() <= limits_.result_bytes_max / 4;
  keep(session, fits ? KeptResult(result->view()) : std::nullopt);
  if (result_bytes_ > limits_.result_bytes_max) evict_results();
  return ProposalOutcome{ProposalStatus::applied, proposal.session, proposal.sequence,
                         *std::move(result)};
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

ProposalOutcome SessionTable::repeat(const Session& session, const SessionEntry& proposal) {
  ProposalOutcome outcome{ProposalStatus::result_lost, proposal.session, proposal.sequence};
  if (proposal.sequence < session.first_kept()) return outcome;
  if (const KeptResult& kept = session.results[proposal.sequence - session.first_kept()]) {
    outcome.status = ProposalStatus::applied;
    outcome.result = Bytes(ByteView(*kept));
  }
  return outcome;
}

void SessionTable::keep(Session& session, KeptResult result) {
  const std::size_t bytes = kept_result_overhead + (result ? result->size() : 0);
  session.bytes += bytes;
  result_bytes_ += bytes;
  session.results.push_back(std::move(result));
}

void SessionTable::drop_oldest_result(Session& session) {
  const KeptResult& result = session.results.front();
  const std::size_t bytes = kept_result_overhead + (result ? result->size() : 0);
  session.bytes -= bytes;
  result_bytes_ -= bytes;
  session.results.pop_front();
}

// The sessions that keep the most lose their results first. Freeing a quarter makes sorting rare.
void SessionTable::evict_results() {
  std::vector<Session*> by_size;
  by_size.reserve(sessions_.size());
  for (auto& [id, session] : sessions_) by_size.push_back(&session);
  std::ranges::stable_sort(by_size, std::ranges::greater(), &Session::bytes);
  const std::size_t target = limits_.result_bytes_max / 4 * 3;
  for (Session* session : by_size) {
    while (result_bytes_ > target && !session->results.empty()) drop_oldest_result(*session);
  }
}

SessionTable::Sessions::iterator SessionTable::remove(Sessions::iterator at) {
  result_bytes_ -= at->second.bytes;
  return sessions_.erase(at);
}

Bytes SessionTable::encode() const {
  if (sessions_.empty() && clock_ms_ == 0) return {};
  ByteWriter out;
  out.reserve(32 * (sessions_.size() + 1) + result_bytes_);
  out.byte(session_table_format);
  out.number(clock_ms_);
  out.number(sessions_.size());
  for (const auto& [id, session] : sessions_) {
    out.fixed(id);
    out.number(session.next);
    out.number(session.used_at.value());
    out.number(clock_ms_ - session.used_ms);
    out.number(session.age_ms);
    out.number(session.results.size());
    for (const KeptResult& result : session.results) {
      out.byte(result ? 1 : 0);
      if (result) out.text(*result);
    }
  }
  return Bytes(out.take());
}

Result<SessionTable> SessionTable::decode(ByteView bytes, SessionLimits limits) {
  SessionTable table(limits);
  if (bytes.empty()) return table;
  ByteReader in(bytes);
  if (in.byte() != session_table_format) in.fail();
  table.clock_ms_ = in.number();
  if (table.clock_ms_ > session_number_max) in.fail();
  for (std::size_t left = in.count(); left > 0 && in.is_sound(); --left) {
    const auto [at, is_new] = table.sessions_.try_emplace(in.fixed());
    Session& session = at->second;
    session.next = in.number();
    session.used_at = Position(in.number());
    session.used_ms = table.clock_ms_ - in.number();
    session.age_ms = in.number();
    const std::size_t results = in.count();
    if (!is_new || results > session.next || session.used_ms > table.clock_ms_) in.fail();
    for (std::size_t i = 0; i < results && in.is_sound(); ++i) {
      table.keep(session, in.flag() ? KeptResult(in.text()) : std::nullopt);
    }
  }
  if (!in.is_sound() || !in.at_end()) {
    return Error{Errc::corrupt, "the session table is damaged, or was written by a newer version"};
  }
  return table;
}

}  // namespace cluster::replog
