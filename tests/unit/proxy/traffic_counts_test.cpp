// Tests how connections to services are counted.
#include "agentlib/network/proxy/traffic_counts.hpp"

#include "tests/catch.hpp"

namespace cluster::proxy {

TEST_CASE("traffic is what the counters have gained within five minutes", "[proxy][traffic]") {
  using namespace std::chrono_literals;
  const TrafficCounts::Time start{};
  TrafficCounts counts;

  counts.add(start, "haproxy", {{"db", {100, 10}}});
  CHECK(counts.lines(start).empty());

  counts.add(start + 1min, "haproxy", {{"db", {107, 11}}, {"web", {1, 0}}});
  counts.add(start + 2min, "haproxy", {{"db", {3, 0}}, {"web", {1, 0}}});  // After a reload.
  CHECK(counts.lines(start + 2min) == "db 10 1\nweb 1 0\n");
  CHECK(counts.lines(start + 6min) == "db 3 0\n");
}

}  // namespace cluster::proxy
