// link: cluster::operator_core
// runs: 20000
// Reads arbitrary bytes as a series of updates from the leader, and applies them to a mirror.
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/check.hpp"
#include "master/operator/mirror/mirror_table.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace cluster;
  operators::MirrorTable table;
  // Small numbers make it likely that topics meet and digests add up.
  const auto next = [&]() -> std::uint8_t { return size == 0 ? 0 : data[--size] % 4; };
  const std::string names[] = {"", "*", "shop ", " shop blog"};
  while (size > 0) {
    wire::DiscoveryUpdate update{.digest = next()};
    wire::MirrorUpdate& more = update.mirror.emplace();
    if (next() == 0) update.unknown.push_back({next()});
    if (next() == 0) update.dropped.push_back({next()});
    for (int left = next(); left > 0; --left) {
      update.buckets.push_back({.topic = next(), .index = next(), .digest = next()});
      if (next() != 0) more.audiences.push_back({update.buckets.back().topic, {names[next()]}});
      more.agents.push_back({names[next()], names[next()]});
    }
    more.has_all_agents = next() == 0;
    const Result<bool> is_current = table.apply(update);
    const auto known = wire::parse_known_topics(table.sync_request().known).value();
    CLUSTER_CHECK(is_current.has_value() || known.empty(), "an error empties the table");
    for (const std::string& project : table.projects_for(AgentId(names[next()]))) {
      const auto pending = table.topics().update_for(table.topics().topics_for({&project}), known);
      CLUSTER_CHECK(pending.contents.empty(), "an agent with the same digests gets no buckets");
    }
  }
  return 0;
}
