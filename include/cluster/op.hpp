// `Op<T>` is the return type of every public call that takes time.
//
//   Result<Position> at = log.append(bytes).get();              // block
//   log.append(bytes).then([](Result<Position> at) { ... });    // call back
//   Result<Position> at = co_await log.append(bytes);           // suspend
//
// An `Op` is eager: its action is already in progress when the call returns. It always completes
// exactly once, with a value or an error: every call has a deadline, and closing an object
// completes its open calls with `Errc::closed`. Continuations run where the runtime delivers, never
// inside the call that returned the `Op`. Dropping an `Op` does not cancel its action; use
// `CallOptions::cancel` for that. On the delivering thread `get()` would wait for itself, so it
// returns `Errc::would_deadlock` there.
//
// Threads: only one thread at a time may use an `Op`; it may be completed on any thread.
#pragma once

#include <atomic>
#include <coroutine>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <memory>
#include <new>
#include <optional>
#include <stop_token>
#include <type_traits>
#include <utility>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

// Options of a single call: its timeout and its cancellation.
//
//   std::stop_source stop;
//   log.append(bytes, {.timeout = std::chrono::seconds(2), .cancel = stop.get_token()});
//
// A call that exceeds its timeout ends with `Errc::timed_out`, or with `Errc::no_leader` if no
// leader was known at that time; a cancelled call ends with `Errc::cancelled`. In both cases
// `Outcome` says whether the call may still take effect: a request that has not left its queue
// never will.
struct CallOptions {
  Duration timeout{};        // 0: the `request_timeout` of the called object.
  std::stop_token cancel{};  // May be triggered from any thread.
};

// A move-only function without arguments or result, which executors run. Small functions need no
// allocation.
class Callback {
 public:
  Callback() = default;
  template <class F>
  requires(!std::is_same_v<std::decay_t<F>, Callback> && std::is_invocable_v<std::decay_t<F>&>)
      Callback(F&& f) {
    using Body = std::decay_t<F>;
    if constexpr (is_small<Body>) {
      new (room_) Body(std::forward<F>(f));
      ways_ = &small_ways<Body>;
    } else {
      new (room_) Body*(new Body(std::forward<F>(f)));
      ways_ = &large_ways<Body>;
    }
  }
  Callback(Callback&& other) noexcept { take(other); }
  Callback& operator=(Callback&& other) noexcept {
    if (this == &other) return *this;
    clear();
    take(other);
    return *this;
  }
  ~Callback() { clear(); }

  void operator()() { ways_->run(room_); }
  explicit operator bool() const { return ways_ != nullptr; }

 private:
  struct Ways {
    void (*run)(void* body);
    void (*move)(void* from, void* to) noexcept;  // Destroys `from`.
    void (*end)(void* body) noexcept;
  };
  static constexpr std::size_t room_size = 48;

  template <class Body>
  static constexpr bool is_small =
      sizeof(Body) <= room_size &&
      alignof(Body) <= alignof(std::max_align_t) && std::is_nothrow_move_constructible_v<Body>;
  template <class Held>
  static void move_held(void* from, void* to) noexcept {
    new (to) Held(std::move(*static_cast<Held*>(from)));
    static_cast<Held*>(from)->~Held();
  }
  template <class Held>
  static void end_held(void* held) noexcept {
    static_cast<Held*>(held)->~Held();
  }
  template <class Body>
  static constexpr Ways small_ways{[](void* body) { (*static_cast<Body*>(body))(); },
                                   move_held<Body>, end_held<Body>};
  template <class Body>
  static constexpr Ways large_ways{[](void* body) { (**static_cast<Body**>(body))(); },
                                   move_held<Body*>,
                                   [](void* body) noexcept { delete *static_cast<Body**>(body); }};

  void take(Callback& other) noexcept {
    ways_ = std::exchange(other.ways_, nullptr);
    if (ways_ != nullptr) ways_->move(other.room_, room_);
  }
  void clear() noexcept {
    if (ways_ != nullptr) std::exchange(ways_, nullptr)->end(room_);
  }

  alignas(std::max_align_t) std::byte room_[room_size];
  const Ways* ways_ = nullptr;
};

// Runs continuations. A host implements this interface to use its own event loop.
class Executor {
 public:
  virtual ~Executor() = default;
  // Runs `callback` later, exactly once, in the order of the calls. May be called from any thread.
  virtual void execute(Callback callback) = 0;
  // Returns true on a thread that runs this executor's callbacks.
  virtual bool is_current() const = 0;
};

namespace cluster_detail {

// Allocates memory for operations. A freed block is kept by the freeing thread for its next
// operation.
void* take_block(std::size_t size);
void give_block(void* memory, std::size_t size) noexcept;

template <class T>
struct BlockAllocator {
  using value_type = T;
  BlockAllocator() = default;
  template <class U>
  explicit BlockAllocator(const BlockAllocator<U>&) noexcept {}
  T* allocate(std::size_t count) { return static_cast<T*>(take_block(count * sizeof(T))); }
  void deallocate(T* at, std::size_t count) noexcept { give_block(at, count * sizeof(T)); }
  friend bool operator==(const BlockAllocator&, const BlockAllocator&) { return true; }
};

// True on the thread of a simulation, where time passes only while the thread does not block.
bool is_simulated_thread();
void enter_simulation();
void leave_simulation();

// The state shared by an `Op` and its `Promise`. `phase` moves from empty to done, possibly through
// waiting or blocking, and never back.
template <class T>
class OpState {
 public:
  explicit OpState(std::shared_ptr<Executor> executor) : executor_(std::move(executor)) {}

  void complete(Result<T> result, const std::shared_ptr<OpState>& self) {
    result_.emplace(std::move(result));
    Phase before = phase_.exchange(Phase::done, std::memory_order_acq_rel);
    if (before == Phase::waiting) dispatch(self);
    if (before == Phase::blocking) phase_.notify_all();
  }

  void set_continuation(Callback continuation, const std::shared_ptr<OpState>& self) {
    continuation_ = std::move(continuation);
    Phase expected = Phase::empty;
    if (!phase_.compare_exchange_strong(expected, Phase::waiting, std::memory_order_acq_rel)) {
      dispatch(self);
    }
  }

  bool is_done() const { return phase_.load(std::memory_order_acquire) == Phase::done; }

  bool would_deadlock() const {
    return !is_done() && (executor_ ? executor_->is_current() : is_simulated_thread());
  }

  void wait() {
    Phase expected = Phase::empty;
    phase_.compare_exchange_strong(expected, Phase::blocking, std::memory_order_acq_rel);
    for (Phase seen = phase_.load(std::memory_order_acquire); seen != Phase::done;
         seen = phase_.load(std::memory_order_acquire)) {
      phase_.wait(seen, std::memory_order_acquire);
    }
  }

  Result<T> take() { return std::move(*result_); }

 private:
  enum class Phase : std::uint32_t { empty, waiting, blocking, done };

  void dispatch(const std::shared_ptr<OpState>& self) {
    if (!executor_) return continuation_();
    executor_->execute([self] { self->continuation_(); });
  }

  std::atomic<Phase> phase_{Phase::empty};
  std::shared_ptr<Executor> executor_;
  std::optional<Result<T>> result_;
  Callback continuation_;
};

}  // namespace cluster_detail

template <class T>
class Promise;

template <class T>
class [[nodiscard]] Op {
 public:
  using value_type = T;

  // Returns an operation that is already complete.
  static Op ready(Result<T> result) {
    Op op(std::allocate_shared<cluster_detail::OpState<T>>(cluster_detail::BlockAllocator<T>(),
                                                           nullptr));
    op.state_->complete(std::move(result), op.state_);
    return op;
  }

  Op(Op&&) noexcept = default;
  Op& operator=(Op&&) noexcept = default;

  bool is_done() const { return state_->is_done(); }

  // Blocks until the operation is complete and returns its result. The `Op` cannot be used
  // afterwards.
  Result<T> get() {
    if (state_->would_deadlock()) {
      return Error{Errc::would_deadlock,
                   "get() was called on the thread that must complete it; use then(), or in a "
                   "simulation wait()",
                   Outcome::maybe};
    }
    state_->wait();
    return std::exchange(state_, nullptr)->take();
  }

  // Calls `f(Result<T>)` once the operation is complete. The `Op` cannot be used afterwards.
  template <class F>
  void then(F f) {
    auto state = std::exchange(state_, nullptr);
    auto* raw = state.get();
    raw->set_continuation([raw, f = std::move(f)]() mutable { f(raw->take()); }, state);
  }

  bool await_ready() const { return is_done(); }
  // The coroutine may resume, and destroy this `Op`, before `set_continuation` returns.
  void await_suspend(std::coroutine_handle<> awaiting) {
    auto state = state_;
    state->set_continuation([awaiting]() mutable { awaiting.resume(); }, state);
  }
  Result<T> await_resume() { return std::exchange(state_, nullptr)->take(); }

 private:
  friend class Promise<T>;
  explicit Op(std::shared_ptr<cluster_detail::OpState<T>> state) : state_(std::move(state)) {}

  std::shared_ptr<cluster_detail::OpState<T>> state_;
};

// The producer's side of an `Op`. A promise that is destroyed without a result completes its `Op`
// with `Errc::closed`.
template <class T>
class Promise {
 public:
  // Continuations run on `executor`, or without one on the thread that completes the promise.
  explicit Promise(std::shared_ptr<Executor> executor = nullptr)
      : state_(std::allocate_shared<cluster_detail::OpState<T>>(cluster_detail::BlockAllocator<T>(),
                                                                std::move(executor))) {}
  // Returns a promise without an operation, as a target to move another one into.
  static Promise none() { return Promise(None{}); }
  Promise(Promise&&) noexcept = default;
  Promise& operator=(Promise&& other) noexcept {
    abandon();
    state_ = std::move(other.state_);
    return *this;
  }
  ~Promise() { abandon(); }

  // Returns the operation; call it once, before `complete`.
  Op<T> op() { return Op<T>(state_); }

  void complete(Result<T> result) {
    auto state = std::exchange(state_, nullptr);
    state->complete(std::move(result), state);
  }

  bool is_open() const { return state_ != nullptr; }

 private:
  struct None {};
  explicit Promise(None) {}

  void abandon() {
    if (state_) complete(Error{Errc::closed, "closed before the operation ended", Outcome::maybe});
  }

  std::shared_ptr<cluster_detail::OpState<T>> state_;
};

}  // namespace cluster

// Lets a function that returns an `Op` be a coroutine:
//
//   cluster::Op<Position> append_twice(cluster::Log& log, cluster::Bytes data) {
//     auto first = co_await log.append(data);
//     if (!first) co_return first;
//     auto second = co_await log.append(data);
//     co_return second;
//   }
//
// The coroutine runs immediately up to its first `co_await` and resumes where the runtime delivers.
// Everything that it refers to must live until its `Op` has completed, so take data by value. An
// exception that leaves the coroutine completes its `Op` with `Errc::failed`.
namespace cluster::cluster_detail {

template <class T>
class OpCoroutine {
 public:
  Op<T> get_return_object() { return promise_.op(); }
  std::suspend_never initial_suspend() const noexcept { return {}; }
  // The coroutine's local variables are destroyed by now; whoever waits for the result may rely on
  // that.
  std::suspend_never final_suspend() noexcept {
    promise_.complete(*std::move(result_));
    return {};
  }

  void return_value(Result<T> result) { result_.emplace(std::move(result)); }
  void unhandled_exception() {
    try {
      throw;
    } catch (const std::exception& thrown) {
      result_.emplace(Error{Errc::failed, thrown.what(), Outcome::maybe});
    } catch (...) {
      result_.emplace(Error{Errc::failed, "an exception left the coroutine", Outcome::maybe});
    }
  }

 private:
  Promise<T> promise_;
  std::optional<Result<T>> result_;
};

}  // namespace cluster::cluster_detail

template <class T, class... Arguments>
struct std::coroutine_traits<cluster::Op<T>, Arguments...> {
  using promise_type = cluster::cluster_detail::OpCoroutine<T>;
};
