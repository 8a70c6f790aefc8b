// Tests which certificates an ingress orders, and when.
#include "agentlib/network/proxy/ingress/acme_plan.hpp"

#include <chrono>

#include "tests/catch.hpp"

namespace cluster::proxy {

TEST_CASE("only hosts that a CA can validate and that have no certificate are ordered",
          "[proxy][ingress]") {
  const std::vector<IngressService> routes = {
      {.name = "a",
       .expose = {.hosts = {"Shop.example.org", "*.example.org", "10.0.0.1", "a.localhost",
                            "intranet", "own.example.org", "a.example.net", "b.a.example.net"}}},
      {.name = "a", .expose = {.hosts = {"internal.example.org"}}, .state = RouteState::hidden}};
  CHECK(acme_hosts(routes, {"own.example.org", "*.example.net"}) ==
        std::set<std::string>{"shop.example.org", "b.a.example.net"});
}

TEST_CASE("a host is absent if only fenced projects have it", "[proxy][ingress]") {
  const std::vector<IngressService> routes = {
      {.name = "shop~a", .expose = {.hosts = {"Shop.test", "both.test"}}, .is_fenced = true},
      {.name = "b", .expose = {.hosts = {"both.test"}}}};
  CHECK(absent_hosts(routes) == std::set<std::string>{"shop.test"});
}

TEST_CASE("a renewal is due after two thirds of the lifetime, and comes first",
          "[proxy][ingress]") {
  const auto day = [](int number) { return WallTime(std::chrono::days(number)); };
  std::vector<AcmeHost> hosts = {{.name = "failing", .attempts = 3},
                                 {.name = "new"},
                                 {.name = "old", .certificate = net::Validity{day(0), day(90)}}};
  CHECK(next_order(hosts, day(59)) == &hosts[1]);
  CHECK(next_order(hosts, day(60)) == &hosts[2]);
}

TEST_CASE("a failing host is ordered five times in the first hour, and never given up",
          "[proxy][ingress]") {
  std::vector<AcmeHost> hosts = {{.name = "failing"}};
  for (WallTime now; now < WallTime(std::chrono::hours(1)); now += std::chrono::seconds(10)) {
    if (next_order(hosts, now) == nullptr) continue;
    ++hosts[0].attempts;
    hosts[0].attempted_at = now;
  }
  CHECK(hosts[0].attempts == 5);
  hosts[0].attempts = 1000;
  CHECK(next_order(hosts, WallTime(std::chrono::hours(6))) != nullptr);
}

}  // namespace cluster::proxy
