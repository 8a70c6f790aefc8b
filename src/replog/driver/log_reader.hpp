// Reads this replica's chosen entries, from memory or from the store. Reports entries that are
// damaged on the disk to the core; callers who want them wait for the repair. Node thread only.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "replog/driver/core_runner.hpp"
#include "replog/storage/store.hpp"

namespace cluster::replog {

class LogReader {
 public:
  LogReader(CoreRunner&, std::shared_ptr<Store>, std::size_t answer_bytes_max);

  // Returns entries of every kind, up to the first one that is damaged here; returns nothing if
  // that is the one at `from`.
  Result<std::vector<LogEntry>> entries(Position from, Position to, std::size_t bytes_max);
  // Does the same, and leaves the entries in memory in their groups.
  Result<std::vector<EntryGroup>> groups(Position from, Position to, std::size_t bytes_max);
  // Returns the term of the last entry before `end` that has one. Empty if the term is unknown
  // until an entry is repaired.
  Result<std::optional<std::uint64_t>> term_before(Position end);
  // Adds the entries of the store to a message. Empty if the message must not be sent.
  Result<std::optional<Message>> complete(SendStored&&);

  // Returns what applications see of [from, to). Fails with `overloaded` if an entry is damaged
  // here and not repaired yet.
  Result<std::vector<Entry>> read(Position from, Position to, std::size_t bytes_max);
  // Reads as above, but waits for repairs.
  void read_after_repair(Position from, Position to, std::size_t bytes_max,
                         Promise<std::vector<Entry>>, const CallOptions&);
  // Repeats the reads that wait for a repair.
  void retry();
  void fail(const Error& why) { waiting_.fail(why); }

  // Returns why nothing can be read here; none if something can.
  std::optional<Error> refusal() const;

 private:
  struct Range {
    Position from;
    Position to;
    std::size_t bytes_max;
  };

  CoreRunner& runner_;
  std::shared_ptr<Store> store_;
  std::size_t answer_bytes_max_;
  runtime::CallList<std::vector<Entry>, Range> waiting_;  // Reads that wait for a repair.
};

}  // namespace cluster::replog
