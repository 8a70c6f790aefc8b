// The queue in which events wait until the host takes them.
//
// Threads: any thread may call `push`, but only one at a time may call `next`. Neither blocks on
// the thread of a simulation, where nothing else would run meanwhile.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <vector>

#include "cluster/c.h"
#include "cluster/result.hpp"

namespace cluster::c {

// An event and the memory of its items.
struct Pending {
  cluster_event event{};
  std::shared_ptr<const void> items;  // Owns the memory that `event.items` points to.
  std::size_t bytes = 0;              // Counts against the queue's limit.
  // Releases `event.handle` if the host does not take the event.
  void (*discard)(void* handle) = nullptr;
};

// Detects a child of fork, in which the mark's page is empty.
class ForkMark {
 public:
  ForkMark();
  ~ForkMark();
  ForkMark(const ForkMark&) = delete;
  ForkMark& operator=(const ForkMark&) = delete;
  bool is_child() const { return page_ != nullptr && *page_ == 0; }

 private:
  volatile unsigned char* page_ = nullptr;
};

class Queue {
 public:
  static Result<std::shared_ptr<Queue>> open(std::size_t bytes_max);
  Queue(int descriptor, std::size_t bytes_max) : descriptor_(descriptor), bytes_max_(bytes_max) {}
  ~Queue();

  void push(Pending);
  // Waits for room if the queue is full. Returns false if the event was dropped because the queue
  // is closed or `is_source_closed` became true.
  bool push_when_room(Pending, const std::atomic<bool>& is_source_closed);
  // Drops the event and returns false if the queue is full or closed.
  bool push_if_room(Pending);
  void wake_sources();  // Call it after a source was closed.

  // Implements cluster_queue_next.
  int next(cluster_event* events, std::size_t event_size, std::size_t capacity,
           std::int64_t timeout_ms);
  void close();

  bool has_events();
  int descriptor() const { return descriptor_; }
  bool is_forked() const { return fork_mark_.is_child(); }

 private:
  void push_locked(Pending);

  const int descriptor_;
  const std::size_t bytes_max_;
  ForkMark fork_mark_;
  std::mutex mutex_;
  std::condition_variable has_events_;
  std::condition_variable has_room_;
  std::deque<Pending> waiting_;  // `mutex_` guards this member and those below.
  std::size_t bytes_ = 0;        // The total size of the waiting events.
  bool is_closed_ = false;
  std::vector<Pending> taken_;  // The events of the last `next`. Only `next` uses it.
};

}  // namespace cluster::c
