// The keys of `propose_once` with their results, in the order in which they were applied. It is a
// part of the session table, and so depends only on the log's entries.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "replog/protocol/session_entry.hpp"
#include "replog/sessions/session_records.hpp"

namespace cluster::replog {

// Part of the protocol: all members of a log must have the same limits.
struct KeyLimits {
  std::size_t keys_min = 100'000;  // The newest keys stay, however old they are.
  std::uint64_t keep_ms = 600'000;
  std::size_t keys_max = 4'000'000;
  std::size_t result_size_max = 1u << 20;
  std::size_t result_bytes_max = 32u << 20;
};

class KeyTable {
 public:
  // Returns the outcome of an entry whose key is known.
  std::optional<ProposalOutcome> find(const SessionEntry&) const;
  void add(const CommandKey&, ByteView result, std::uint64_t clock_ms, const KeyLimits&);

  void write(ByteWriter& head, SessionRecords&) const;
  bool read(ByteReader& head, SessionRecords&);  // Fills a new table.

  std::size_t size() const { return keys_.size(); }
  std::size_t result_bytes() const { return result_bytes_; }

 private:
  // Keys and long results are numbered from 1.
  struct Key {
    CommandKey digests;
    std::uint64_t added_ms = 0;
    std::uint64_t previous = 0;     // The next older key of its bucket.
    std::uint64_t long_result = 0;  // 0: its result is short, or was never kept.
    std::array<char, 14> short_result{};
    std::optional<std::uint8_t> short_size{};

    void keep_short(ByteView result);  // Does nothing if it is too long.
  };

  void push(const Key&);
  void link(std::size_t index);
  std::size_t bucket_of(const CommandKey& key) const { return key.key[0] % buckets_.size(); }
  void push_result(ByteView);
  void drop_oldest_result();

  std::deque<Key> keys_;
  std::uint64_t first_key_ = 1;
  // Each has the number of its newest key. A chain ends at a number before `first_key_`, so
  // forgetting a key needs no change here.
  std::vector<std::uint64_t> buckets_;
  std::deque<std::string> results_;
  std::uint64_t first_result_ = 1;
  std::size_t result_bytes_ = 0;
};

}  // namespace cluster::replog
