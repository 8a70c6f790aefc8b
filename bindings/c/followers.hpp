// Implements cluster_log_follow and cluster_log_wait. Any thread may call.
#pragma once

#include <list>

#include "bindings/c/handles.hpp"

namespace cluster::c {

class Followers : public std::enable_shared_from_this<Followers> {
 public:
  explicit Followers(const cluster_log& log)
      : queue_(log.queue), is_closing_(log.is_closing), log_(log.log) {}

  void follow(Position from, std::uint64_t tag);
  void wait(Position from, std::uint64_t tag);
  void close();  // Must be called before the log is destroyed.

 private:
  using Guard = std::unique_lock<std::mutex>;
  using Reader = std::list<Log::Entries>::iterator;

  void read_next(Guard, Reader, std::uint64_t tag);
  void settle_waits(Guard);
  void fail_waits(const Error&);

  const std::shared_ptr<Queue> queue_;
  const std::shared_ptr<std::atomic<bool>> is_closing_;
  std::mutex mutex_;  // Guards the members below.
  Log* log_;          // Null after `close`.
  std::list<Log::Entries> readers_;
  std::multimap<Position, std::uint64_t> waits_;  // Tags, by the position that they wait for.
  std::optional<Log::Entries> end_reader_;        // Notices the next entry for `waits_`.
  Position seen_end_;                             // The end of what `end_reader_` has read.
};

}  // namespace cluster::c
