#include "replog/driver/observers.hpp"

#include <algorithm>

#include "replog/protocol/only_data.hpp"

namespace cluster::replog {
namespace {

constexpr std::size_t observed_bytes_max = 1u << 20;

}  // namespace

EntryObservers::EntryObservers(CoreRunner& runner, LogReader& reader)
    : runner_(runner),
      reader_(reader),
      waiting_(runner.calls(), [](const EntryCursor& cursor, Errc why) {
        if (why == Errc::cancelled) return runtime::cancelled_error(Outcome::not_applied);
        return Error{Errc::timed_out,
                     "no entry from position " + to_field(*cursor) + " on came in time"};
      }) {}

void EntryObservers::add(Position from, std::function<void(const std::vector<Entry>&)> observer,
                         OnTruncation on_truncation) {
  if (from <= Position(1)) from = runner_.status().range.first;
  std::erase_if(all_, [](const auto& one) { return one->has_ended; });
  all_.push_back(std::make_shared<One>(One{{std::move(observer)}, from, on_truncation}));
  feed(all_.back());
}

void EntryObservers::next(const EntryCursor& cursor, Promise<std::vector<Entry>> promise,
                          const CallOptions& options) {
  if (has_state(runner_.options())) {
    return promise.complete(
        Error{Errc::unsupported, "only its state machine gets the entries of this log"});
  }
  if (auto refused = reader_.refusal()) return promise.complete(*std::move(refused));
  if (waiting_.contains(cursor)) {
    return promise.complete(
        Error{Errc::invalid_argument, "the previous `next` of these entries is still open"});
  }
  if (options.cancel.stop_requested()) {
    return promise.complete(runtime::cancelled_error(Outcome::not_applied));
  }
  if (auto batch = read(*cursor)) return promise.complete(*std::move(batch));
  if (runner_.core().is_removed()) return promise.complete(runner_.core().removal());
  waiting_.add(cursor, std::move(promise),
               runtime::terms_of(options, runner_.host().now(), Duration::max()));
}

void EntryObservers::close(const EntryCursor& cursor) {
  auto promise = waiting_.take([&](const EntryCursor& one) { return one == cursor; });
  if (promise) promise->complete(Error{Errc::closed, "the reader of the entries was destroyed"});
}

void EntryObservers::advance() {
  for (const auto& one : all_) feed(one);
  waiting_.settle([this](const EntryCursor& cursor) { return read(*cursor); });
}

void EntryObservers::feed(const std::shared_ptr<One>& one) {
  if (one->is_busy || one->has_ended) return;
  if (one->on_truncation == OnTruncation::skip) {
    one->next = std::max(one->next, runner_.status().range.first);
  }
  auto batch = read(one->next);
  if (!batch) return;
  if (!*batch) {
    one->has_ended = true;
    return runner_.log().warning("an observer of `follow` has ended", "why",
                                 batch->error().message());
  }
  tell(runner_.host(), one, **std::move(batch),
       lifeline_.guard([this, alive = std::weak_ptr<One>(one)] {
         auto held = alive.lock();
         held->is_busy = false;
         feed(held);
       }));
}

std::optional<Result<std::vector<Entry>>> EntryObservers::read(Position& next) {
  const LogRange& range = runner_.status().range;
  if (next < range.first) {
    return Error{Errc::truncated, "position " + to_field(next) +
                                      " is next, but the log is kept from " +
                                      to_field(range.first) + " on"};
  }
  const auto stop_replica = [this](const Error& why) {
    runner_.fail(why);
    return why;
  };
  while (next < range.end && !runner_.has_failed()) {
    auto found = reader_.entries(next, range.end, observed_bytes_max);
    if (!found) return stop_replica(found.error());
    if (found->empty()) break;
    next = found->back().position.next();
    auto shown = only_data(*std::move(found));
    if (!shown) return stop_replica(shown.error());
    if (!shown->empty()) return shown;
  }
  return std::nullopt;
}

}  // namespace cluster::replog
