// Chooses the first round of a restored or recovered log (PROTOCOL.md, "Terms after a restore").
//
// It must exceed the rounds of the old log, and those of earlier successors. A backup knows nothing
// of these, so the wall clock orders them.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <ratio>

#include "replog/recovery/new_cluster.hpp"

namespace cluster::replog {

// Counts rounds faster than a log holds elections. Returns 0 for an implausible time, so that terms
// stay below 2^53, which JSON represents exactly.
constexpr std::uint64_t round_of_clock(WallTime now) {
  using Rounds = std::chrono::duration<std::int64_t, std::ratio<1, 64>>;
  constexpr WallTime first{std::chrono::sys_days(std::chrono::year(2025) / 1 / 1)};
  constexpr WallTime end{std::chrono::sys_days(std::chrono::year(2090) / 1 / 1)};
  if (now < first || now >= end) return 0;
  return static_cast<std::uint64_t>(std::chrono::floor<Rounds>(now - first).count());
}

// `known` is the highest round in the backup or at the survivor.
constexpr std::uint64_t successor_round(std::uint64_t known, LogContent content, WallTime now) {
  const std::uint64_t by_clock = round_of_clock(now);
  // Masters avoid running ahead of the clock, or their next restore could begin below this one.
  if (content == LogContent::node && by_clock > known) return by_clock;
  // The clients and durable states of other logs recognize a successor by the skipped rounds.
  return std::max(by_clock, known + rounds_skipped);
}

}  // namespace cluster::replog
