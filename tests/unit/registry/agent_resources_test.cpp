// Tests resources with their reservations, and what operations make of them.
#include "api/model/agent_resources.hpp"

#include "tests/catch.hpp"
#include "tests/unit/registry/commands.hpp"

using namespace cluster;
using namespace cluster::test;
using Catch::Contains;

TEST_CASE("operations move resources between reservations, and volumes keep their disk",
          "[registry][holdings]") {
  AgentResources resources{.unreserved = disk(10)};
  const auto perform = [&](OperationRecord::Kind kind, const char* roles, std::int64_t size) {
    return resources.perform(
        {.kind = kind,
         .reservation = {holders(roles), disk(size)},
         .volume = {.id = VolumeId("v"), .holders = holders(roles), .disk = Scalar::whole(size)}});
  };
  using Kind = OperationRecord::Kind;

  CHECK(perform(Kind::reserve, "eng", 6) == "");
  CHECK(perform(Kind::reserve, "eng/web", 4) == "");
  CHECK(resources.unreserved == disk(4));
  CHECK(resources.reserved ==
        std::vector<Reservation>{{holders("eng"), disk(2)}, {holders("eng/web"), disk(4)}});
  CHECK(perform(Kind::create_volume, "eng/web", 3) == "");
  const AgentResources before = resources;
  CHECK_THAT(perform(Kind::create_volume, "eng/web", 1), Contains("already"));
  CHECK_THAT(perform(Kind::unreserve, "eng/web", 4), Contains("is reserved for eng/web: disk:1"));
  CHECK_THAT(perform(Kind::reserve, "ops", 5), Contains("what is not reserved: disk:4"));
  CHECK(resources == before);

  CHECK(perform(Kind::destroy_volume, "eng/web", 3) == "");
  CHECK(perform(Kind::unreserve, "eng/web", 4) == "");
  CHECK(perform(Kind::unreserve, "eng", 6) == "");
  CHECK(resources == AgentResources{.unreserved = disk(10)});
}

TEST_CASE("a volume gets more disk of its reservation, or gives some back",
          "[registry][holdings]") {
  AgentResources resources{
      .reserved = {{holders("eng"), disk(4)}},
      .volumes = {{.id = VolumeId("v"), .holders = holders("eng"), .disk = Scalar::whole(6)}}};
  const auto resize = [&](OperationRecord::Kind kind, std::int64_t from, std::int64_t by) {
    return resources.perform({.kind = kind,
                              .reservation = {holders("eng"), disk(by)},
                              .volume = {.id = VolumeId("v"), .disk = Scalar::whole(from)}});
  };
  using Kind = OperationRecord::Kind;
  CHECK_THAT(resize(Kind::grow_volume, 6, 5), Contains("more than is left"));
  CHECK(resize(Kind::grow_volume, 6, 3) == "");
  CHECK(resources.volumes[0].disk == Scalar::whole(9));
  CHECK(resources.reserved[0].resources == disk(1));
  CHECK(resize(Kind::grow_volume, 6, 1) == "the volume has 9 MiB, not 6");  // Not twice.
  CHECK(resize(Kind::shrink_volume, 9, 9) == "a volume keeps more than 0 MiB");
  CHECK(resize(Kind::shrink_volume, 9, 8) == "");
  CHECK(resources.reserved[0].resources == disk(9));
}

TEST_CASE("a part is taken completely or not at all", "[registry][holdings]") {
  AgentResources resources{.unreserved = disk(4),
                           .reserved = {{holders("eng"), disk(2)}},
                           .volumes = {{.id = VolumeId("v"), .holders = holders("eng")}}};
  const AgentResources before = resources;
  AgentResources part{.unreserved = disk(1), .reserved = {{holders("eng"), disk(3)}}};
  CHECK_THAT(resources.take(part), Contains("reserved for eng"));
  part = {.unreserved = disk(1), .volumes = {{.id = VolumeId("w")}}};
  CHECK(resources.take(part) == "there is no volume w");
  CHECK(resources == before);

  part = {.unreserved = disk(1),
          .reserved = {{holders("eng"), disk(2)}},
          .volumes = {{.id = VolumeId("v")}}};
  CHECK(resources.take(part) == "");
  CHECK(resources == AgentResources{.unreserved = disk(3)});
  resources.add(before);
  CHECK(resources.total() == disk(9));
}
