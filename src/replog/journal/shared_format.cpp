#include "replog/journal/shared_format.hpp"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "base/bytes/byte_codec.hpp"

namespace cluster::replog {
namespace {

constexpr std::uint64_t shared_format = 1;
constexpr std::uint64_t shared_format_with_marks = 2;
constexpr std::uint64_t summary_round = std::numeric_limits<std::uint64_t>::max();

void put(ByteWriter& to, const std::vector<PositionRange>& ranges) {
  to.number(ranges.size());
  for (const PositionRange& range : ranges) {
    to.number(range.first.value());
    to.number(distance(range.first, range.end));
  }
}

std::vector<PositionRange> read_ranges(ByteReader& from) {
  std::vector<PositionRange> found;
  for (std::uint64_t left = from.number(); left > 0 && from.is_sound(); --left) {
    std::uint64_t first = from.number(), count = from.number();
    if (first == 0 || count == 0 || first + count < first) from.fail();
    found.push_back({Position(first), Position(first + count)});
  }
  return found;
}

std::optional<CommitRecord> decode_commit(ByteView bytes) {
  ByteReader from(bytes);
  CommitRecord record;
  const std::uint64_t format = from.number();
  if (format != shared_format && format != shared_format_with_marks) return std::nullopt;
  record.start = from.number();
  for (std::uint64_t left = from.number(); left > 0 && from.is_sound(); --left) {
    LogRecord one;
    one.log = LogId(from.number());
    LogState& state = one.state;
    state.promised.round = from.number();
    state.promised.member = NodeId(from.number());
    for (Position* at : {&state.chosen_end, &state.kept_from, &state.entries_end}) {
      *at = Position(from.number());
    }
    state.chosen_term = from.number();
    state.kept_term = from.number();
    state.configuration_since = Position(from.number());
    if (format == shared_format_with_marks) {
      state.mark.generation = from.number();
      state.mark.incarnation = from.number();
      state.mark.is_removed = from.number() != 0;
    }
    if (from.number() != 0) one.configuration = Bytes(from.text());
    one.damaged = read_ranges(from);
    one.runs = read_ranges(from);
    record.logs.push_back(std::move(one));
  }
  if (!from.is_sound() || !from.at_end() || record.start == 0) return std::nullopt;
  return record;
}

}  // namespace

std::uint64_t CommitRecord::entries() const {
  std::uint64_t count = 0;
  for (const LogRecord& one : logs) {
    for (const PositionRange& run : one.runs) count += distance(run.first, run.end);
  }
  return count;
}

Bytes encode(const CommitRecord& record) {
  ByteWriter to;
  const bool has_marks =
      std::any_of(record.logs.begin(), record.logs.end(),
                  [](const LogRecord& one) { return one.state.mark != ReplicaMark{}; });
  to.number(has_marks ? shared_format_with_marks : shared_format);
  to.number(record.start);
  to.number(record.logs.size());
  for (const LogRecord& one : record.logs) {
    const LogState& state = one.state;
    to.number(one.log.value());
    for (std::uint64_t number :
         {state.promised.round, state.promised.member.value(), state.chosen_end.value(),
          state.kept_from.value(), state.entries_end.value(), state.chosen_term, state.kept_term,
          state.configuration_since.value()}) {
      to.number(number);
    }
    if (has_marks) {
      to.number(state.mark.generation);
      to.number(state.mark.incarnation);
      to.number(state.mark.is_removed ? 1 : 0);
    }
    to.number(one.configuration ? 1 : 0);
    if (one.configuration) to.text(one.configuration->view());
    put(to, one.damaged);
    put(to, one.runs);
  }
  return Bytes(to.take());
}

Bytes encode_summary(const Bytes& commit, const Bytes& previous) {
  ByteWriter to;
  to.text(commit.view());
  std::string summary = to.take();
  summary.append(previous.view());
  return Bytes(std::move(summary));
}

std::optional<Summary> decode_summary(ByteView bytes) {
  ByteReader from(bytes);
  ByteView commit = from.text();
  if (!from.is_sound()) return std::nullopt;
  auto present = decode_commit(commit);
  if (!present) return std::nullopt;
  Summary summary{.commit = *std::move(present), .previous = {}};
  ByteView rest =
      bytes.substr(static_cast<std::size_t>(commit.data() - bytes.data()) + commit.size());
  if (!rest.empty()) {
    summary.previous = decode_commit(rest);
    if (!summary.previous) return std::nullopt;
  }
  return summary;
}

LogEntry summary_entry(std::uint64_t at, Bytes summary) {
  return {Position(at), Ballot{summary_round, NodeId(1)},
          Value{.kind = Kind::data, .data = std::move(summary)}};
}

bool is_summary(const LogEntry& entry) { return entry.ballot.round == summary_round; }

}  // namespace cluster::replog
