// Turns blocking work that reports events into a stream. The work begins with the first `next`, on
// a thread of its own, and is cancelled with the stream.
#pragma once

#include <atomic>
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
struct WorkStreamOptions {
  // After a cancellation, the stream continues until the work says how far it has come.
  bool awaits_result = false;
  // The work pauses while the unread events have more than 1 MiB by this measure.
  std::size_t (*size_of)(const Event&) = nullptr;
};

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

  WorkSource(const Client& owner, Work work, WorkStreamOptions<Event> options)
      : client_(ClientAccess::borrow(owner, stop_.get_token())),
        work_(std::move(work)),
        options_(options) {}
  ~WorkSource() override { stop_.request_stop(); }

  Op<std::optional<Event>> next(Call call) override {
    if (auto ended = call.ended(); ended && (work_ || !options_.awaits_result))
      co_return interrupted(*std::move(ended));
    if (work_) begin();
    while (state_->events.empty() && !state_->result) {
      const auto woken = co_await state_->changed.wait(call);
      if (woken) continue;
      Error why = interrupted(woken.error());
      if (!options_.awaits_result || why.code != Errc::cancelled) co_return why;
      call = call.detached();
    }
    if (state_->events.empty()) {
      if (!*state_->result) co_return state_->result->error();
      co_return std::optional<Event>();
    }
    std::optional<Event> event(std::move(state_->events.front()));
    state_->events.pop_front();
    if (options_.size_of) state_->unread -= options_.size_of(*event);
    if (const auto ended = call.ended(); ended && ended->code == Errc::cancelled)
      stop_.request_stop();
    co_return event;
  }

 private:
  static constexpr std::size_t unread_size_max = 1 << 20;
  static constexpr Duration reader_pause = std::chrono::milliseconds(20);

  struct State {
    std::deque<Event> events;
    std::optional<Result<void>> result;
    Notifier changed;
    std::atomic<std::size_t> unread{0};  // Only this is used outside the node thread.
  };

  void begin() {
    const Call call = ClientAccess::call_of(client_);
    const auto report = [call, state = state_, size_of = options_.size_of](Event event) {
      while (state->unread > unread_size_max && call.sleep(reader_pause).get()) {
      }
      if (size_of) state->unread += size_of(event);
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
  const WorkStreamOptions<Event> options_;
};

template <class Event>
Stream<Event> stream_work(const Client& client, typename WorkSource<Event>::Work work,
                          WorkStreamOptions<Event> options = {}) {
  return stream<Event>(client,
                       std::make_shared<WorkSource<Event>>(client, std::move(work), options));
}

}  // namespace cluster::calls
