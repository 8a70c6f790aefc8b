// Decides which call runs next on this copy. A call has its slots only while it computes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>

#include "cluster/op.hpp"
#include "cluster/resources.hpp"
#include "functions/messages.hpp"

namespace cluster::functions {

class Job : public std::enable_shared_from_this<Job> {
 public:
  Job() = default;
  Job(const Job&) = delete;
  Job& operator=(const Job&) = delete;
  virtual ~Job() = default;

  virtual void run() {}
  virtual void refuse(const Error&) {}  // Replaces `run`. It must not call the `Runner`.
  // Is called when it has ended and its slots are free. `is_busy`: many other jobs are queued.
  virtual void report(bool /*is_busy*/) {}

  Rank rank;
  std::uint32_t slots = 1;
  Resources needs;

 private:
  friend class Slots;
  bool is_queued_ = false;
};

class Slots {
 public:
  // The start of a job, or its continuation.
  struct Turn {
    std::shared_ptr<Job> job;
    bool is_start = false;
    Callback go_on{};
    bool has_thread = false;  // `go_on` only wakes the thread that the job has.
  };

  Slots(std::uint32_t count, Resources resources);

  void add(std::shared_ptr<Job>);
  bool withdraw(Job&);  // Returns false if it has started.
  void resume(Turn turn) { resumed_.push_back(std::move(turn)); }
  std::optional<Turn> take();
  void release(const Job&);  // Ends its turn.
  void end(const Job&);      // It needs no further turn.

  Load load() const;
  bool is_busy() const { return queued_ > 2 * std::size_t{count_}; }

 private:
  bool fits(const Job&) const;
  Turn begin(Turn);

  const std::uint32_t count_;
  std::uint32_t free_;
  Resources free_resources_;
  std::deque<Turn> resumed_;
  std::map<Rank, std::deque<std::shared_ptr<Job>>> queues_;
  std::size_t queued_ = 0;
  std::map<Rank, std::size_t> started_;
};

}  // namespace cluster::functions
