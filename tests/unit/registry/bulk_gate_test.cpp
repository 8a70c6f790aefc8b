#include "registry/service/bulk_gate.hpp"

#include "tests/catch.hpp"

using namespace cluster;
using namespace std::chrono_literals;
using registry::BulkGate;

namespace {

constexpr std::size_t gate_megabyte = 1'000'000;
constexpr Time gate_start{10s};

std::vector<std::uint64_t> numbers_passed(const BulkGate::Decisions& decisions) {
  std::vector<std::uint64_t> numbers;
  for (const BulkGate::Pass& pass : decisions.passed) numbers.push_back(pass.command.number);
  return numbers;
}

// Command 1 is in the log, and the commands 2 to `last` wait. Each has its own session.
BulkGate::Pass fill_gate(BulkGate& gate, std::uint64_t last) {
  const BulkGate::Pass first = gate.on_command(gate_start, {1, gate_megabyte, 1}).passed.at(0);
  for (std::uint64_t number = 2; number <= last; ++number) {
    const auto decisions = gate.on_command(gate_start, {number, gate_megabyte, number});
    REQUIRE((decisions.passed.empty() && decisions.refused.empty()));
  }
  return first;
}

}  // namespace

TEST_CASE("small commands pass large ones that wait, except those of their session",
          "[registry][gate]") {
  BulkGate gate;
  const BulkGate::Pass first = fill_gate(gate, 3);

  CHECK(gate.on_command(gate_start, {4, 100, 0}).passed.size() == 1);
  CHECK(gate.on_command(gate_start, {5, 100, 9}).passed.size() == 1);
  CHECK(gate.on_command(gate_start, {6, 100, 3}).passed.empty());

  CHECK(numbers_passed(gate.on_end(gate_start + 1ms, first, true)) ==
        std::vector<std::uint64_t>{2, 3, 6});
}

TEST_CASE("the log gets as many large commands as it commits in a short time", "[registry][gate]") {
  const auto [milliseconds, passed] =
      GENERATE(table<int, std::size_t>({{5, 39}, {140, 2}, {2000, 1}}));
  BulkGate gate;
  const BulkGate::Pass first = fill_gate(gate, 40);

  CHECK(gate.on_end(gate_start + milliseconds * 1ms, first, true).passed.size() == passed);
}

TEST_CASE("a log that is slow for small commands too gets more large ones", "[registry][gate]") {
  BulkGate gate;
  gate.on_end(gate_start, gate.on_command(gate_start - 400ms, {99, 100, 0}).passed.at(0), true);
  gate.on_end(gate_start, gate.on_command(gate_start - 300ms, {98, gate_megabyte, 0}).passed.at(0),
              true);

  CHECK(gate.on_command(gate_start, {1, gate_megabyte, 1}).passed.size() == 1);
  CHECK(gate.on_command(gate_start, {2, gate_megabyte, 2}).passed.size() == 1);
  CHECK(gate.on_command(gate_start, {3, gate_megabyte, 3}).passed.empty());
}

TEST_CASE("what the link cannot carry in time is refused", "[registry][gate]") {
  BulkGate gate;
  const BulkGate::Pass first = fill_gate(gate, 8);
  const BulkGate::Decisions measured = gate.on_end(gate_start + 2s, first, true);
  const BulkGate::Pass second = measured.passed.at(0);

  CHECK(measured.refused == std::vector<std::uint64_t>{7, 8});
  CHECK(gate.on_command(gate_start + 2s, {7, 2 * gate_megabyte, 7}).refused.empty());
  CHECK(gate.on_command(gate_start + 2s, {9, gate_megabyte, 9}).refused ==
        std::vector<std::uint64_t>{9});
  CHECK(gate.on_end(gate_start + 13s, second, false).refused ==
        std::vector<std::uint64_t>{3, 4, 5, 6, 7});
  CHECK(gate.on_command(gate_start + 13s, {10, gate_megabyte, 3}).passed.size() == 1);
}
