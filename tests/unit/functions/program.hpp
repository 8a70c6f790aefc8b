// A copy of a program that runs functions, on a simulated or a real node.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "cluster/actors.hpp"
#include "cluster/node.hpp"
#include "cluster/testing.hpp"

namespace cluster::test {

using namespace std::chrono_literals;

struct Tally {
  std::int64_t add(std::int64_t amount) { return total += amount; }
  std::int64_t read() const { return total; }

  std::int64_t total = 0;
  CLUSTER_FIELDS(total)
};

struct Program {
  // Returns null if the node cannot be opened.
  static std::unique_ptr<Program> open(Runtime& runtime, const LogOptions& log, std::size_t index,
                                       FunctionOptions options = {}, WorkOptions how = {}) {
    auto node = Node::open_with(runtime,
                                {.directory = log.directory,
                                 .listen = log.listen,
                                 .leads_tasks = false,
                                 .log = log,
                                 .opens_socket = false},
                                {});
    if (!node) return nullptr;
    auto program = std::make_unique<Program>(*std::move(node));
    how.member = "copy-" + std::to_string(index);
    program->functions =
        Functions::open(program->node.open_work(how).value(), std::move(options)).value();
    program->tallies = Actors<Tally>::open(*program->functions, "tally", {.count = 4},
                                           Method{"add", &Tally::add}, Method{"read", &Tally::read})
                           .value();
    return program;
  }
  const Functions* operator->() const { return &*functions; }

  Node node;
  std::optional<Functions> functions{};
  std::optional<Actors<Tally>> tallies{};
};

// Completes after that time, unless the process dies.
inline Op<void> delay_on(testing::Node& machine, Duration time) {
  const auto done = std::make_shared<Promise<void>>();
  auto op = done->op();
  machine.after(time, [done] { done->complete({}); });
  return op;
}

}  // namespace cluster::test
