// The state behind a `Future`, and the scope from which its call was submitted. Any thread may use
// both.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "functions/engine.hpp"

namespace cluster::functions {

struct Answer {
  Bytes data{};
  std::optional<ValueRef> ref{};  // Replaces `data`.
};

}  // namespace cluster::functions

namespace cluster::cluster_detail {

class FutureState : public std::enable_shared_from_this<FutureState> {
 public:
  using Answer = functions::Answer;

  static FutureRef ready(std::shared_ptr<functions::Engine>, Result<Answer>);

  explicit FutureState(std::shared_ptr<functions::Engine> of)
      : engine(std::move(of)), number(engine->next_number()) {}
  ~FutureState();

  bool is_done() const { return is_done_.load(std::memory_order_acquire); }
  const Result<Answer>& answer() const { return *answer_; }  // Only once it is done.
  bool complete(Result<Answer>);                             // Returns false if it was done.
  void abandon(Errc why);                                    // Also stops its call.

  bool is_sent() const { return stage_ == Stage::sent; }
  bool mark_sent() { return leave_queue(Stage::sent); }  // Returns false if it was withdrawn.
  bool withdraw();  // Cancels it unless its function has begun. It blocks.

  // The listener runs once it is done, on any thread or at once, and must only post.
  void listen(Callback);
  // Completes `first` with the index, unless another future has done so.
  void race(const FutureRef& first, std::size_t index);
  void observe(std::function<void(double)>);
  void tell_progress(double fraction);

  const std::shared_ptr<functions::Engine> engine;
  const functions::CallNumber number;
  // A hash of its key or its actor, or 0. A call with the same subject cannot wait for it.
  std::atomic<std::uint64_t> subject = 0;
  std::atomic<bool> has_key = false;
  std::atomic<bool> is_interrupted = false;  // A keyed call has failed with its copy.
  std::atomic<bool> pins_value = false;      // Its answer is a value of this copy.

 private:
  friend class CallScope;

  enum class Stage : std::uint8_t { queued, sent, withdrawn };
  bool leave_queue(Stage);

  std::atomic<Stage> stage_ = Stage::queued;
  std::atomic<bool> is_done_ = false;
  std::mutex mutex_;
  std::optional<Result<Answer>> answer_;
  std::vector<Callback> listeners_;
  std::vector<std::pair<FutureRef, std::size_t>> races_;
  std::vector<std::function<void(double)>> observers_;
  ScopeRef scope_;  // It counts this call until it is done.
  std::size_t counted_bytes_ = 0;
};

// A running call, or for `Functions` the program itself.
class CallScope : public functions::Job {
 public:
  CallScope(std::shared_ptr<functions::Engine> of, bool is_of_call)
      : engine(std::move(of)), is_call(is_of_call) {}

  static CallScope* current() { return static_cast<CallScope*>(functions::Runner::current()); }
  ScopeRef self() { return std::static_pointer_cast<CallScope>(shared_from_this()); }

  // Returns the scope of the function that this thread runs instead of the program's.
  CallScope& for_this_thread() {
    CallScope* const running = current();
    return !is_call && running != nullptr && running->engine == engine ? *running : *this;
  }
  // Returns the future of a new call, once there is room for it. A child ends with this scope.
  FutureRef admit(std::size_t bytes, bool is_child);
  std::optional<Error> deadlock_of(const FutureState& awaited) const;
  bool has_room();
  bool has_backlog() const { return open_calls_ > 2 * engine->known_slots + 16; }
  void cancel_children();
  void end_children();  // Later ones are cancelled too.
  void cancel();
  std::stop_token token() const { return stop_.get_token(); }

  virtual void finish(Result<std::string>) {}
  virtual void progress(double) {}
  virtual void lose_state() {}  // For a method of an unsaved actor.

  const std::shared_ptr<functions::Engine> engine;
  const bool is_call;
  std::uint64_t subject = 0;

 private:
  friend class FutureState;
  bool is_full(std::size_t divisor) const;
  void on_done(const FutureState&);

  std::stop_source stop_;
  std::mutex mutex_;
  bool has_ended_ = false;
  std::atomic<std::size_t> open_calls_ = 0;
  std::size_t open_bytes_ = 0;
  FutureRef room_;  // Is completed when half of the room is free again.
  std::map<functions::CallNumber, std::weak_ptr<FutureState>> children_;
};

}  // namespace cluster::cluster_detail

namespace cluster::functions {

// The duty to complete a future. If it is dropped, the future ends with `closed`.
class Completer {
 public:
  Completer() = default;
  explicit Completer(FutureRef state) : state_(std::move(state)) {}
  Completer(Completer&&) noexcept = default;
  Completer& operator=(Completer&& other) noexcept {
    std::swap(state_, other.state_);
    return *this;
  }
  ~Completer();

  explicit operator bool() const { return state_ != nullptr; }
  FutureState* operator->() const { return state_.get(); }
  void complete(const Result<Bytes>&) const;

 private:
  FutureRef state_;
};

// Yields the value once the future is done, and fetches it if necessary. Its continuation runs on
// any thread, and must only post.
Op<Payload> load(const FutureRef&);
// Blocks instead, and frees the slots of this thread. None: the time has passed.
std::optional<Result<Payload>> wait_at_most(const FutureRef&, std::optional<Duration>,
                                            const CallScope* waiting);

}  // namespace cluster::functions
