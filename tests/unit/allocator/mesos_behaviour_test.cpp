// Behaviours from the tests of Mesos' allocator that the other files here do not examine.
// docs/concepts/allocator.md lists those that differ.
#include "tests/unit/allocator/fixture.hpp"

namespace cluster {

TEST_CASE("the frameworks of a role share its guarantee and its limit",
          "[allocator][quotas][mesos]") {
  Allocator allocator;
  const std::map<std::string, Scalar> quota = {{"cpus", Scalar::whole(4)}};
  allocator.set_quota("eng", {.guarantee = quota, .limit = quota});
  allocator.add_framework(framework("A"), "eng");
  allocator.add_framework(framework("B"), "eng");
  allocator.add_framework(framework("C"), "web");
  for (const char* id : {"s", "t", "u"}) allocator.add_agent(agent(id), bag("cpus:2"));
  CHECK(allocator.allocate(at(1)) ==
        Grants{grant("A", "s", "cpus:2"), grant("B", "t", "cpus:2"), grant("C", "u", "cpus:2")});
}

TEST_CASE("a quota does not concern resources that it does not list",
          "[allocator][quotas][mesos]") {
  Allocator allocator;
  const std::map<std::string, Scalar> quota = {{"cpus", Scalar::whole(2)}};
  allocator.set_quota("eng", {.guarantee = quota, .limit = quota});
  allocator.add_framework(framework("A"), "eng");
  allocator.add_agent(agent("s"), bag("cpus:3;mem:100;disk:50;ports:[1-9]"));
  CHECK(allocator.allocate(at(1)) == Grants{grant("A", "s", "cpus:2;mem:100;disk:50;ports:[1-9]")});
}

TEST_CASE("without its quota, nothing is kept for a role", "[allocator][quotas][mesos]") {
  Allocator allocator;
  allocator.set_quota("eng", {.guarantee = {{"cpus", Scalar::whole(2)}}, .limit = {}});
  allocator.add_framework(framework("A"), "web");
  allocator.add_agent(agent("s"), bag("cpus:2"));
  REQUIRE(allocator.allocate(at(1)).empty());
  allocator.set_quota("eng", {});
  CHECK(allocator.allocate(at(2)) == Grants{grant("A", "s", "cpus:2")});
}

TEST_CASE("an agent whose resources change is offered again to those who refused it",
          "[allocator][filters][mesos]") {
  Allocator allocator;
  allocator.add_framework(framework("A"), "*");
  allocator.add_agent(agent("s"), bag("cpus:4;revocable_cpus:2"));
  recover(allocator, allocator.allocate(at(1)).at(0), time_never);
  REQUIRE(allocator.allocate(at(2)).empty());
  allocator.add_agent(agent("s"), bag("cpus:3"));
  CHECK(allocator.allocate(at(3)) == Grants{grant("A", "s", "cpus:3")});
}

}  // namespace cluster
