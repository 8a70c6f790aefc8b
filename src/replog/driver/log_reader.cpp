#include "replog/driver/log_reader.hpp"

#include <algorithm>
#include <utility>

#include "replog/protocol/only_data.hpp"

namespace cluster::replog {
namespace {

// The disk thread may forget entries while this thread reads them. Entries after such a gap do not
// belong to this result.
void cut_at_gap(std::vector<LogEntry>& entries) {
  auto is_gap = [](const LogEntry& a, const LogEntry& b) {
    return b.position != a.position.next();
  };
  auto gap = std::adjacent_find(entries.begin(), entries.end(), is_gap);
  if (gap != entries.end()) entries.erase(gap + 1, entries.end());
}

}  // namespace

LogReader::LogReader(CoreRunner& runner, std::shared_ptr<Store> store, std::size_t answer_bytes_max)
    : runner_(runner),
      store_(std::move(store)),
      answer_bytes_max_(answer_bytes_max),
      waiting_(runner.calls(), [](const Range& range, Errc why) {
        if (why == Errc::cancelled) return runtime::cancelled_error(Outcome::not_applied);
        return Error{Errc::timed_out,
                     "an entry from " + to_field(range.from) +
                         " on is damaged here, and no member gave it back in time"};
      }) {}

Result<std::vector<LogEntry>> LogReader::entries(Position from, Position to,
                                                 std::size_t bytes_max) {
  const EntryCache& window = runner_.core().acceptor().window();
  to = runner_.core().damage().first_in(from, to);
  if (to <= from) return std::vector<LogEntry>{};
  if (from < window.first()) {
    auto stored = store_->read(from, std::min(to, window.first()), bytes_max);
    if (!stored) return std::move(stored).error();
    // Chosen entries have no gaps, so a result that does not begin at `from` means that entries are
    // missing.
    cut_at_gap(stored->entries);
    bool is_missing = stored->entries.empty() || stored->entries.front().position != from;
    if (is_missing) stored->entries.clear();
    bool is_known = stored->damaged && !(is_missing && stored->damaged > from);
    if (is_known || is_missing) runner_.report_damage(is_known ? stored->damaged : from);
    return std::move(stored->entries);
  }
  Position next;
  return window.range(from, to, bytes_max, next);
}

Result<std::vector<EntryGroup>> LogReader::groups(Position from, Position to,
                                                  std::size_t bytes_max) {
  const EntryCache& window = runner_.core().acceptor().window();
  to = runner_.core().damage().first_in(from, to);
  if (from >= window.first() && from < to) return window.groups(from, to, bytes_max);
  auto stored = entries(from, to, bytes_max);
  if (!stored) return std::move(stored).error();
  std::vector<EntryGroup> found;
  found.reserve(stored->size());
  for (const LogEntry& entry : *stored)
    found.push_back({entry.position, entry.ballot, ValueGroup(std::span(&entry.value, 1))});
  return found;
}

// Few entries have no term, so the search is short.
Result<std::optional<std::uint64_t>> LogReader::term_before(Position end) {
  const Core& core = runner_.core();
  for (Position at = end; at > core.kept_from();) {
    Position first = Position(at.value() > 64 ? at.value() - 64 : 1);
    first = std::max(first, core.kept_from());
    auto found = entries(first, at, answer_bytes_max_);
    // One read may return only a part, because entries are large or the cache begins inside the
    // range. Continue from there.
    std::uint64_t term = 0;
    for (Position next = first; next < at;) {
      if (!found) return std::move(found).error();
      if (found->empty()) return std::optional<std::uint64_t>();
      for (const LogEntry& entry : *found) {
        if (entry.value.term != 0) term = entry.value.term;
      }
      next = found->back().position.next();
      if (next < at) found = entries(next, at, answer_bytes_max_);
    }
    if (term != 0) return std::optional(term);
    at = first;
  }
  return std::optional(core.kept_term());
}

Result<std::optional<Message>> LogReader::complete(SendStored&& send) {
  if (auto* offered = std::get_if<SnapshotOffered>(&send.message)) {
    auto term = term_before(send.end);
    if (!term) return std::move(term).error();
    // The peer asks again, and gets the offer once the entry is repaired.
    if (!*term) return std::optional<Message>();
    offered->term = **term;
    return std::optional<Message>(std::move(*offered));
  }
  auto stored = store_->read(send.first, send.end, answer_bytes_max_);
  if (!stored) return std::move(stored).error();
  std::vector<LogEntry>& found = stored->entries;
  cut_at_gap(found);
  if (stored->damaged) runner_.report_damage(stored->damaged);
  // The first entries were forgotten meanwhile. Sending the rest would be wrong: a promise that
  // omits entries would report a hole.
  if (found.empty() || found.front().position != send.first) return std::optional<Message>();
  if (auto* promised = std::get_if<Promised>(&send.message)) {
    promised->next = found.back().position.next();
    promised->entries = std::move(found);
    return std::optional<Message>(std::move(*promised));
  }
  auto& learned = std::get<LearnResponse>(send.message);
  learned.entries = std::move(found);
  return std::optional<Message>(std::move(learned));
}

std::optional<Error> LogReader::refusal() const {
  if (runner_.has_failed()) return runner_.status().failure;
  if (!runner_.core().acceptor().is_witness()) return std::nullopt;
  return Error{Errc::unsupported, "a witness keeps no entries; read at another member"};
}

Result<std::vector<Entry>> LogReader::read(Position from, Position to, std::size_t bytes_max) {
  if (auto refused = refusal()) return *std::move(refused);
  const LogRange& range = runner_.status().range;
  if (from < range.first) {
    return Error{Errc::truncated, "the log is kept from position " + to_field(range.first) + " on"};
  }
  if (to > range.end || from > to) {
    return Error{Errc::invalid_argument, "[" + to_field(from) + ", " + to_field(to) +
                                             ") is not inside [" + to_field(range.first) + ", " +
                                             to_field(range.end) + ")"};
  }
  std::vector<Entry> shown;
  // Skip positions that applications do not see, so that a full range does not look empty.
  while (from < to && shown.empty()) {
    auto found = entries(from, to, bytes_max);
    if (!found) {
      runner_.fail(found.error());
      return std::move(found).error();
    }
    if (found->empty()) {
      return Error{Errc::overloaded, "log entry " + to_field(from) +
                                         " is damaged on this member's disk, and being asked for "
                                         "from the others; try again"};
    }
    from = found->back().position.next();
    auto data = only_data(*std::move(found));
    if (!data) return std::move(data).error();
    shown = *std::move(data);
  }
  return shown;
}

void LogReader::read_after_repair(Position from, Position to, std::size_t bytes_max,
                                  Promise<std::vector<Entry>> promise, const CallOptions& options) {
  auto found = read(from, to, bytes_max);
  bool must_wait = !found && found.error().code == Errc::overloaded;
  if (!must_wait) return promise.complete(std::move(found));
  waiting_.add({from, to, bytes_max}, std::move(promise), runner_.terms_of(options));
}

void LogReader::retry() {
  waiting_.settle([this](const Range& range) -> std::optional<Result<std::vector<Entry>>> {
    auto found = read(range.from, range.to, range.bytes_max);
    if (!found && found.error().code == Errc::overloaded) return std::nullopt;
    return found;
  });
}

}  // namespace cluster::replog
