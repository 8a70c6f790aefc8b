#include "replog/sessions/session_records.hpp"

#include <algorithm>

#include "base/bytes/crc32c.hpp"

namespace cluster::replog {
namespace {

constexpr std::size_t session_run_bytes = 32u << 10;  // A record ends once it has this much.

Bytes session_record_key(RecordQueue queue, std::uint64_t first) {
  ByteWriter out;
  out.byte(static_cast<std::uint8_t>(queue.content));
  out.fixed(queue.session);
  // The highest byte comes first, so that a commit touches only the ends of a queue in a B-tree.
  for (int shift = 56; shift >= 0; shift -= 8) out.byte(static_cast<std::uint8_t>(first >> shift));
  return Bytes(out.take());
}

}  // namespace

void SessionRecords::write(RecordQueue queue, QueueSpan span, const WriteItem& write_item) {
  std::deque<Run>& runs = runs_[queue];
  while (!runs.empty() && runs.front().span.end <= span.first) {
    changes_.push_back({session_record_key(queue, runs.front().span.first), {}});
    forget_first(runs);
  }
  ByteWriter item;
  for (std::uint64_t next = runs.empty() ? span.first : runs.back().span.end; next < span.end;) {
    const std::uint64_t first = next;
    ByteWriter value;
    for (; next < span.end && value.size() < session_run_bytes; ++next) {
      item.clear();
      write_item(next, item);
      value.text(item.view());
    }
    changes_.push_back({session_record_key(queue, first), Bytes(value.take())});
    runs.push_back(enter({first, next}, changes_.back()));
  }
}

void SessionRecords::replace(RecordQueue queue, const WriteItem& write_item) {
  if (std::deque<Run>& runs = runs_[queue]; !runs.empty()) forget_first(runs);
  write(queue, {0, 1}, write_item);
}

void SessionRecords::remove(RecordQueue queue) {
  write(queue, {UINT64_MAX, UINT64_MAX}, nullptr);
  runs_.erase(queue);
}

bool SessionRecords::load(std::vector<SessionRecord> records) {
  std::ranges::sort(records, {}, [](const SessionRecord& one) { return one.key.view(); });
  for (SessionRecord& record : records) {
    ByteReader key(record.key.view());
    const RecordQueue queue{static_cast<RecordQueue::Content>(key.byte()), key.fixed()};
    std::uint64_t first = 0;
    for (int i = 0; i < 8; ++i) first = first << 8 | key.byte();
    std::uint64_t end = first;
    ByteReader items(record.value.view());
    for (; !items.at_end(); ++end) items.text();
    if (!key.is_sound() || !key.at_end() || !items.is_sound() || end <= first) return false;
    runs_[queue].push_back(enter({first, end}, record));
    unread_[queue].emplace_back(first, std::move(record));
  }
  return true;
}

bool SessionRecords::read(RecordQueue queue, QueueSpan span,
                          const std::function<void(ByteReader&)>& read_item) {
  const auto found = unread_.extract(queue);
  if (!found) return span.first == span.end;
  std::uint64_t next = span.first;
  for (const auto& [first, record] : found.mapped()) {
    ByteReader items(record.value.view());
    for (std::uint64_t number = first; !items.at_end(); ++number) {
      ByteReader item(items.text());
      if (number < span.first) continue;
      read_item(item);
      if (number != next++ || !item.is_sound() || !item.at_end()) return false;
    }
  }
  return next == span.end;
}

std::vector<std::uint64_t> SessionRecords::sessions() const {
  std::vector<std::uint64_t> ids;
  for (const auto& [queue, runs] : runs_) {
    if (queue.content == RecordQueue::Content::session) ids.push_back(queue.session);
  }
  return ids;
}

SessionRecords::Run SessionRecords::enter(QueueSpan span, const SessionRecord& record) {
  const Run run{span, crc32c(record.value.view(), crc32c(record.key.view()))};
  count_ += 1;
  checksum_ += run.checksum;
  return run;
}

void SessionRecords::forget_first(std::deque<Run>& runs) {
  count_ -= 1;
  checksum_ -= runs.front().checksum;
  runs.pop_front();
}

}  // namespace cluster::replog
