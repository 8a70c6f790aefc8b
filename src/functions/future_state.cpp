#include "functions/future_state.hpp"

#include <chrono>
#include <future>

#include "functions/parts.hpp"

namespace cluster::cluster_detail {
namespace {

constexpr std::size_t open_calls_max = 100'000;
constexpr std::size_t open_bytes_max = 256 << 20;

Result<functions::Answer> index_answer(std::size_t index) {
  return functions::Answer{.data = Bytes(encode_value(index))};
}

}  // namespace

FutureRef FutureState::ready(std::shared_ptr<functions::Engine> engine, Result<Answer> answer) {
  auto state = std::make_shared<FutureState>(std::move(engine));
  state->complete(std::move(answer));
  return state;
}

FutureState::~FutureState() {
  if (pins_value && !engine->refusal())
    engine->soon([value = number](functions::Parts& parts) { parts.owned.unpin(value); });
}

bool FutureState::complete(Result<Answer> answer) {
  std::unique_lock lock(mutex_);
  if (answer_) return false;
  answer_.emplace(std::move(answer));
  is_done_.store(true, std::memory_order_release);
  auto listeners = std::exchange(listeners_, {});
  const auto races = std::exchange(races_, {});
  const auto observers = std::exchange(observers_, {});
  const ScopeRef scope = std::move(scope_);
  lock.unlock();
  if (scope) scope->on_done(*this);
  for (Callback& listener : listeners) listener();
  for (const auto& [first, index] : races) first->complete(index_answer(index));
  return true;
}

void FutureState::abandon(Errc why) {
  const char* text =
      why == Errc::cancelled ? "the call was cancelled" : "the call's timeout has passed";
  // The call may be leaving at this moment.
  if (is_done() || !complete(Error{why, text, Outcome::maybe})) return;
  engine->soon([call = number, why](functions::Parts& parts) {
    parts.dispatcher.cancel(call);
    parts.keyed_caller.abandon(call, why);
  });
}

bool FutureState::leave_queue(Stage next) {
  Stage found = Stage::queued;
  return stage_.compare_exchange_strong(found, next) || found == next;
}

bool FutureState::withdraw() {
  if (has_key || engine->refusal()) return false;
  if (leave_queue(Stage::withdrawn)) {
    abandon(Errc::cancelled);
  } else if (!is_done() && engine->may_block()) {
    std::promise<void> unanswered;
    const auto answered = unanswered.get_future();
    engine->soon([call = number, held = std::move(unanswered)](functions::Parts& parts) mutable {
      parts.dispatcher.withdraw(call, std::move(held));
    });
    answered.wait_for(std::chrono::seconds(1));
  }
  return is_done() && !answer() && answer().error().code == Errc::cancelled;
}

void FutureState::listen(Callback listener) {
  std::unique_lock lock(mutex_);
  if (!answer_) return listeners_.push_back(std::move(listener));
  lock.unlock();
  listener();
}

void FutureState::race(const FutureRef& first, std::size_t index) {
  std::unique_lock lock(mutex_);
  std::erase_if(races_, [](const auto& earlier) { return earlier.first->is_done(); });
  if (!answer_) return void(races_.emplace_back(first, index));
  lock.unlock();
  first->complete(index_answer(index));
}

void FutureState::observe(std::function<void(double)> observer) {
  const std::lock_guard lock(mutex_);
  if (!answer_ && observer) observers_.push_back(std::move(observer));
}

void FutureState::tell_progress(double fraction) {
  const std::lock_guard lock(mutex_);
  for (const auto& observer : observers_)
    engine->delivery->execute([observer, fraction] { observer(fraction); });
}

// Large arguments leave no slot idle.
bool CallScope::is_full(std::size_t divisor) const {
  return open_calls_ >= open_calls_max / divisor ||
         (open_bytes_ >= open_bytes_max / divisor && open_calls_ > engine->known_slots);
}

std::optional<Error> CallScope::deadlock_of(const FutureState& awaited) const {
  if (subject == 0 || subject != awaited.subject || awaited.is_done()) return std::nullopt;
  return Error{Errc::would_deadlock, "a call waits for its own key or actor", Outcome::maybe};
}

bool CallScope::has_room() {
  const std::lock_guard lock(mutex_);
  return !is_full(1);
}

FutureRef CallScope::admit(std::size_t bytes, bool is_child) {
  auto state = std::make_shared<FutureState>(engine);
  std::unique_lock lock(mutex_);
  while (is_full(1)) {
    if (!room_) room_ = std::make_shared<FutureState>(engine);
    const FutureRef room = room_;
    lock.unlock();
    if (auto waited = wait_for_payload(room); !waited) {
      const Error full{Errc::overloaded,
                       "there are too many unfinished calls, and this thread must not wait"};
      state->complete(waited.error().code == Errc::would_deadlock ? full : waited.error());
      return state;
    }
    lock.lock();
  }
  if (is_call && is_child && has_ended_) {
    lock.unlock();
    state->complete(Error{Errc::cancelled, "the call that has submitted it has ended"});
    return state;
  }
  ++open_calls_;
  open_bytes_ += bytes;
  state->scope_ = self();
  state->counted_bytes_ = bytes;
  if (is_call && is_child) children_.emplace(state->number, state);
  return state;
}

void CallScope::on_done(const FutureState& state) {
  std::unique_lock lock(mutex_);
  --open_calls_;
  open_bytes_ -= state.counted_bytes_;
  children_.erase(state.number);
  if (!room_ || is_full(2)) return;
  const FutureRef room = std::move(room_);
  lock.unlock();
  room->complete(functions::Answer());
}

void CallScope::end_children() {
  std::unique_lock lock(mutex_);
  has_ended_ = true;
  lock.unlock();
  cancel_children();
}

void CallScope::cancel_children() {
  std::unique_lock lock(mutex_);
  const auto children = std::exchange(children_, {});
  lock.unlock();
  for (const auto& [number, weak] : children) {
    if (const auto child = weak.lock()) child->abandon(Errc::cancelled);
  }
}

void CallScope::cancel() {
  stop_.request_stop();
  end_children();
}

}  // namespace cluster::cluster_detail

namespace cluster::functions {

Completer::~Completer() {
  if (state_ && !state_->is_done())
    state_->complete(closed_error(state_->is_sent() ? Outcome::maybe : Outcome::not_applied));
}

void Completer::complete(const Result<Bytes>& result) const {
  state_->complete(result ? Result<Answer>(Answer{.data = *result}) : result.error());
}

Op<Payload> load(const FutureRef& state) {
  Promise<Payload> promise;
  Op<Payload> op = promise.op();
  state->listen([state, promise = std::move(promise)]() mutable {
    const Result<Answer>& answer = state->answer();
    if (!answer) return promise.complete(answer.error());
    if (!answer->ref) return promise.complete(Payload{.small = answer->data});
    Promise<Payload> inner;
    // The future keeps the value until it has arrived.
    inner.op().then([state, promise = std::move(promise)](Result<Payload> got) mutable {
      promise.complete(std::move(got));
    });
    state->engine->soon([ref = *answer->ref, inner = std::move(inner)](Parts& parts) mutable {
      parts.held.load(ref, std::move(inner));
    });
  });
  return op;
}

}  // namespace cluster::functions
