// Rows of all kinds, for the tests of their encoding and for the fuzzer's corpus.
#pragma once

#include <cstdint>

#include "base/random.hpp"
#include "registry/work/codec.hpp"

namespace cluster::test {

inline work::Table make_table(Random& random) {
  work::Table table;
  for (std::uint64_t i = random.below(40); i > 0; --i) {
    work::Row row;
    if (random.chance(3, 4)) {
      row.owner = LeaseId(random.next());
      row.token = Revision(random.below(1 << 20));
      if (random.chance(1, 4)) row.leaving = Revision(random.below(1 << 20));
      if (random.chance(1, 4)) row.successor = LeaseId(random.next());
    }
    table.rows.push_back(row);
    if (random.chance(1, 2)) table.rows.push_back(row);
  }
  if (!table.rows.empty()) {
    table.failures[0] = {.times = 3, .at = LeaseId(random.next()), .why = "the disk is full"};
  }
  table.waits.push_back({.pieces = 2, .why = "no room"});
  return table;
}

inline work::Report make_report(Random& random) {
  work::Report report{.seen = Revision(random.below(1 << 20)), .held = {}, .failed = {}};
  for (std::uint32_t piece = 0; piece < 60; ++piece) {
    if (random.chance(1, 2)) continue;
    report.held.push_back(
        {.piece = piece, .token = Revision(random.below(5)), .is_ready = random.chance(1, 2)});
  }
  report.failed.push_back({.piece = 9, .token = Revision(8), .why = "no such file"});
  return report;
}

inline work::Member make_member() {
  return {.name = "host-7",
          .address = "10.0.0.7:80",
          .attributes = {{"rack", "a"}},
          .capacity = Resources::parse("cpus:4;mem:512").value(),
          .kinds = {"shard", "sweeper"},
          .is_leaving = true};
}

inline WorkSpec make_spec() {
  return {.count = 256,
          .per_member_max = 100,
          .spread_over = "rack",
          .each = Resources::parse("mem:2").value(),
          .is_sticky = true,
          .members_min = 2,
          .moves_max = 9};
}

}  // namespace cluster::test
