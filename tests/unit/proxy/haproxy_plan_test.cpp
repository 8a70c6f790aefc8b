// Tests what HAProxy and the packet filter are told.
#include "agentlib/network/proxy/haproxy_plan.hpp"

#include <algorithm>

#include "agentlib/network/proxy/redirects.hpp"
#include "tests/catch.hpp"

namespace cluster::proxy {
namespace {

using Catch::Contains;

Listener db(std::vector<Target> targets) {
  return {.address = "127.64.0.1",
          .port = 65001,
          .route = {.service = "db", .port = 5432, .targets = std::move(targets)}};
}

const Target one{"10.0.0.1", 31000}, two{"10.0.0.2", 31000}, three{"10.0.0.3", 31000},
    four{"10.0.0.4", 31000};

std::ptrdiff_t lines_with(const std::string& text, const std::string& part) {
  std::ptrdiff_t count = 0;
  for (std::size_t at = text.find(part); at != text.npos; at = text.find(part, at + 1)) ++count;
  return count;
}

}  // namespace

TEST_CASE("the configuration has a section for each port of a service", "[proxy]") {
  HaproxyPlan plan;
  const std::string text =
      plan.configure({db({one, two})}, {.mark = "127.64.15.254:65000", .is_root = true, .id = "7"});
  CHECK_THAT(text, Contains("listen db:5432\n  bind 127.64.0.1:65001\n"
                            "  server s1 10.0.0.1:31000\n  server s2 10.0.0.2:31000\n"
                            "  server s3 127.0.0.1:1 disabled\n"));
  CHECK_THAT(text, Contains("bind 127.64.15.254:65000\n") && Contains("description 7\n") &&
                       Contains("uid 65534\n"));
}

TEST_CASE("instances may have addresses of IPv6", "[proxy]") {
  HaproxyPlan plan;
  CHECK_THAT(plan.configure({db({{"fd00::7", 31000}})}, {}),
             Contains("  server s1 [fd00::7]:31000\n"));
  CHECK(plan.change({db({{"fd00::8", 31000}})})
            .value()
            .starts_with("set server db:5432/s2 addr fd00::8 port 31000\n"));
}

TEST_CASE("a change of instances needs no new configuration", "[proxy]") {
  HaproxyPlan plan;
  plan.configure({db({one})}, {});
  // The new instance serves before the old one stops to.
  CHECK(plan.change({db({two})}) ==
        "set server db:5432/s2 addr 10.0.0.2 port 31000\nset server db:5432/s2 state ready\n"
        "set server db:5432/s1 state maint\n");
  CHECK(plan.change({db({two})}) == "");
  CHECK(plan.change({db({one, two, three})}).has_value());
  CHECK(plan.change({db({})}).value() ==
        "set server db:5432/s1 state maint\nset server db:5432/s2 state maint\n"
        "set server db:5432/s3 state maint\n");
}

TEST_CASE("more instances than there is room for, and other ports, need a new configuration",
          "[proxy]") {
  HaproxyPlan plan;
  plan.configure({db({one})}, {});
  CHECK_FALSE(plan.change({db({one, two, three, four})}));
  // A refused change has changed nothing.
  CHECK(plan.change({db({one})}) == "");
  Listener other = db({one});
  other.route.port = 5433;
  CHECK_FALSE(plan.change({other}));
  CHECK_FALSE(plan.change({db({one}), other}));
}

TEST_CASE("a section that listens somewhere else needs a new configuration", "[proxy]") {
  HaproxyPlan plan;
  Listener first = db({one}), second = db({two});
  second.route.port = 5433;
  second.port = 65002;
  plan.configure({first, second}, {});
  // The service has lost its first port, so the second one takes that place.
  first.route.targets.clear();
  second.port = 65001;
  CHECK_FALSE(plan.change({second, first}));
  plan.configure({second}, {});
  CHECK(plan.change({second}) == "");
}

TEST_CASE("a service that fails and starts again needs no new configuration", "[proxy]") {
  HaproxyPlan plan;
  plan.configure({db({one})}, {});
  CHECK(plan.change({}) == "");  // Other listeners stay as they are.
  CHECK(plan.change({db({})}) == "set server db:5432/s1 state maint\n");
  CHECK(plan.size() == 1);
  CHECK(plan.change({db({two})}) ==
        "set server db:5432/s1 addr 10.0.0.2 port 31000\nset server db:5432/s1 state ready\n");
}

TEST_CASE("the packet filter leads the usual port to that of HAProxy", "[proxy]") {
  const AddressBlock block = parse_block("198.18.16.0/20").value();
  Listener direct = db({});
  direct.port = direct.route.port;
  const std::string rules = redirect_rules(block, {db({one}), direct});
  CHECK(rules ==
        "*nat\n:CLUSTER-198.18.16.0 - [0:0]\n-A CLUSTER-198.18.16.0 -d 127.64.0.1 -p tcp --dport "
        "5432 -j DNAT --to-destination 127.64.0.1:65001\nCOMMIT\n");
  CHECK(lines_with(redirect_rules(block, {}), "-A") == 0);
}

}  // namespace cluster::proxy
