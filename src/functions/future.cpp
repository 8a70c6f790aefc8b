// Implements cluster/future.hpp: the ways in which a program waits.
#include "cluster/future.hpp"

#include <algorithm>
#include <atomic>
#include <future>
#include <stop_token>
#include <utility>

#include "functions/future_state.hpp"

namespace cluster::cluster_detail {
namespace {

// Calls `done` once, on any thread: with the payload, or when the waiting call is cancelled.
void load_unless_cancelled(const FutureRef& state, const CallScope* waiting, OnPayload done) {
  if (waiting == nullptr) return functions::load(state).then(std::move(done));
  if (auto why = waiting->deadlock_of(*state)) return done(*std::move(why));
  struct Wait {
    void end(Result<Payload> result) {
      if (!has_ended.exchange(true)) std::exchange(done, nullptr)(std::move(result));
    }
    OnPayload done;
    std::atomic<bool> has_ended = false;
    std::optional<std::stop_callback<std::function<void()>>> on_cancel{};
  };
  const auto wait = std::make_shared<Wait>(std::move(done));
  wait->on_cancel.emplace(waiting->token(), [raw = wait.get()] {
    raw->end(Error{Errc::cancelled, "the waiting call was cancelled", Outcome::maybe});
  });
  functions::load(state).then([wait](Result<Payload> got) { wait->end(std::move(got)); });
}

}  // namespace

bool is_done(const FutureRef& state) { return !state || state->is_done(); }

void cancel(const FutureRef& state) {
  if (state && !state->engine->refusal()) state->abandon(Errc::cancelled);
}

void on_progress(const FutureRef& state, std::function<void(double)> observer) {
  if (state) state->observe(std::move(observer));
}

std::shared_ptr<Executor> delivery_of(const FutureRef& state) {
  return state && !state->engine->refusal() ? state->engine->delivery : nullptr;
}

FutureRef first_done(const std::vector<FutureRef>& states) {
  if (states.empty() || std::ranges::contains(states, nullptr)) return nullptr;
  auto first = std::make_shared<FutureState>(states.front()->engine);
  const auto done = std::ranges::find_if(states, &FutureState::is_done);
  for (auto i = static_cast<std::size_t>(done == states.end() ? 0 : done - states.begin());
       i < states.size() && !first->is_done(); ++i)
    states[i]->race(first, i);
  return first;
}

std::optional<Result<Payload>> payload_if_here(const FutureRef& state) {
  if (!state)
    return Error{Errc::invalid_argument, "this future belongs to no call, or to an empty list"};
  if (state->is_done()) {
    if (!state->answer()) return state->answer().error();
    if (!state->answer()->ref) return Payload{.small = state->answer()->data};
  }
  auto why = state->engine->refusal();
  if (!why) return std::nullopt;
  why->outcome = Outcome::maybe;
  return *std::move(why);
}

Result<Payload> wait_for_payload(const FutureRef& state) {
  return *functions::wait_at_most(state, std::nullopt, CallScope::current());
}

void with_payload(const FutureRef& state, bool in_slot, OnPayload go_on) {
  if (!state || state->engine->refusal()) return go_on(*payload_if_here(state));
  CallScope* const waiting = in_slot ? CallScope::current() : nullptr;
  load_unless_cancelled(state, waiting,
                        [go_on = std::move(go_on), scope = waiting ? waiting->self() : nullptr,
                         delivery = state->engine->delivery](Result<Payload> got) mutable {
                          Callback step = [go_on = std::move(go_on),
                                           got = std::move(got)]() mutable {
                            go_on(std::move(got));
                          };
                          if (!scope) return delivery->execute(std::move(step));
                          scope->engine->runner->resume(scope, std::move(step));
                        });
}

}  // namespace cluster::cluster_detail

namespace cluster::functions {

std::optional<Result<Payload>> wait_at_most(const FutureRef& state, std::optional<Duration> time,
                                            const CallScope* waiting) {
  if (auto here = payload_if_here(state)) return here;
  if (!state->engine->may_block()) {
    return Error{Errc::would_deadlock,
                 "this thread must not wait for a future; use `co_await` or `op()`",
                 Outcome::maybe};
  }
  std::promise<Result<Payload>> arrived;
  auto result = arrived.get_future();
  cluster_detail::load_unless_cancelled(
      state, waiting, [arrived = std::move(arrived)](Result<Payload> got) mutable {
        arrived.set_value(std::move(got));
      });
  CallScope* const running = CallScope::current();
  if (running != nullptr) running->engine->runner->pause(*running);
  const bool has_arrived =
      time ? result.wait_for(*time) == std::future_status::ready : (result.wait(), true);
  if (running != nullptr) running->engine->runner->unpause(*running);
  return has_arrived ? std::optional(result.get()) : std::nullopt;
}

}  // namespace cluster::functions
