// Maps the queues of a session table to records, so that storing it costs only what has changed.
//
// The items of a queue have consecutive numbers, and never change. A record holds a run of them,
// and is deleted when the last has left the queue.
#pragma once

#include <compare>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "base/bytes/byte_codec.hpp"
#include "cluster/replicated_state.hpp"

namespace cluster::replog {

struct RecordQueue {
  // These values are stored: never renumber them.
  enum class Content : std::uint8_t { session = 1, session_results = 2, keys = 3, key_results = 4 };
  Content content;
  std::uint64_t session = 0;

  friend auto operator<=>(const RecordQueue&, const RecordQueue&) = default;
};

struct QueueSpan {
  std::uint64_t first = 0;
  std::uint64_t end = 0;
};

class SessionRecords {
 public:
  using WriteItem = std::function<void(std::uint64_t number, ByteWriter&)>;

  // Brings the records of a queue up to date. The bounds of its span must never decrease.
  void write(RecordQueue, QueueSpan, const WriteItem&);
  void replace(RecordQueue, const WriteItem&);  // Overwrites a queue that has only item 0.
  void remove(RecordQueue);
  std::vector<SessionRecord> take_changes() { return std::exchange(changes_, {}); }

  // Takes stored records. Afterwards each queue can be read once. Both return false for malformed
  // or missing records.
  bool load(std::vector<SessionRecord>);
  bool read(RecordQueue, QueueSpan, const std::function<void(ByteReader&)>& read_item);
  std::vector<std::uint64_t> sessions() const;

  std::uint64_t count() const { return count_; }
  std::uint64_t checksum() const { return checksum_; }

 private:
  struct Run {
    QueueSpan span;
    std::uint32_t checksum = 0;
  };

  Run enter(QueueSpan, const SessionRecord&);
  void forget_first(std::deque<Run>&);

  std::map<RecordQueue, std::deque<Run>> runs_;
  std::map<RecordQueue, std::vector<std::pair<std::uint64_t, SessionRecord>>> unread_;
  std::vector<SessionRecord> changes_;
  std::uint64_t count_ = 0;
  std::uint64_t checksum_ = 0;  // The sum of the records' checksums.
};

}  // namespace cluster::replog
