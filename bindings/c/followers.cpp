#include "bindings/c/followers.hpp"

namespace cluster::c {

void Followers::follow(Position from, std::uint64_t tag) {
  Guard guard(mutex_);
  if (from <= Position(1)) from = log_->range().first;  // As in `Log::follow`.
  const auto reader = readers_.insert(readers_.end(), log_->entries(from));
  read_next(std::move(guard), reader, tag);
}

void Followers::read_next(Guard guard, Reader reader, std::uint64_t tag) {
  auto next = reader->next();
  guard.unlock();
  next.then([this, self = shared_from_this(), reader, tag](Result<std::vector<Entry>> entries) {
    queue_->push_when_room(entries ? entries_event(tag, CLUSTER_EVENT_ENTRIES, std::move(*entries))
                                   : failure(tag, entries.error(), CLUSTER_EVENT_ENTRIES),
                           *is_closing_);
    Guard inner(mutex_);
    if (log_ == nullptr) return;
    if (entries) return read_next(std::move(inner), reader, tag);
    readers_.erase(reader);
  });
}

void Followers::wait(Position from, std::uint64_t tag) {
  Guard guard(mutex_);
  waits_.emplace(from, tag);
  settle_waits(std::move(guard));
}

void Followers::settle_waits(Guard guard) {
  const Position end = std::max(log_->range().end, seen_end_);
  while (!waits_.empty() && waits_.begin()->first < end) {
    queue_->push(event_of(waits_.begin()->second, CLUSTER_EVENT_DONE, end.value()));
    waits_.erase(waits_.begin());
  }
  if (waits_.empty() || end_reader_) return;
  auto next = end_reader_.emplace(log_->entries(end)).next();
  guard.unlock();
  next.then([this, self = shared_from_this()](const Result<std::vector<Entry>>& entries) {
    Guard inner(mutex_);
    if (log_ == nullptr) return;
    end_reader_.reset();
    // A truncation also means that the end has moved.
    if (!entries && entries.error().code != Errc::truncated) return fail_waits(entries.error());
    if (entries && !entries->empty()) seen_end_ = entries->back().position.next();
    settle_waits(std::move(inner));
  });
}

void Followers::close() {
  Guard guard(mutex_);
  log_ = nullptr;
  fail_waits({Errc::closed, "the log was closed"});
  guard.unlock();  // The readers' continuations take the lock.
  readers_.clear();
  end_reader_.reset();
}

void Followers::fail_waits(const Error& why) {
  for (auto [from, tag] : waits_) queue_->push(failure(tag, why));
  waits_.clear();
}

}  // namespace cluster::c
