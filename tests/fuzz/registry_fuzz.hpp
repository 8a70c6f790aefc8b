// Runs one input, for the fuzz target and for unit tests. The first byte selects the meaning of the
// rest: choices for a generator of commands; log entries, each preceded by its length; a snapshot;
// or one part of a snapshot.
#pragma once

#include <string>
#include <vector>

#include "base/bytes/crc32c.hpp"
#include "base/check.hpp"
#include "base/random.hpp"
#include "master/state/cluster_state.hpp"
#include "master/state/command_codec.hpp"
#include "master/state/digest.hpp"
#include "master/state/state_part.hpp"
#include "tests/snapshot_text.hpp"
#include "tests/unit/registry/task_batches.hpp"

namespace cluster::test {

inline void run_registry_choices(ByteView choices) {
  auto below = [&](std::uint64_t end) -> std::uint64_t {
    if (choices.empty()) return 0;
    auto byte = static_cast<unsigned char>(choices.front());
    choices.remove_prefix(1);
    return byte % end;
  };
  run_commands(std::min<std::size_t>(choices.size() / 6, 40), below);
}

inline void run_registry_entries(ByteView entries) {
  ClusterState state;
  Position at;
  while (entries.size() >= 2) {
    auto byte = [&](std::size_t i) { return std::size_t{static_cast<unsigned char>(entries[i])}; };
    std::size_t size = std::min(byte(0) + 256 * byte(1), entries.size() - 2);
    auto command = decode_registry_command(entries.substr(2, size));
    entries.remove_prefix(2 + size);
    at = at.next();
    if (!command) continue;
    const bool is_barrier = std::holds_alternative<BeginTerm>(*command);
    CLUSTER_CHECK(state.apply(at, *command).empty() == is_barrier,
                  "every command tells what it changed");
  }
  check_invariants(state, RegistryLimits{});
}

// Returns a frame of a snapshot with a correct checksum.
inline std::string registry_frame(ByteView body) {
  std::string frame;
  for (std::uint32_t number : {static_cast<std::uint32_t>(body.size()), crc32c(body)}) {
    for (int i = 0; i < 4; ++i) frame += static_cast<char>(number >> (8 * i));
  }
  return frame + std::string(body);
}

// If the bytes are a valid snapshot, the state must accept further commands and give a valid
// snapshot again.
inline void run_registry_snapshot(std::string bytes) {
  SnapshotText text(std::move(bytes));
  auto state = ClusterState::restore(text);
  if (!state) return;
  SnapshotText written;
  CLUSTER_CHECK(state->begin_snapshot()(written).has_value(), "a state can be written");
  auto again = ClusterState::restore(written);
  CLUSTER_CHECK(again && same_tables(*state, *again), "and read back");
  if (state->applied().value() > std::uint64_t{1} << 62) return;
  Random random(state->applied().value());
  for (int i = 0; i < 20; ++i) {
    auto command = make_command(*state, [&](std::uint64_t end) { return random.below(end); });
    const Position at = state->applied().next();
    CLUSTER_CHECK(state->apply(at, command) == again->apply(at, command), "both go on the same");
  }
}

// Reads one part with arbitrary content in an otherwise valid stream without a digest.
inline void run_registry_part(ByteView body) {
  const Bytes head = registry::encode(registry::StateHead{});
  const Bytes end = registry::encode(registry::StateEnd{});
  run_registry_snapshot("clstate1" + registry_frame(head.view()) + registry_frame(body) +
                        registry_frame(end.view()));
}

inline void run_registry_input(ByteView input) {
  if (input.empty()) return;
  switch (input[0] % 4) {
    case 0: return run_registry_choices(input.substr(1));
    case 1: return run_registry_entries(input.substr(1));
    case 2: return run_registry_snapshot(std::string(input.substr(1)));
    default: return run_registry_part(input.substr(1));
  }
}

inline std::string registry_entry(const ClusterCommand& command) {
  const Bytes entry = encode(command);
  const std::string size{static_cast<char>(entry.size() % 256),
                         static_cast<char>(entry.size() / 256)};
  return size + std::string(entry.view());
}

inline std::string task_batch_entries() {
  std::string entries(1, '\1');
  for (const ClusterCommand& command : array_setup(3)) entries += registry_entry(command);
  entries += registry_entry(array_launches(3));
  return entries + registry_entry(EndTasks{.ends = {end_of(array_task(0).key, TaskState::failed)}});
}

inline std::vector<std::string> registry_fuzz_corpus() {
  std::vector<std::string> corpus{task_batch_entries()};
  Random random(8);
  for (int i = 0; i < 6; ++i) {
    std::string choices(1, '\0');
    for (int k = 0; k < 240; ++k) choices += static_cast<char>(random.below(256));
    corpus.push_back(choices);

    std::string entries(1, '\1');
    ClusterState state;
    for (std::uint64_t k = 1; k <= 12; ++k) {
      auto command = make_command(state, [&](std::uint64_t end) { return random.below(end); });
      state.apply(Position(k), command);
      entries += registry_entry(command);
    }
    corpus.push_back(entries);

    SnapshotText snapshot;
    CLUSTER_CHECK(state.begin_snapshot()(snapshot).has_value(), "a state can be written");
    corpus.push_back('\2' + snapshot.bytes);
    registry::RowsPart part;
    for_each_table(
        [&](const TableInfo&, const auto& table, auto& some) {
          for_each_row(table, [&](const auto& row) {
            some = {&row};
            corpus.push_back('\3' + std::string(registry::encode(part).view()));
          });
          some.clear();
        },
        state.tables(), part);
  }
  return corpus;
}

}  // namespace cluster::test
