#include "replog/sessions/entry_clock.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <vector>

namespace cluster::replog {
namespace {

// The readings of the others are behind by the delay of their messages.
constexpr std::chrono::milliseconds entry_clock_lead_max(1000);

}  // namespace

void EntryClock::on_reading(NodeId member, WallTime its_clock, Time now) {
  readings_[member] = {its_clock, now};
}

WallTime EntryClock::time(const Configuration& members, NodeId self, WallTime own_clock,
                          Time now) const {
  std::vector<WallTime> clocks;
  clocks.reserve(members.voters().size() + 1);
  clocks.push_back(own_clock);
  for (const NodeId voter : members.voters()) {
    const auto found = readings_.find(voter);
    if (voter == self || found == readings_.end()) continue;
    const Reading& reading = found->second;
    clocks.push_back(reading.clock + std::chrono::floor<WallTime::duration>(now - reading.at));
  }
  std::ranges::sort(clocks, std::greater<>());
  const WallTime reached = clocks[std::min(members.quorum(), clocks.size()) - 1];
  return std::clamp(own_clock, reached, reached + entry_clock_lead_max);
}

}  // namespace cluster::replog
