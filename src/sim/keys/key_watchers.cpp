#include "sim/keys/key_watchers.hpp"

#include <algorithm>

namespace cluster::sim {

using std::chrono::milliseconds;

void KeyWatchers::start() {
  for (std::size_t i = 0; i < watchers_.size(); ++i) {
    if (i % 3 == 2) watchers_[i].prefix = "set/";
    cluster_.world().after(between(random_, Duration(100), plan_.think_max),
                           [this, i] { start_watch(i); });
  }
}

void KeyWatchers::start_watch(std::size_t watcher) {
  Watcher& one = watchers_[watcher];
  one.watch.reset();
  one.member = random_.below(cluster_.members().size());
  // A removed member receives no changes.
  const LogMember& at = cluster_.member(one.member);
  const bool is_up = !at.is_down && cluster_.is_member(at);
  Registry* registry = is_up ? hosts_.registry(at) : nullptr;
  auto again = [this, watcher] { soon([this, watcher] { start_watch(watcher); }); };
  if (!registry) return again();
  // Some watchers have short queues and are dropped when they fall behind.
  WatchOptions options{.wants_progress = random_.chance(1, 2),
                       .queue_events_max = random_.chance(1, 3) ? 3u : 4096u};
  if (!one.first) one.first = Revision(1);
  options.from = std::max(one.first, one.upto.next());
  auto watch = registry->watch(KeyRange::prefix(one.prefix), options);
  if (!watch) return again();
  one.watch.emplace(*std::move(watch));
  one.incarnation = cluster_.member(one.member).incarnation;
  go_on(watcher);
}

// Watchers wait less than other users, because they must have received everything at the end.
void KeyWatchers::soon(std::function<void()> what) {
  const Duration wait_max = std::min<Duration>(plan_.think_max, milliseconds(100));
  cluster_.world().after(between(random_, Duration(100), wait_max), std::move(what));
}

void KeyWatchers::go_on(std::size_t watcher) {
  Watcher& one = watchers_[watcher];
  LogMember& at = cluster_.member(one.member);
  if (at.is_down || at.incarnation != one.incarnation) return start_watch(watcher);
  // Checks now and then whether the process is alive, because a dead one completes nothing.
  auto open = std::make_shared<bool>(true);
  auto look = std::make_shared<std::function<void()>>();
  *look = [this, watcher, open, weak = std::weak_ptr(look)] {
    if (!*open) return;
    Watcher& watched = watchers_[watcher];
    LogMember& there = cluster_.member(watched.member);
    const bool is_there = !there.is_down && cluster_.is_member(there);
    if (!is_there || there.incarnation != watched.incarnation) {
      *open = false;
      return start_watch(watcher);
    }
    cluster_.world().after(milliseconds(300), [keep = weak.lock()] { (*keep)(); });
  };
  one.watch->next().then([this, watcher, open](const Result<WatchBatch>& batch) {
    if (!std::exchange(*open, false)) return;
    on_batch(watcher, batch);
  });
  cluster_.world().after(milliseconds(300), [look] { (*look)(); });
}

void KeyWatchers::on_batch(std::size_t watcher, const Result<WatchBatch>& batch) {
  Watcher& one = watchers_[watcher];
  if (batch) {
    for (const KeyEvent& event : batch->events) {
      one.told.push_back({.at = event.now.modified,
                          .key = event.now.key,
                          .value = std::string(event.now.value.view()),
                          .version = event.kind == KeyEvent::Kind::put ? event.now.version : 0});
    }
    if (batch->upto < one.upto) violation_ = "a watcher was told less than before";
    if (batch->is_progress) cluster_.coverage().count("a watcher was told of progress");
    one.upto = std::max(one.upto, batch->upto);
    if (random_.chance(1, 3)) return soon([this, watcher] { go_on(watcher); });
    return go_on(watcher);
  }
  cluster_.coverage().count("a watch ended: " + std::string(to_string(batch.error().code)));
  if (auto end = one.watch->ended(); end && batch.error().code == Errc::truncated) {
    one.gaps.emplace_back(one.upto.next(), end->resume_from);
    one.upto = std::max(one.upto, Revision(end->resume_from.value() - 1));
  } else if (end) {
    // Nothing changed in the range in between; the comparison at the end verifies that.
    one.upto = std::max(one.upto, Revision(end->resume_from.value() - 1));
  }
  soon([this, watcher] { start_watch(watcher); });
}

bool KeyWatchers::are_up_to_date() const {
  const auto& changes = hosts_.truth().changes();
  return std::all_of(watchers_.begin(), watchers_.end(), [&](const Watcher& one) {
    auto last = std::find_if(changes.rbegin(), changes.rend(), [&](const auto& change) {
      return change.key.starts_with(one.prefix);
    });
    return last == changes.rend() || one.upto >= last->at;
  });
}

std::string KeyWatchers::check() const {
  if (!violation_.empty()) return violation_;
  for (std::size_t i = 0; i < watchers_.size(); ++i) {
    const Watcher& one = watchers_[i];
    const std::string name = "watcher " + std::to_string(i);
    auto is_in_gap = [&](Revision at) {
      return at < one.first || std::any_of(one.gaps.begin(), one.gaps.end(), [&](const auto& gap) {
               return gap.first <= at && at < gap.second;
             });
    };
    std::size_t next = 0;
    for (const KeyTruth::Change& change : hosts_.truth().changes()) {
      if (is_in_gap(change.at) || !change.key.starts_with(one.prefix)) continue;
      if (next == one.told.size()) {
        return name + " was not told of revision " + std::to_string(change.at.value()) +
               " and what came after, long after the faults were over";
      }
      const KeyTruth::Change& told = one.told[next++];
      if (told.at != change.at || told.key != change.key || told.value != change.value ||
          told.version != change.version) {
        return name + " was told of " + told.key + " at revision " +
               std::to_string(told.at.value()) + " where " + change.key + " at " +
               std::to_string(change.at.value()) + " came next";
      }
    }
    if (next != one.told.size()) return name + " was told more than happened";
  }
  return "";
}

}  // namespace cluster::sim
