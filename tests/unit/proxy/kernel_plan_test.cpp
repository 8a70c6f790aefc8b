// Tests the rules with which the kernel leads clients of services.
#include "agentlib/network/proxy/kernel_plan.hpp"

#include "tests/catch.hpp"

namespace cluster::proxy {
namespace {

using Catch::Contains;

const Target first_target{"10.0.0.1", 31000}, second_target{"10.0.0.2", 31000},
    third_target{"10.0.0.3", 31000};
const AddressBlock kernel_block{.first = 198u << 24 | 18u << 16, .bits = 20};
const std::uint32_t kernel_address = kernel_block.first + 1;

KernelPlan::Routes led_db(std::vector<Target> targets, std::uint16_t proxy_port = 0) {
  return {
      {kernel_address, {{.port = 5432, .targets = std::move(targets), .proxy_port = proxy_port}}}};
}

std::string elements_in(const std::string& lines) {
  std::string text;
  for (std::size_t at = 0; at < lines.size();) {
    const std::size_t end = lines.find('\n', at);
    const std::string line = lines.substr(at, end - at);
    const std::size_t space = line.find(" element ip cluster-198.18.0.0 ");
    if (space != line.npos) text += line.substr(0, space) + " " + line.substr(space + 31) + "\n";
    at = end + 1;
  }
  return text;
}

}  // namespace

TEST_CASE("the table contains what was told before", "[proxy][kernel]") {
  KernelPlan plan(kernel_block);
  plan.change(led_db({first_target, second_target}, 65001));
  const std::string text = plan.configure();
  CHECK_THAT(text, Contains("table ip cluster-198.18.0.0\ndelete table ip cluster-198.18.0.0\n") &&
                       Contains("ip daddr 198.18.0.0/20 jump from-here") &&
                       Contains("dnat to 198.18.15.254:1\n") && Contains("numgen random mod 2 "));
  CHECK(elements_in(text) ==
        "add proxied { 198.18.0.1 . tcp . 5432 : 198.18.0.1 . 65001 }\n"
        "add services { 198.18.0.1 . tcp . 5432 : goto tcp-2 }\n"
        "add tcp-targets { 198.18.0.1 . tcp . 5432 . 0 : 10.0.0.1 . 31000, "
        "198.18.0.1 . tcp . 5432 . 1 : 10.0.0.2 . 31000 }\n");
  CHECK(plan.change(led_db({first_target, second_target}, 65001)).empty());
}

TEST_CASE("a change names only what differs", "[proxy][kernel]") {
  KernelPlan plan(kernel_block);
  plan.change(led_db({first_target, second_target}));
  // The instance that stays keeps its place.
  CHECK(plan.change(led_db({second_target, third_target})) ==
        "delete element ip cluster-198.18.0.0 tcp-targets { 198.18.0.1 . tcp . 5432 . 0 }\n"
        "add element ip cluster-198.18.0.0 tcp-targets "
        "{ 198.18.0.1 . tcp . 5432 . 0 : 10.0.0.3 . 31000 }\n");
  CHECK(elements_in(plan.change(led_db({}))) ==
        "delete services { 198.18.0.1 . tcp . 5432 }\n"
        "delete tcp-targets { 198.18.0.1 . tcp . 5432 . 0, 198.18.0.1 . tcp . 5432 . 1 }\n");
  CHECK(plan.change(led_db({})).empty());
  CHECK(plan.change({{kernel_address, {}}}).empty());
}

TEST_CASE("a port that is gone loses its targets, and others keep theirs", "[proxy][kernel]") {
  KernelPlan plan(kernel_block);
  plan.change({{kernel_address,
                {{.port = 53, .targets = {first_target}},
                 {.port = 53, .is_udp = true, .targets = {first_target}}}},
               {kernel_address + 1, {{.port = 80, .targets = {first_target}}}}});
  CHECK(elements_in(plan.change({{kernel_address, {{.port = 53, .targets = {first_target}}}}})) ==
        "delete services { 198.18.0.1 . udp . 53 }\n"
        "delete udp-targets { 198.18.0.1 . udp . 53 . 0 }\n");
  CHECK_THAT(plan.configure(), Contains("198.18.0.2 . tcp . 80 : goto tcp-1"));
}

}  // namespace cluster::proxy
