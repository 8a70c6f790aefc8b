// The calls about past events.
#include <chrono>
#include <limits>
#include <memory>
#include <utility>

#include "api/wire/event_messages.hpp"
#include "api/wire/member_messages.hpp"
#include "client/jobs/waiting.hpp"
#include "client/start.hpp"
#include "cluster/project_names.hpp"

namespace cluster::calls {
namespace {

constexpr Duration event_poll_interval = std::chrono::milliseconds(500);

wire::GetEventHistory event_request(const Call& call, EventHistoryOptions filter) {
  filter.service = qualified_name(call.project(), filter.service);
  filter.job = qualified_name(call.project(), filter.job);
  // A qualified name may belong to another project.
  const bool is_named = !filter.service.empty() || !filter.job.empty();
  return {.filter = std::move(filter), .project = is_named ? "" : call.project()};
}

Op<EventHistory> get_event_history(Call call, EventHistoryOptions filter) {
  const wire::GetEventHistory get = event_request(call, std::move(filter));
  co_return co_await call.ask<EventHistory>(get);
}

// It polls, so that a failing array costs the leader two queries a second, not one for each task.
class EventHistoryWatch final : public Source<EventHistory> {
 public:
  explicit EventHistoryWatch(EventHistoryOptions filter) : filter_(std::move(filter)) {}

  Op<std::optional<EventHistory>> next(Call call) override {
    for (;;) {
      if (call.host().now() < ask_at_) {
        const auto slept = co_await call.sleep(ask_at_ - call.host().now());
        if (!slept) co_return slept.error();
      }
      const bool is_first = ask_at_ == Time::min();
      auto history = co_await get_event_history(call, filter_);
      if (!history) {
        if (is_first) co_return history.error();
        const auto paused = co_await pause_after(call, history.error());
        if (!paused) co_return paused.error();
        continue;
      }
      if (!is_first && history->position < filter_.after) {  // The masters were restored.
        filter_.after = 0;
        filter_.since = answered_at_;
        continue;
      }
      answered_at_ = call.host().wall_now();
      ask_at_ = call.host().now() + event_poll_interval;
      filter_.after = history->position;
      filter_.limit = std::numeric_limits<std::uint32_t>::max();
      if (is_first || !history->events.empty()) co_return std::optional(*std::move(history));
    }
  }

 private:
  EventHistoryOptions filter_;
  Time ask_at_ = Time::min();
  WallTime answered_at_;
};

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<EventHistory> Client::MonitoringApi::event_history(EventHistoryOptions filter) const {
  return calls::start(client_, calls::get_event_history, std::move(filter));
}

Stream<EventHistory> Client::MonitoringApi::watch_event_history(EventHistoryOptions filter) const {
  return calls::stream<EventHistory>(client_,
                                     std::make_shared<calls::EventHistoryWatch>(std::move(filter)));
}

}  // namespace cluster
