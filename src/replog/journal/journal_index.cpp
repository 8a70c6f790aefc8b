#include "replog/journal/journal_index.hpp"

#include <algorithm>
#include <limits>

#include "base/check.hpp"

namespace cluster::replog::journal {
namespace {

// Returns the part of `extent` inside [first, end), which must overlap it.
Extent part(Extent extent, std::uint64_t first, std::uint64_t end) {
  first = std::max(first, extent.first);
  end = std::min(end, extent.end());
  CLUSTER_CHECK(first < end, "a part of an extent is not empty", first, end);
  auto skipped = static_cast<std::uint32_t>(first - extent.first);
  if (extent.shape == Extent::one_group) extent.record += skipped;
  if (extent.shape == Extent::one_each) extent.block += skipped * extent.blocks;
  extent.first = first;
  extent.count = static_cast<std::uint32_t>(end - first);
  return extent;
}

void append_range(std::vector<PositionRange>& ranges, std::uint64_t first, std::uint64_t end) {
  if (first >= end) return;
  if (!ranges.empty() && ranges.back().end == Position(first)) {
    ranges.back().end = Position(end);
  } else {
    ranges.push_back({Position(first), Position(end)});
  }
}

}  // namespace

void Index::count(std::uint32_t segment, int by) {
  auto at = uses_.try_emplace(segment, 0).first;
  at->second += by;
  CLUSTER_CHECK(at->second >= 0, "a segment loses only extents that it has", segment);
  if (at->second == 0) uses_.erase(at);
}

void Index::put(const Extent& extent) {
  if (extent.count == 0) return;
  if (!extents_.empty() && extent.first < extents_.back().end()) return replace(extent);
  if (extend_last(extent)) return;
  count(extent.segment, 1);
  extents_.push_back(extent);
}

bool Index::extend_last(const Extent& extent) {
  if (extents_.empty()) return false;
  Extent& last = extents_.back();
  if (last.end() != extent.first || last.segment != extent.segment || last.damaged() ||
      extent.damaged() || last.blocks != extent.blocks || last.record != 0 || extent.record != 0) {
    return false;
  }
  auto is_lone = [](const Extent& p) { return p.count == 1 || p.shape == Extent::one_each; };
  if (!is_lone(last) || !is_lone(extent)) return false;
  if (last.block + last.count * last.blocks != extent.block) return false;
  last.shape = Extent::one_each;
  last.count += extent.count;
  return true;
}

void Index::replace(const Extent& extent) {
  auto first = extents_.begin() + (at_or_after(extent.first) - extents_.cbegin());
  auto last = first;
  std::vector<Extent> kept;
  bool is_put = false;
  for (; last != extents_.end() && last->first < extent.end(); ++last) {
    if (last->first < extent.first) kept.push_back(part(*last, last->first, extent.first));
    if (last->end() > extent.end()) {
      kept.push_back(extent);
      is_put = true;
      kept.push_back(part(*last, extent.end(), last->end()));
    }
    count(last->segment, -1);
  }
  if (!is_put) kept.push_back(extent);
  for (const Extent& each : kept) count(each.segment, 1);
  auto at = extents_.erase(first, last);
  extents_.insert(at, kept.begin(), kept.end());
}

void Index::put_damaged(PositionRange range, std::uint32_t segment, std::uint32_t block,
                        std::uint32_t blocks) {
  constexpr std::uint64_t most = std::numeric_limits<std::uint32_t>::max();
  for (std::uint64_t at = range.first.value(); at < range.end.value();) {
    std::uint64_t end = std::min(range.end.value(), at + most);
    put({.first = at,
         .count = static_cast<std::uint32_t>(end - at),
         .segment = segment,
         .block = block,
         .blocks = blocks,
         .record = 0,
         .shape = Extent::is_damaged});
    at = end;
  }
}

void Index::drop_before(Position to) {
  while (!extents_.empty() && extents_.front().first < to.value()) {
    Extent& front = extents_.front();
    if (front.end() > to.value()) {
      front = part(front, to.value(), front.end());
      return;
    }
    count(front.segment, -1);
    extents_.pop_front();
  }
}

Index::Extents::const_iterator Index::at_or_after(std::uint64_t position) const {
  return std::upper_bound(extents_.begin(), extents_.end(), position,
                          [](std::uint64_t at, const Extent& extent) { return at < extent.end(); });
}

Extent Index::find(Position at, Position end) const {
  auto found = at_or_after(at.value());
  if (found == extents_.end() || found->first >= end.value()) return {};
  return part(*found, at.value(), end.value());
}

Extent Index::find_before(Position end) const {
  auto after =
      std::lower_bound(extents_.begin(), extents_.end(), end.value(),
                       [](const Extent& extent, std::uint64_t at) { return extent.first < at; });
  if (after == extents_.begin()) return {};
  const Extent& found = *std::prev(after);
  return part(found, found.first, end.value());
}

std::vector<Extent> Index::in_segment(std::uint32_t segment, PositionRange range) const {
  std::vector<Extent> found;
  for (auto at = at_or_after(range.first.value());
       at != extents_.end() && at->first < range.end.value(); ++at) {
    if (at->segment == segment) found.push_back(*at);
  }
  return found;
}

std::vector<PositionRange> Index::damaged() const {
  std::vector<PositionRange> ranges;
  for (const Extent& extent : extents_) {
    if (extent.damaged()) append_range(ranges, extent.first, extent.end());
  }
  return ranges;
}

std::vector<PositionRange> Index::gaps(PositionRange range) const {
  std::vector<PositionRange> ranges;
  std::uint64_t expected = range.first.value();
  for (auto at = at_or_after(expected); at != extents_.end() && at->first < range.end.value();
       ++at) {
    append_range(ranges, expected, at->first);
    expected = at->end();
  }
  append_range(ranges, expected, range.end.value());
  return ranges;
}

}  // namespace cluster::replog::journal
