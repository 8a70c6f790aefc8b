// link: cluster::dns
// runs: 20000
// Reads arbitrary bytes as the digests in an agent's request, and as a bucket from the leader.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "agentlib/network/dns/discovery_view.hpp"
#include "base/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace cluster;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (const auto known = wire::parse_known_topics(text)) {
    CLUSTER_CHECK(wire::parse_known_topics(wire::known_topics_text(*known)).value() == *known,
                  "digests survive their text");
  }
  dns::DiscoveryView view;
  const wire::DiscoveryUpdate update{.buckets = {{.topic = 1, .digest = 1, .rows = Bytes(text)}}};
  if (!view.apply(update)) return 0;
  const auto again = view.apply(update);
  CLUSTER_CHECK(again && again->changed.empty() && again->network.empty(),
                "the same bucket changes nothing");
  CLUSTER_CHECK(view.apply({.dropped = {{1}}}).has_value(), "a topic can be dropped");
  return 0;
}
