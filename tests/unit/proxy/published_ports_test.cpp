// Tests the settings, routes and rules of published ports.
#include "agentlib/network/proxy/published/port_rules.hpp"
#include "base/task/setting_checks.hpp"
#include "base/task/task_ports.hpp"
#include "tests/catch.hpp"
#include "tests/unit/proxy/task_rows.hpp"

namespace cluster::proxy {

TEST_CASE("a published port has both versions, at the newer one's address", "[proxy][publish]") {
  std::vector rows{task_row("web", 2), task_row("web", 3)};
  rows[0].publish = {{.port = 3000, .target = 80}};
  rows[1].publish = {{.address = "127.0.0.1", .port = 3000, .target = 81}};
  rows[1].version = 2;
  RouteTable routes(kernel_vantage());
  routes.update({.rows = {rows[0]}});
  CHECK_THAT(published_port_rules("t", routes.published()),
             Catch::Contains("tcp dport 3000 ") && Catch::Contains("{ 0 : 10.112.0.2 . 80 }"));

  routes.update({.rows = rows});
  CHECK(routes.published() ==
        std::vector<PublishedRoute>{{.service = "web",
                                     .port = rows[1].publish[0],
                                     .targets = {{"10.112.0.2", 80}, {"10.112.0.3", 81}},
                                     .is_direct = true}});
  CHECK(published_port_rules("t", routes.published()).empty());

  routes.update({.is_change = true, .changed = {"web"}});
  CHECK(routes.published().empty());
}

TEST_CASE("a port without a number gets one from the service's name", "[proxy][publish]") {
  const NetworkSettings network{.publish = {{.target = 80}, {.target = 10080}}};
  const auto ports = published_ports_of("a", network);
  CHECK(ports[0].port == 22300);
  CHECK(ports[1].port == 22301);
  CHECK(published_ports_of("shop~a", network) != ports);
}

TEST_CASE("wrong aliases and published ports are refused", "[proxy][publish]") {
  const auto problem = [](NetworkSettings network) {
    network.mode = NetworkMode::cluster;
    return rules::problem_of_service_names(network);
  };
  using Catch::Contains;
  CHECK(problem({.publish = {{"10.0.0.1", 80, 80}, {"10.0.0.2", 80, 80}, {"", 80, 80, "udp"}}})
            .empty());
  CHECK_THAT(problem({.publish = {{"10.0.0.1", 80, 80}, {"", 80, 81}}}),
             Contains("[1] repeats port 80/tcp"));
  for (const char* address : {"localhost", "::1", "10.0.0", "10.0.0.256", "10.0.0.01"}) {
    CHECK_THAT(problem({.publish = {{address, 80, 80}}}), Contains("write an IPv4 address"));
  }
  CHECK_THAT(problem({.publish = {{.port = 80}}}), Contains("target is missing"));
  for (const char* name : {"", "a..b", "shop~db", "a b", "LocalHost"}) {
    CHECK_THAT(problem({.aliases = {{.name = name}}}), Contains("write a host name"));
  }
  CHECK_THAT(rules::problem_of_service_names({.search = {"lan"}}), Contains("needs network.mode"));
}

}  // namespace cluster::proxy
