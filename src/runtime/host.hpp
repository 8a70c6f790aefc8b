// The interface below every driver: time, threads, alarms and the network. Production has one host
// (src/runtime/net), simulation another (src/sim); the same drivers run on both.
#pragma once

#include <atomic>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <utility>

#include "cluster/logger.hpp"
#include "cluster/metrics.hpp"
#include "cluster/op.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"
#include "runtime/work_queue.hpp"

namespace cluster::replog {
class Disks;
}

namespace cluster::runtime {

class Transport;

// Schedules one wake-up at a time, on the node thread. Destroying it cancels the wake-up. Node
// thread only.
class Alarm {
 public:
  virtual ~Alarm() = default;
  // Replaces the current wake-up; `time_never` cancels it. A time in the past wakes soon, but never
  // inside the call.
  virtual void set(Time) = 0;
};

// Lets an object outlive the `Runtime` on which it was opened. It must be declared before the
// members that use the host.
struct HostHold {
  // Keeps the host's address valid. A host without threads drops the callbacks that it gets.
  std::shared_ptr<void> memory;
  // Keeps the threads running. The last release may join them, so it needs a caller without locks.
  std::shared_ptr<void> threads;
};

}  // namespace cluster::runtime

namespace cluster {

// This class is in `cluster` so that public headers can declare it without a namespace that would
// be ambiguous in a program that says `using namespace cluster`.
class RuntimeHost {
 public:
  virtual ~RuntimeHost() = default;

  // This clock continues while the machine is suspended.
  virtual Time now() const = 0;
  virtual WallTime wall_now() const = 0;

  // When this process last resumed after a pause of a second or more: it was stopped, the machine
  // was suspended, or it got no processor time. The beginning of time if that never happened.
  // Messages that arrived during the pause may not have been read yet, so a timeout for a silent
  // peer or a slow disk must not start before this time. The holder of a lease must not use it.
  // Node thread only.
  virtual Time resumed_at() { return Time::min(); }

  // Runs the callback on the node thread, in order, never inside the call. Any thread may call.
  virtual void post(Callback) = 0;
  // Does the same for a call that gains from company. If a continuation makes it, it may wait for
  // the others of that batch, but for about a millisecond at most.
  virtual void post_gathered(Callback callback) { post(std::move(callback)); }
  virtual bool on_node_thread() const = 0;

  // Runs the callback on the disk thread, one after another in order. Any thread may call.
  virtual void post_disk(Callback) = 0;

  // Runs the callback on a thread for long work that nobody waits for, one after another in order.
  // Any thread may call.
  virtual void post_background(Callback) = 0;
  // True if the background thread belongs to the embedding program; then work that would otherwise
  // have its own thread uses it too.
  virtual bool lends_background() const { return false; }
  // Called from background work: runs `part` with a lower priority than other work on this
  // machine's processors, and returns. Threads that it starts have the lower priority as well.
  virtual void do_aside(const std::function<void()>& part) { part(); }
  // Returns once all background work posted before has run. Must not be called on one of the host's
  // threads.
  virtual void finish_background() {
    std::promise<void> done;
    post_background([&done] { done.set_value(); });
    done.get_future().wait();
  }

  // Returns a queue that neither waits for nor delays other queues. By default, queues share
  // `delivery` and `post_background` instead. Any thread may call.
  virtual std::shared_ptr<runtime::WorkQueue> make_queue(runtime::WorkKind);

  // For a short write that ends in a sync. Runs on the disk thread or, if the host has measured the
  // disk as fast, on the node thread after the queued messages have been sent. Groups run in order
  // among each other, but not relative to `post_disk`, and never inside the call. Node thread only.
  virtual void post_group(Callback group) { post_disk(std::move(group)); }
  virtual bool is_group_on_node_thread() const { return false; }  // Called from a group.
  // Returns once all groups have run. Node thread only.
  virtual void finish_groups() {
    std::promise<void> done;
    post_disk([&done] { done.set_value(); });
    done.get_future().wait();
  }

  // Begins a small write with a sync on the file system of the directory, for which no other work
  // waits. When it has ended, `result` changes from `probe_pending` to 0 or an errno.
  static constexpr int probe_pending = -1;
  virtual void probe_disk(const std::string& /*directory*/,
                          const std::shared_ptr<std::atomic<int>>& result) {
    *result = 0;
  }

  // Runs the user's continuations.
  virtual const std::shared_ptr<Executor>& delivery() const = 0;

  virtual std::unique_ptr<runtime::Alarm> make_alarm(std::function<void()> on_wake) = 0;

  virtual runtime::Transport& transport() = 0;  // Node thread only.
  virtual const Logger& logger() const = 0;
  // Returns a new seed each time; in simulation it is derived from the run's seed.
  virtual std::uint64_t random_seed() = 0;
  virtual Metrics metrics() const = 0;

  // The storage of replicas; nullptr: directories of the file system.
  virtual replog::Disks* disks() { return nullptr; }

  // True if this process is a fork of the one that created the host, and so has none of its
  // threads.
  virtual bool is_forked() const { return false; }

  // Any thread may call. The result is empty if the host's owner controls the order of destruction.
  virtual runtime::HostHold hold() { return {}; }
  // The destructor of `Runtime` passes the ownership of this host to it.
  virtual void on_runtime_destroyed(std::unique_ptr<RuntimeHost>) {}
};

}  // namespace cluster

namespace cluster::runtime {

using Host = RuntimeHost;

inline Error forked_error() {
  return Error{Errc::unsupported,
               "this process is a fork of the one that opened this: it has none of its threads; "
               "open your own here"};
}

// Called in a fork: leaks the object, because the parent still uses it and its descriptors.
template <class T>
void leave_to_parent(std::shared_ptr<T> object) {
  static_cast<void>(new std::shared_ptr<T>(std::move(object)));
}

// Runs `f` on the node thread and waits for it; does nothing in a fork, or if the thread has ended.
template <class F>
void run_on_node(Host& host, F f) {
  if (host.on_node_thread()) return f();
  if (host.is_forked()) return;
  std::promise<void> done;
  const auto ended = done.get_future();
  host.post([&f, done = std::move(done)]() mutable {
    f();
    done.set_value();
  });
  ended.wait();
}

// Disables callbacks once their owner is gone. Make it a member of the owner, and use it on one
// thread.
class Lifeline {
 public:
  // Returns a function that calls `f`, or does nothing once this object is destroyed.
  template <class F>
  auto guard(F f) const {
    return [alive = std::weak_ptr<const char>(token_), f = std::move(f)](auto&&... args) mutable {
      if (!alive.expired()) f(std::forward<decltype(args)>(args)...);
    };
  }

 private:
  std::shared_ptr<const char> token_ = std::make_shared<const char>('\0');
};

}  // namespace cluster::runtime
