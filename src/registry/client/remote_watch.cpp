#include "registry/client/remote_watch.hpp"

#include <algorithm>
#include <mutex>
#include <utility>

#include "api/wire/member_messages.hpp"
#include "registry/client/remote_registry.hpp"
#include "registry/common/transient.hpp"

namespace cluster::registry {

class RemoteWatch::Row : public std::enable_shared_from_this<RemoteWatch::Row> {
 public:
  Row(const std::shared_ptr<RemoteRegistry>& registry, KeyWatchRequest question,
      bool wants_progress)
      : registry_(registry),
        delivery_(registry->runtime_host().delivery()),
        question_(std::move(question)),
        wants_progress_(wants_progress) {}

  void begin(RemoteRegistry& registry) {
    if (question_.from) return;
    registry.mark().then([self = shared_from_this()](const Result<Revision>& now) {
      std::lock_guard lock(self->mutex_);
      if (!now) return self->end({now.error(), Revision()});
      self->question_.from = now->next();
      if (self->taker_) self->ask();
    });
  }

  Op<WatchBatch> next() {
    Promise<WatchBatch> promise(delivery_);
    auto op = promise.op();
    std::lock_guard lock(mutex_);
    if (end_) {
      promise.complete(end_->error);
    } else if (taker_) {
      promise.complete(Error{Errc::invalid_argument, "one next() of a watch at a time"});
    } else {
      taker_.emplace(std::move(promise));
      if (question_.from) ask();
    }
    return op;
  }

  std::optional<WatchEnd> ended() const {
    std::lock_guard lock(mutex_);
    return end_;
  }

  void cancel() {
    std::lock_guard lock(mutex_);
    if (!end_) end({{Errc::closed, "the watch was cancelled"}, question_.from});
  }

 private:
  // The following functions require the mutex.
  void ask() {
    auto registry = registry_.lock();
    if (!registry) return end({{Errc::closed, "the registry was closed"}, question_.from});
    const Duration wait = registry->options().progress_interval;
    registry
        ->ask(wire::WatchKeys{.what = encode(question_), .wait = wait},
              registry->options().request_timeout + wait)
        .then([self = shared_from_this()](Result<wire::AdminBody> body) {
          std::lock_guard lock(self->mutex_);
          if (!self->end_) self->on_news(news_of(std::move(body)));
        });
  }

  static Result<KeyNews> news_of(Result<wire::AdminBody> body) {
    auto events = admin::expect<wire::KeyEvents>(std::move(body));
    if (!events) return std::move(events).error();
    return decode_key_news(events->batch.view());
  }

  void on_news(Result<KeyNews> news) {
    if (!news && is_transient(news.error())) return ask();
    if (!news) return end({std::move(news).error(), question_.from});
    const Revision next = news->batch.upto.next();
    const bool has_grown = next > question_.from;
    question_.from = std::max(question_.from, next);
    if (!news->batch.events.empty() || (wants_progress_ && has_grown && !news->end)) {
      tell(std::move(news->batch));
    }
    if (news->end) return end(*std::move(news->end));
    if (taker_) ask();
  }

  void tell(Result<WatchBatch> batch) {
    if (taker_) std::exchange(taker_, std::nullopt)->complete(std::move(batch));
  }
  void end(WatchEnd why) {
    end_ = std::move(why);
    tell(end_->error);
  }

  const std::weak_ptr<RemoteRegistry> registry_;
  const std::shared_ptr<Executor> delivery_;
  mutable std::mutex mutex_;
  KeyWatchRequest question_;  // Guarded by `mutex_`, like all members below.
  const bool wants_progress_;
  std::optional<Promise<WatchBatch>> taker_;  // Set while a caller waits.
  std::optional<WatchEnd> end_;
};

RemoteWatch::RemoteWatch(const std::shared_ptr<RemoteRegistry>& registry, KeyWatchRequest question,
                         bool wants_progress)
    : row_(std::make_shared<Row>(registry, std::move(question), wants_progress)) {
  row_->begin(*registry);
}

RemoteWatch::~RemoteWatch() { row_->cancel(); }

Op<WatchBatch> RemoteWatch::next() { return row_->next(); }
std::optional<WatchEnd> RemoteWatch::ended() const { return row_->ended(); }

}  // namespace cluster::registry
