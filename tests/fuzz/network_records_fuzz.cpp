// link: cluster::proxy
// Reads arbitrary text as the counters of HAProxy and nft, and as the records for `allow_from`.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "agentlib/guard/guard_records.hpp"
#include "agentlib/network/proxy/traffic_counts.hpp"
#include "base/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace cluster;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  proxy::read_haproxy_counters(text);
  proxy::read_kernel_counters(text);
  agentlib::decode_guard_setup(text);
  agentlib::decode_guarded_task(text);
  const agentlib::GuardPlaces places = agentlib::decode_guard_places(text);
  const auto is_plain = [](const std::string& address) {
    return address.find_first_not_of("0123456789abcdefABCDEF.:") == address.npos;
  };
  for (const std::string& address : places.addresses) {
    CLUSTER_CHECK(is_plain(address), "only addresses get into the rules");
  }
  for (const auto& [address, port] : places.ports) {
    CLUSTER_CHECK(is_plain(address), "only addresses get into the rules");
  }
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  using namespace cluster::agentlib;
  return {
      "db:5432,FRONTEND,,,0,1,8000,3,0,0,0,0,0,,,\ndb:5432,BACKEND,0,0,0,1,800,3,0,0,0,0,,1,0\n",
      "elements = { 198.18.0.1 counter packets 2 bytes 120,\n198.18.0.2 counter packets 1 }",
      encode(GuardPlaces{.addresses = {"10.0.0.1"}, .ports = {{"fd00::1", 31000}}}),
      encode(GuardedTask{.name = "db", .allow_from = {"shop"}, .ports = {31000}})};
}
