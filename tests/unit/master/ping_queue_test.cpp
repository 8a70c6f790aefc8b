// Tests how the leader spreads its pings.
#include "master/ping_queue.hpp"

#include "tests/catch.hpp"

namespace cluster::master {
namespace {

TEST_CASE("5,000 agents are pinged in small bursts within half of the interval",
          "[master][pings]") {
  PingQueue pings(std::chrono::seconds(1));
  for (std::uint64_t id = 1; id <= 5000; ++id) pings.add(runtime::SessionId(id));
  const Time half = Time() + std::chrono::milliseconds(500);
  std::size_t sent = pings.take_due(Time()).size();
  CHECK(sent == PingQueue::burst_max);

  SECTION("by a punctual leader") {
    while (pings.deadline() <= half) {
      const std::size_t burst = pings.take_due(pings.deadline()).size();
      CHECK(burst <= PingQueue::burst_max);
      sent += burst;
    }
  }
  SECTION("by a late one") { sent += pings.take_due(half).size(); }

  CHECK(sent == 5000);
  CHECK(pings.deadline() == time_never);
}

}  // namespace
}  // namespace cluster::master
