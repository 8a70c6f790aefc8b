// Tests which stored images the agents are told to keep.
#include "api/wire/image_messages.hpp"
#include "tests/catch.hpp"
#include "tests/unit/operator/tool_world.hpp"

namespace cluster::operators::test {

TEST_CASE("an image without a job counts as used until its hold is released", "[operator]") {
  ToolWorld world;
  const std::string image = "cluster://web@sha256:" + std::string(64, 'a');

  for (const bool is_held : {true, false}) {
    world.ask(wire::HoldImage{"default", image, is_held});
    world.apply_requests();
    REQUIRE_FALSE(world.outcome());

    world.ask(wire::LocateImages{{image}});
    CHECK(world.response<wire::ImageLocations>().rows.front().is_used == is_held);
  }
}

}  // namespace cluster::operators::test
