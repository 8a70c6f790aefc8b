// Implements `EventStream` with GetChanges requests to the leading master.
#include "cluster/events.hpp"

#include <utility>

#include "api/admin/client.hpp"
#include "api/admin/event_cursor.hpp"

namespace cluster {
namespace {

constexpr Duration answer_max = std::chrono::seconds(60);

}  // namespace

struct EventStream::Impl : std::enable_shared_from_this<Impl> {
  Impl(runtime::Host& its_host, EventStreamOptions options)
      : host(its_host),
        cursor(std::move(options.cursor)),
        client(host, std::move(options.masters), std::nullopt, std::move(options.token)) {}

  // The call is repeated until there are changes. `cursor` belongs to the open call.
  void ask(Promise<EventBatch> promise) {
    auto answer = client.ask(cursor.request(admin::EventCursor::wait_max), answer_max);
    answer.then([self = weak_from_this(),
                 promise = std::move(promise)](Result<wire::AdminBody> body) mutable {
      const auto stream = self.lock();
      if (!stream) return promise.complete(Error{Errc::closed, "the stream was closed"});
      auto changes = admin::expect<wire::ChangesAnswer>(std::move(body));
      if (!changes && admin::EventCursor::may_retry(changes.error().code))
        return stream->ask(std::move(promise));
      if (!changes) return promise.complete(std::move(changes).error());
      EventBatch batch = stream->cursor.advance(*std::move(changes));
      if (!stream->cursor.has_news()) return stream->ask(std::move(promise));
      promise.complete(std::move(batch));
    });
  }

  runtime::Host& host;
  runtime::HostHold hold = host.hold();
  admin::EventCursor cursor;
  admin::Client client;
};

Result<EventStream> EventStream::open(Runtime& runtime, EventStreamOptions options) {
  if (runtime.host().is_forked()) return runtime::forked_error();
  if (options.masters.empty()) {
    return Error{Errc::invalid_argument, "EventStreamOptions::masters is empty; name a master"};
  }
  return EventStream(std::make_shared<Impl>(runtime.host(), std::move(options)));
}

EventStream::EventStream(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
EventStream::EventStream(EventStream&&) noexcept = default;
EventStream& EventStream::operator=(EventStream&&) noexcept = default;
EventStream::~EventStream() {
  if (impl_ && impl_->host.is_forked()) runtime::leave_to_parent(std::move(impl_));
}

Op<EventBatch> EventStream::next() {
  if (impl_->host.is_forked()) return Op<EventBatch>::ready(runtime::forked_error());
  Promise<EventBatch> promise(impl_->host.delivery());
  auto op = promise.op();
  impl_->ask(std::move(promise));
  return op;
}

void apply(const EventBatch& batch, StateRows& rows) {
  if (batch.is_reset) rows.clear();
  for (const RowChange& change : batch.rows) {
    if (change.row.empty()) {
      rows[change.table].erase(change.key);
    } else {
      rows[change.table][change.key] = change.row;
    }
  }
}

}  // namespace cluster
