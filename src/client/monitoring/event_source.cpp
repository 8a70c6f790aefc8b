// `MonitoringApi::events`: follows the cluster's state.
#include <memory>
#include <optional>
#include <utility>

#include "api/admin/event_cursor.hpp"
#include "base/task/framework_names.hpp"
#include "client/start.hpp"

namespace cluster::calls {
namespace {

// Agents, frameworks and roles concern every project.
bool is_in_scope(const Call& call, const wire::ChangedRow& row) {
  if (row.table == "tasks") {
    const std::size_t slash = row.key.find('/');
    return call.shows(name_in_framework(row.key.substr(0, slash), row.key.substr(slash + 1)));
  }
  return (row.table != "jobs" && row.table != "services" && row.table != "schedules") ||
         call.shows(row.key);
}

class EventBatchSource final : public Source<EventBatch> {
 public:
  explicit EventBatchSource(EventOptions options)
      : cursor_(std::move(options.cursor)), follows_(options.follow) {}

  Op<std::optional<EventBatch>> next(Call call) override {
    while (follows_ || is_first_ || cursor_.is_partial()) {
      // The first response shows that the cluster exists. Later, the stream waits for its return.
      const bool waits = follows_ && !is_first_;
      const wire::GetChanges request =
          cursor_.request(waits ? admin::EventCursor::wait_max : Duration());
      auto changes = co_await call.ask<wire::ChangesAnswer>(request);
      if (!changes) {
        if (!is_first_ && !call.ended() && admin::EventCursor::may_retry(changes.error().code))
          continue;
        co_return std::move(changes).error();
      }
      std::erase_if(changes->rows,
                    [&](const wire::ChangedRow& row) { return !is_in_scope(call, row); });
      std::optional<EventBatch> batch = cursor_.advance(*std::move(changes));
      if (std::exchange(is_first_, false) || cursor_.has_news()) co_return batch;
    }
    co_return std::optional<EventBatch>();
  }

 private:
  admin::EventCursor cursor_;
  const bool follows_;
  bool is_first_ = true;
};

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Stream<EventBatch> Client::MonitoringApi::events(EventOptions query) const {
  return calls::stream<EventBatch>(client_,
                                   std::make_shared<calls::EventBatchSource>(std::move(query)));
}

}  // namespace cluster
