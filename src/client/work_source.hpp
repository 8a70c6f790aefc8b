// Turns blocking work that reports events into a stream. The work begins with the first `next`, on
// a thread of its own, and is cancelled with the stream.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <utility>

#include "client/start.hpp"
#include "client/tasks/notifier.hpp"

namespace cluster::calls {

template <class Event>
class WorkSource final : public Source<Event> {
 public:
  struct Context {
    Client client;
    Call call;
    std::stop_token stop;  // It cancels both.
    std::function<void(Event)> report;
  };
  using Work = std::function<Result<void>(const Context&)>;

  WorkSource(const Client& owner, Work work)
      : client_(ClientAccess::borrow(owner, stop_.get_token())), work_(std::move(work)) {}
  ~WorkSource() override { stop_.request_stop(); }

  Op<std::optional<Event>> next(Call call) override {
    if (auto ended = call.ended()) co_return interrupted(*std::move(ended));
    if (work_) begin();
    while (state_->events.empty() && !state_->result) {
      const auto woken = co_await state_->changed.wait(call);
      if (!woken) co_return interrupted(woken.error());
    }
    if (state_->events.empty()) {
      if (!*state_->result) co_return state_->result->error();
      co_return std::optional<Event>();
    }
    std::optional<Event> event(std::move(state_->events.front()));
    state_->events.pop_front();
    co_return event;
  }

 private:
  struct State {
    std::deque<Event> events;
    std::optional<Result<void>> result;
    Notifier changed;
  };

  void begin() {
    const Call call = ClientAccess::call_of(client_);
    const auto report = [call, state = state_](Event event) {
      call.host().post([state, news = std::move(event)]() mutable {
        state->events.push_back(std::move(news));
        state->changed.notify();
      });
    };
    const Context context{client_, call, stop_.get_token(), report};
    call.blocking([context, work = std::exchange(work_, nullptr)] { return work(context); })
        .then([state = state_](Result<void> result) {
          state->result = std::move(result);
          state->changed.notify();
        });
  }

  Error interrupted(Error why) {
    if (why.code != Errc::timed_out) stop_.request_stop();
    if (!work_) why.outcome = Outcome::maybe;
    return why;
  }

  const std::shared_ptr<State> state_ = std::make_shared<State>();
  std::stop_source stop_;
  const Client client_;
  Work work_;  // Null once it has begun.
};

template <class Event>
Stream<Event> stream_work(const Client& client, typename WorkSource<Event>::Work work) {
  return stream<Event>(client, std::make_shared<WorkSource<Event>>(client, std::move(work)));
}

}  // namespace cluster::calls
