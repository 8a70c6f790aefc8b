// A thread that runs callbacks in order: the disk thread and the delivery thread.
#pragma once

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <vector>

#include "cluster/op.hpp"

namespace cluster::net {

class NodeLoop;

// Operations keep their executor alive, so a worker may outlive its thread. Callbacks that it gets
// then are dropped.
class Worker final : public Executor {
 public:
  explicit Worker(const char* name);
  // For the delivery thread. The node thread wakes it once for all callbacks of a portion, and
  // holds the gathered posts that they make. The loop must outlive the thread.
  Worker(const char* name, NodeLoop&);
  ~Worker() override;

  void execute(Callback) override;
  bool is_current() const override;

  // Returns once the callbacks given so far have run, or at once on the thread itself.
  void flush();
  // Runs the queue, and what that adds to the queue, and joins the thread. Must not be called on
  // the thread itself.
  void stop();

 private:
  void run();
  void wake_for_portion();

  NodeLoop* const loop_ = nullptr;
  std::size_t portion_size_ = 0;  // Node thread only.
  std::mutex mutex_;
  std::condition_variable wake_;
  std::vector<Callback> queue_;
  bool is_stopping_ = false;
  bool is_over_ = false;
  std::atomic<std::thread::id> id_;
  std::thread thread_;
};

}  // namespace cluster::net
