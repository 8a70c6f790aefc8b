// Users' calls that have not ended: when each of them times out, and how it is cancelled.
//
// `OpenCalls` is the table of their deadlines. The code that carries out a call keeps its
// `OpenCall` beside its promise. `CallList` does this for calls that wait for the same kind of
// event.
//
// Lives on the node thread; a call may be cancelled on any thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stop_token>
#include <utility>

#include "cluster/op.hpp"
#include "cluster/result.hpp"
#include "runtime/host.hpp"

namespace cluster::runtime {

// `CallOptions` with the timeout converted to a deadline.
struct CallTerms {
  Time deadline = time_never;
  std::stop_token cancel;
};

CallTerms terms_of(const CallOptions&, Time now, Duration request_timeout);

inline Error cancelled_error(Outcome outcome) {
  return {Errc::cancelled, "the caller cancelled it", outcome};
}

class OpenCalls;

// Removes the call from `OpenCalls` when it is destroyed.
class OpenCall {
 public:
  OpenCall() = default;
  OpenCall(OpenCalls& calls, std::uint64_t id) : calls_(&calls), id_(id) {}
  OpenCall(OpenCall&& other) noexcept
      : calls_(std::exchange(other.calls_, nullptr)), id_(std::exchange(other.id_, 0)) {}
  OpenCall& operator=(OpenCall&& other) noexcept {
    std::swap(calls_, other.calls_);
    std::swap(id_, other.id_);
    return *this;
  }
  ~OpenCall();

  std::uint64_t id() const { return id_; }

 private:
  OpenCalls* calls_ = nullptr;
  std::uint64_t id_ = 0;
};

class OpenCalls {
 public:
  // `why` is timed_out or cancelled.
  using GiveUp = std::function<void(std::uint64_t id, Errc why)>;

  explicit OpenCalls(Host& host) : host_(host) {}
  OpenCalls(const OpenCalls&) = delete;
  OpenCalls& operator=(const OpenCalls&) = delete;

  // Registers a call. Calls `give_up` at most once, never inside `open`, and not after the
  // `OpenCall` is gone.
  [[nodiscard]] OpenCall open(const CallTerms&, GiveUp give_up);
  Time deadline() const;
  void expire(Time now);

 private:
  friend class OpenCall;
  using OnStop = std::stop_callback<std::function<void()>>;
  struct Open {
    Time deadline;
    GiveUp give_up;
    std::unique_ptr<OnStop> on_stop;
  };

  void end(std::uint64_t id);
  void give_up(std::uint64_t id, Errc why);

  Host& host_;
  std::uint64_t last_id_ = 0;
  std::map<std::uint64_t, Open> open_;
  std::set<std::pair<Time, std::uint64_t>> by_deadline_;
  Lifeline lifeline_;
};

// Calls in the order in which they were made. `What` describes what a call waits for.
template <class T, class What>
class CallList {
 public:
  // Returns the error of a call that ends early; `why` is timed_out or cancelled.
  using GiveUp = std::function<Error(const What&, Errc why)>;

  // `calls` must outlive this object.
  CallList(OpenCalls& calls, GiveUp give_up) : calls_(calls), give_up_(std::move(give_up)) {}
  CallList(const CallList&) = delete;
  CallList& operator=(const CallList&) = delete;

  bool empty() const { return list_.empty(); }
  const What& oldest() const { return list_.front().what; }
  bool contains(const What& what) const {
    return std::any_of(list_.begin(), list_.end(),
                       [&](const One& one) { return one.what == what; });
  }

  void add(What what, Promise<T> promise, const CallTerms& terms) {
    auto give_up = [this](std::uint64_t id, Errc why) {
      auto at = std::find_if(list_.begin(), list_.end(),
                             [&](const One& one) { return one.call.id() == id; });
      One one = std::move(*at);
      list_.erase(at);
      one.promise.complete(give_up_(one.what, why));
    };
    list_.push_back({std::move(what), std::move(promise), calls_.open(terms, std::move(give_up))});
  }

  // Removes the first call for which `is_it(what)` is true, and returns its promise.
  template <class Is>
  std::optional<Promise<T>> take(Is is_it) {
    auto at =
        std::find_if(list_.begin(), list_.end(), [&](const One& one) { return is_it(one.what); });
    if (at == list_.end()) return std::nullopt;
    std::optional<Promise<T>> promise(std::move(at->promise));
    list_.erase(at);
    return promise;
  }

  // Completes every call for which `result_of(what)` returns a result. May be called while a call
  // is completed.
  template <class F>
  void settle(F result_of) {
    for (std::size_t i = 0; i < list_.size();) {
      std::optional<Result<T>> result = result_of(list_[i].what);
      if (i >= list_.size()) return;  // `result_of` has ended all calls.
      if (!result) {
        ++i;
        continue;
      }
      Promise<T> promise = std::move(list_[i].promise);
      list_.erase(list_.begin() + static_cast<std::ptrdiff_t>(i));
      promise.complete(*std::move(result));
    }
  }

  void fail(const Error& why) {
    for (One& one : std::exchange(list_, {})) one.promise.complete(why);
  }

 private:
  struct One {
    What what;
    Promise<T> promise;
    OpenCall call;
  };

  OpenCalls& calls_;
  GiveUp give_up_;
  std::deque<One> list_;
};

}  // namespace cluster::runtime
