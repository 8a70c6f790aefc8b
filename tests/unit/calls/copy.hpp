// A copy of a program on a simulated node. It offers shards, and lets tests add handlers.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "cluster/node.hpp"
#include "cluster/testing.hpp"

namespace cluster::test {

using namespace std::chrono_literals;

inline std::string name_of_copy(std::size_t index) { return "copy-" + std::to_string(index); }

// Completes after that time, unless the process dies.
inline Op<void> pause_on(testing::Node& machine, Duration time) {
  const auto done = std::make_shared<Promise<void>>();
  auto op = done->op();
  machine.after(time, [done] { done->complete({}); });
  return op;
}

struct Copy {
  // Returns null if the node cannot be opened. The lease is shorter than the simulated pauses.
  static std::unique_ptr<Copy> open(testing::Node& machine, const WorkSpec& spec,
                                    const WorkHandlers& handlers,
                                    WorkOptions how = {.ttl = 800ms}) {
    const LogOptions log = machine.log_options();
    const NodeOptions options{.directory = log.directory,
                              .listen = log.listen,
                              .leads_tasks = false,
                              .log = log,
                              .opens_socket = false};
    auto node = Node::open_with(machine.runtime(), options, {});
    if (!node) return nullptr;
    auto copy = std::make_unique<Copy>(*std::move(node));
    how.member = name_of_copy(machine.index());
    copy->work = copy->node.open_work(std::move(how)).value();
    copy->shards = copy->work->provide("shard", spec, handlers).value();
    return copy;
  }

  Node node;
  std::optional<Work> work{};
  std::optional<WorkKind> shards{};
};

}  // namespace cluster::test
