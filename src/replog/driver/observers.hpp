// Calls the observers of a replica where the host delivers. Each is called again only after it has
// returned, and not any more once these objects are destroyed. Node thread only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "replog/driver/log_reader.hpp"

namespace cluster::replog {

template <class T>
struct Observer {
  std::function<void(const T&)> call;
  bool is_busy = false;
};

// Calls an observer, and then `go_on` on the node thread.
template <class Kind, class T, class F>
void tell(runtime::Host& host, const std::shared_ptr<Kind>& observer, T value, F go_on) {
  observer->is_busy = true;
  host.delivery()->execute([&host, alive = std::weak_ptr<Kind>(observer), value = std::move(value),
                            go_on = std::move(go_on)]() mutable {
    if (auto held = alive.lock()) held->call(value);
    host.post(std::move(go_on));
  });
}

// Observers of a value. Changes that arrive faster than an observer returns are merged into the
// latest one.
template <class T>
class ValueObservers {
 public:
  explicit ValueObservers(runtime::Host& host) : host_(host) {}

  void add(std::function<void(const T&)> observer, const T& latest) {
    all_.push_back(std::make_shared<One>(One{{std::move(observer)}, {}}));
    latest_ = latest;
    tell_latest(all_.back());
  }
  void on_change(const T& latest) {
    latest_ = latest;
    for (const auto& one : all_) tell_latest(one);
  }

 private:
  struct One : Observer<T> {
    std::optional<T> told;
  };

  void tell_latest(const std::shared_ptr<One>& one) {
    if (one->is_busy || one->told == latest_) return;
    one->told = latest_;
    tell(host_, one, latest_, lifeline_.guard([this, alive = std::weak_ptr<One>(one)] {
      auto held = alive.lock();
      held->is_busy = false;
      tell_latest(held);
    }));
  }

  runtime::Host& host_;
  T latest_{};
  std::vector<std::shared_ptr<One>> all_;
  runtime::Lifeline lifeline_;
};

// The position of a reader's next entry. It also identifies the reader.
using EntryCursor = std::shared_ptr<Position>;

// What an observer does when its next entries are truncated.
enum class OnTruncation : std::uint8_t { end, skip };

// Observers and readers of the log's entries. Each gets every entry once, in order.
class EntryObservers {
 public:
  EntryObservers(CoreRunner&, LogReader&);

  void add(Position from, std::function<void(const std::vector<Entry>&)>, OnTruncation);
  // The calls of `Log::Entries`.
  void next(const EntryCursor&, Promise<std::vector<Entry>>, const CallOptions&);
  void close(const EntryCursor&);
  // Must be called when more entries can be read.
  void advance();
  void fail(const Error& why) { waiting_.fail(why); }

 private:
  struct One : Observer<std::vector<Entry>> {
    Position next;
    OnTruncation on_truncation;
    bool has_ended = false;
  };

  void feed(const std::shared_ptr<One>&);
  // Reads a batch and advances `next`. Empty if the reader must wait.
  std::optional<Result<std::vector<Entry>>> read(Position& next);

  CoreRunner& runner_;
  LogReader& reader_;
  std::vector<std::shared_ptr<One>> all_;
  runtime::CallList<std::vector<Entry>, EntryCursor> waiting_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::replog
