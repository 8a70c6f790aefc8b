#include <string>

#include "cluster/c.h"
#include "tests/catch.hpp"

TEST_CASE("an allocator's offers stay valid while C code returns them", "[c_api][allocator]") {
  cluster_allocator* allocator = nullptr;
  REQUIRE(cluster_allocator_open(nullptr, &allocator) == CLUSTER_OK);
  cluster_allocator_add_agent(allocator, "a", "cpus:4");
  cluster_allocator_add_framework(allocator, "f", "eng");

  cluster_rows rows{};
  CHECK(cluster_allocator_allocate(allocator, 0, nullptr) == CLUSTER_E_INVALID_ARGUMENT);
  CHECK(cluster_allocator_allocate(nullptr, 0, &rows) == CLUSTER_E_INVALID_ARGUMENT);
  REQUIRE(cluster_allocator_allocate(allocator, 0, &rows) == CLUSTER_OK);
  REQUIRE(rows.item_count == 1);
  const auto* offer = static_cast<const cluster_allocation*>(rows.items);
  cluster_claim unused = CLUSTER_CLAIM_INIT;
  unused.framework = offer->framework;
  unused.agent = offer->agent;
  unused.resources = "cpus:3";
  CHECK(cluster_allocator_claim(allocator, &unused, 0, nullptr) == CLUSTER_E_INSUFFICIENT);
  CHECK(cluster_allocator_recover(allocator, nullptr, 0) == CLUSTER_E_INVALID_ARGUMENT);
  CHECK(cluster_allocator_recover(allocator, &unused, INT64_MAX) == CLUSTER_OK);

  const char* available = "";
  CHECK(cluster_allocator_available(allocator, offer->agent, &available) == CLUSTER_OK);
  CHECK(std::string(available) == "cpus:3");
  CHECK(std::string(offer->resources) == "cpus:4");
  cluster_allocator_close(allocator);
}
