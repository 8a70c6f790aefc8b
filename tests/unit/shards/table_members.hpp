// Three simulated members with a database each, on disks of limited size. The run fails if one of
// them stops, which it also does if it meets wrong data.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <string>

#include "runtime/host.hpp"
#include "sim/copies/memory_tree.hpp"
#include "sim/copies/table_state.hpp"
#include "sim/node_disks.hpp"
#include "tests/unit/shards/simulated_hosts.hpp"

namespace cluster::shard_test {

inline std::uint64_t copy_bytes(const Log& log, const std::string& kind) {
  for (const Metric& metric : log.metrics()) {
    if (metric.name == "cluster_log_copy_" + kind + "_bytes_total")
      return static_cast<std::uint64_t>(metric.value);
  }
  return 0;
}

class TableMembers {
 public:
  static constexpr std::uint64_t free_min = 500'000;

  // The database fills `percent` of each disk.
  TableMembers(sim::TableOptions options, std::uint64_t percent, std::size_t tables = 10,
               testing::Options run = {})
      : state_bytes(tables * options.table_bytes), world(std::move(run)), tables_(tables) {
    for (std::size_t i = 0; i < 3; ++i) {
      disk(i).size = state_bytes * 100 / percent;
      trees[i].mount_on(disk(i));
      states[i].emplace(
          trees[i],
          [this, i](const std::string& from, const std::string& to) { trees[i].link(from, to); },
          "db", options);
    }
    world.start_all([this](testing::Node& node) {
      LogOptions all = node.log_options();
      all.snapshots = {.after_entries = 10, .keep_bytes = 0};
      all.catch_up_bytes_per_second = 4'000'000;
      all.free_bytes_min = free_min;
      all.state = &*states[node.index()];
      auto opened = std::make_unique<Log>(must(Log::open(node.runtime(), all)));
      opened->watch_health(
          [this](const Health& health) { world.check(health.is_live, health.reason); });
      return opened;
    });
    write(tables);
    settle();
  }

  Log& log(std::size_t i) { return *world.running<Log>(i); }
  sim::SnapshotDisk& disk(std::size_t i) {
    return static_cast<sim::NodeDisks*>(world.runtime(i).host().disks())
        ->snapshots_in(world.log_options(i).directory + "/snapshots");
  }
  std::size_t leader() { return log(0).leadership().leader.value() - 1; }

  // Replaces so many tables, and adds enough entries for a truncation.
  void write(std::size_t tables, std::size_t via = 0) {
    for (std::size_t i = 0; i < tables + 22; ++i) {
      const auto done = world.wait(log(via).propose(
          Bytes(i < tables ? std::to_string(i % tables_) : std::string("+")), {.timeout = 60s}));
      if (!done) FAIL(done.error().message() << world.report());
    }
  }
  void leave_third_behind(std::size_t changed_tables) {
    world.crash(2);
    write(changed_tables);
  }
  void await(const std::function<bool()>& is_so) {
    for (int i = 0; !is_so(); ++i) {
      if (i == 6000 || !world.run_for(20ms)) FAIL(world.report());
    }
  }
  void await_half() {
    await([&] { return copy_bytes(log(2), "received") > state_bytes / 2; });
  }
  void await_reason(const std::string& words) {
    await([&] { return log(2).health().reason.find(words) != std::string::npos; });
  }
  // In the end the states are sound and equal, and nothing else takes space.
  void settle() {
    for (std::size_t i = 0; i < 3; ++i) {
      await([&] { return log(i).health().is_ready && world.wait(log(i).read_barrier()); });
    }
    for (std::size_t i = 0; i < 3; ++i) {
      await([&] {
        return trees[i].list("db/data.transfer")->empty() && disk(i).stored.empty() &&
               *disk(i).unfinished_bytes == 0;
      });
      trees[i].lose_power();
      REQUIRE(states[i]->verify());
      REQUIRE(states[i]->sum() == states[0]->sum());
      REQUIRE_FALSE(disk(i).is_state_incomplete);
    }
  }

  const std::uint64_t state_bytes;
  std::array<sim::MemoryTree, 3> trees;
  std::array<std::optional<sim::TableState>, 3> states;
  testing::Cluster world;

 private:
  std::size_t tables_;
};

}  // namespace cluster::shard_test
