#include "replog/state/transient_snapshots.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace cluster::replog {
namespace {

// How long a reader may pause, in election timeouts.
constexpr int snapshot_pause_max = 100;
constexpr int catch_up_pause_max = 10;

}  // namespace

TransientSnapshots::TransientSnapshots(CoreRunner& runner, std::shared_ptr<SnapshotShelf> shelf,
                                       std::shared_ptr<runtime::WorkQueue> background)
    : runner_(runner),
      shelf_(std::move(shelf)),
      background_(std::move(background)),
      alarm_(runner.host().make_alarm([this] { expire(); })) {}

void TransientSnapshots::add(const SnapshotOffered& snapshot, bool awaits_readers) {
  const Time now = runner_.host().now();
  kept_[snapshot.id] = {snapshot.end, now};
  if (awaits_readers) on_read(snapshot.id);
  alarm_->set(now);
}

void TransientSnapshots::on_read(std::uint64_t id) {
  const auto found = kept_.find(id);
  if (found == kept_.end()) return;
  const Time until = runner_.host().now() + runner_.options().election_timeout * snapshot_pause_max;
  found->second.until = std::max(found->second.until, until);
}

void TransientSnapshots::on_catch_up(NodeId member, Position from) {
  const Duration pause = runner_.options().election_timeout * catch_up_pause_max;
  catching_up_[member] = {from, runner_.host().now() + pause};
}

void TransientSnapshots::on_synced(Position end) {
  synced_end_ = end;
  alarm_->set(runner_.host().now());
}

std::optional<Position> TransientSnapshots::first_needed() const {
  std::optional<Position> first;
  auto note = [&](const Use& use) {
    if (use.until <= runner_.host().now() || use.next < runner_.core().kept_from()) return;
    first = std::min(first.value_or(no_end), use.next);
  };
  for (const auto& [id, use] : kept_) note(use);
  for (const auto& [member, use] : catching_up_) note(use);
  return first;
}

bool TransientSnapshots::awaits_sync(Position applied_end) const {
  return std::any_of(kept_.begin(), kept_.end(), [&](const auto& one) {
    return one.second.next > synced_end_ && one.second.next <= applied_end;
  });
}

void TransientSnapshots::expire() {
  if (runner_.has_failed()) return;
  const Time now = runner_.host().now();
  std::erase_if(catching_up_, [&](const auto& one) { return one.second.until <= now; });
  Time next = time_never;
  const std::size_t removed = std::erase_if(kept_, [&](const auto& one) {
    const auto& [id, use] = one;
    // After a crash, this file would be the only way to the log's first entry.
    if (use.next > synced_end_) return false;
    if (use.until > now) {
      next = std::min(next, use.until);
      return false;
    }
    runner_.core().forget_snapshot(id);
    return true;
  });
  if (removed != 0) remove_other_files();
  alarm_->set(next);
}

// Snapshots that are reserved later are also written later, because the queue keeps its order.
void TransientSnapshots::remove_other_files() {
  std::vector<std::uint64_t> wanted;
  for (const auto& [id, use] : kept_) wanted.push_back(id);
  background_->post([shelf = shelf_, wanted] { shelf->files().keep_newest(0, wanted); });
}

}  // namespace cluster::replog
