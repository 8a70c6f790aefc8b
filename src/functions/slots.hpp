// Decides which call runs next on this copy. A call has its slots only while it computes.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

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
  friend class Runner;
  bool is_queued_ = false;
  bool has_slots_ = false;
  bool has_turn_ = false;   // A thread runs it.
  std::size_t pauses_ = 0;  // Its threads that wait.
};

using Jobs = std::vector<std::shared_ptr<Job>>;

struct Demand {
  std::uint32_t used = 0;
  std::uint32_t wanted = 0;  // With the slots for which jobs wait; at most all.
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

  // Lets jobs use only so many of the slots. Those that have more keep them.
  void set_limit(std::uint32_t limit) { limit_ = limit; }
  // Lets a job that needs more slots than the limit run alone.
  void set_overdraft(bool is_allowed) { allows_overdraft_ = is_allowed; }
  // So many jobs of one rank may wait beside those that run.
  void set_waiting_max(std::size_t jobs) { waiting_max_ = jobs; }

  void add(std::shared_ptr<Job>);
  bool withdraw(Job&);  // Returns false if it has started.
  void resume(Turn turn) { resumed_.push_back(std::move(turn)); }
  std::optional<Turn> take();
  // Takes the next jobs of the leader's rank while they fit, but leaves some for the other slots.
  // They run in its turn.
  Jobs take_followers(const Job& leader, std::size_t count_max,
                      const std::function<bool(const Job&)>& fits);
  void put_back(Jobs followers);
  void release(Job&);    // Frees its slots, if it has them.
  void end(const Job&);  // It needs no further turn.

  Load load() const;
  Demand demand() const;
  bool is_busy() const { return queued_ > 2 * std::size_t{count_}; }

 private:
  std::uint32_t free() const { return limit_ - std::min(limit_, used_); }
  bool fits(const Job&) const;
  Turn begin(Turn);

  const std::uint32_t count_;
  std::uint32_t limit_;
  std::uint32_t used_ = 0;
  bool allows_overdraft_ = false;
  std::size_t waiting_max_ = 256;  // Each keeps a thread.
  Resources free_resources_;
  std::deque<Turn> resumed_;
  std::map<Rank, std::deque<std::shared_ptr<Job>>> queues_;
  std::size_t queued_ = 0;
  std::uint64_t queued_slots_ = 0;
  std::map<Rank, std::size_t> started_;
};

}  // namespace cluster::functions
