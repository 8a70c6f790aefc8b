// link: cluster::node
// runs: 2000
// Reads arbitrary bytes as a node.conf, and as an argument of `cluster node set`.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/check.hpp"
#include "cluster/node_settings.hpp"

using namespace cluster;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text(reinterpret_cast<const char*>(data), size);
  const auto parsed = NodeSettings::parse(text);
  NodeSettings settings = parsed ? *parsed : NodeSettings();
  if (!settings.change({text}) && !settings.validate()) return 0;
  const auto again = NodeSettings::parse(settings.to_string());
  CLUSTER_CHECK(again && *again == settings, "valid settings are read as they were written");
  CLUSTER_CHECK(settings.shown_values().size() == settings.values().size(), "all are shown");
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  return {"# note\n--port\n7001\n--no-agent\n--attribute=a=b\nc=d\n--logs-max=1GiB\n",
          "zk=zk://user:word@host:2181/mesos", "--offer-timeout=5m", "host-path=data:map-ids"};
}
