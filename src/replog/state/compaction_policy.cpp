#include "replog/state/compaction_policy.hpp"

#include <algorithm>

namespace cluster::replog {
namespace {

constexpr std::size_t mark_bytes = 256u << 10;
// An entry may take a whole block, so small entries need marks to bound the space that is kept.
constexpr std::uint64_t mark_entries = 256;
constexpr std::uint64_t space_min = 16u << 20;  // A journal frees this much at once.
// A smaller snapshot costs little more than its sync, so it is written as often as the policy says.
constexpr std::uint64_t large_snapshot_min = 1u << 20;
// Entries with little data are compacted when they take this many times the snapshot's size.
constexpr std::uint64_t overhead_ratio_max = 4;

}  // namespace

void CompactionPolicy::pass(Position at, const ValueView& value) {
  at_.end = at.next();
  if (value.term != 0) at_.term = value.term;
  at_.bytes += value.cost();
  at_.data += value.size();
  bool is_far = marks_.empty() || at_.bytes - marks_.back().bytes >=
                                      std::min<std::size_t>(mark_bytes, policy_.keep_bytes / 8);
  if (!is_far && options_.reserved_bytes != 0) {
    is_far = distance(marks_.back().end, at_.end) >= mark_entries;
  }
  if (is_far) marks_.push_back(at_);
}

void CompactionPolicy::start_at(Position end, std::uint64_t term) {
  at_.end = end;
  at_.term = term;
  attempt_ = at_;
  marks_.clear();
}

bool CompactionPolicy::is_due() const {
  if (at_.end <= attempt_.end) return false;
  const bool counts_bytes = policy_.after_bytes != 0;
  if (counts_bytes && snapshot_size_ > std::max(policy_.after_bytes, large_snapshot_min)) {
    return is_worth_rewriting();
  }
  if (counts_bytes && at_.bytes - attempt_.bytes >= policy_.after_bytes) return true;
  if (policy_.after_entries != 0 && distance(attempt_.end, at_.end) >= policy_.after_entries) {
    return true;
  }
  const std::uint64_t space = counts_bytes ? store_.space(attempt_.end, at_.end) : 0;
  return space != 0 && space >= space_between_snapshots();
}

// A snapshot larger than `after_bytes` is not written again for less than its own size, unless the
// disk's limit demands it. So the snapshots of a growing state double in size.
bool CompactionPolicy::is_worth_rewriting() const {
  if (at_.data - attempt_.data >= snapshot_size_) return true;
  const std::uint64_t taken =
      std::max(at_.bytes - attempt_.bytes, store_.space(attempt_.end, at_.end));
  const std::uint64_t allowed =
      std::max(within_reserve(overhead_ratio_max * snapshot_size_, 4), space_between_snapshots());
  return taken >= std::min<std::uint64_t>(allowed, options_.store_bytes_max / 4);
}

bool CompactionPolicy::is_overdue(Position first) const {
  if (first >= at_.end) return false;
  const std::uint64_t entries = distance(first, at_.end);
  const std::uint64_t space = store_.space(first, at_.end);
  if (std::max(space, entries * Value{}.cost()) / 2 <= policy_.keep_bytes) return false;
  return (policy_.after_entries != 0 && entries / 2 >= policy_.after_entries) ||
         (policy_.after_bytes != 0 && space / 2 >= space_between_snapshots());
}

// Without the entries after it, a fetched snapshot is useless, and so is the next one if entries
// are dropped as fast again. They are kept until sending another snapshot costs less.
CompactionPolicy::Demand CompactionPolicy::demand_after(const SnapshotOffered& fetched) const {
  const std::uint64_t space = space_between_snapshots();
  return {.first = fetched.end,
          .bytes_max = fetched.size + policy_.after_bytes,
          .space_max = std::max(space, within_reserve(2 * space, 4))};
}

// A state on disk would have to write another snapshot first, so only the disk sets a limit.
CompactionPolicy::Demand CompactionPolicy::demand_from(Position first) const {
  const std::uint64_t limit = options_.store_bytes_max / 4;
  return {.first = first, .bytes_max = limit, .space_max = limit};
}

// Sending an entry costs its bytes, however much space it takes in a journal.
CompactionPolicy::Demand CompactionPolicy::demand_of_absent(Position first,
                                                            std::uint64_t copy_bytes,
                                                            std::uint64_t room) const {
  // The C API says "none" with 1, because 0 is its default.
  if (policy_.keep_bytes <= 1 || options_.state == nullptr) return {};
  const std::uint64_t worth = std::max<std::uint64_t>(policy_.keep_bytes, copy_bytes);
  // Others may fill the disk at any time, so kept entries must leave the reserve to new ones.
  room = within_reserve(room, 2);
  return {.first = first, .bytes_max = std::min(worth, room), .space_max = room};
}

CompactionPolicy::Mark CompactionPolicy::cut(const Mark& saved, const std::optional<Demand>& demand,
                                             const Demand& absent, bool keeps_tail) {
  const std::uint64_t tail_space =
      std::min(std::max(space_between_snapshots() / 2, within_reserve(policy_.keep_bytes, 8)),
               options_.store_bytes_max / 8);
  auto is_kept_for = [&](const Demand& one, const Mark& mark) {
    return mark.end > one.first && saved.bytes - mark.bytes < one.bytes_max &&
           store_.space(mark.end, saved.end) <= one.space_max;
  };
  auto is_needed = [&](const Mark& mark) {
    return (demand && is_kept_for(*demand, mark)) || is_kept_for(absent, mark);
  };
  auto is_tail = [&](const Mark& mark) {
    return keeps_tail && saved.bytes - mark.bytes < policy_.keep_bytes &&
           store_.space(mark.end, saved.end) <= tail_space;
  };
  auto may_cut = [&](const Mark& mark) {
    return mark.end <= saved.end && !is_tail(mark) && !is_needed(mark);
  };
  Mark newest;
  for (; !marks_.empty() && may_cut(marks_.front()); marks_.pop_front()) newest = marks_.front();
  return !keeps_tail && may_cut(saved) ? saved : newest;
}

std::uint64_t CompactionPolicy::space_between_snapshots() const {
  const std::uint64_t usual = within_reserve(policy_.after_bytes, 4);
  return std::min(std::max({usual, snapshot_size_, space_min}), options_.store_bytes_max / 4);
}

// Limits `bytes` to a fraction of the reserve, so that the journal can cycle within it.
std::uint64_t CompactionPolicy::within_reserve(std::uint64_t bytes, unsigned divisor) const {
  return options_.reserved_bytes == 0 ? bytes : std::min(bytes, options_.reserved_bytes / divisor);
}

}  // namespace cluster::replog
