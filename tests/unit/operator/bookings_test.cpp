// Tests the requests that reserve agents for a role.
#include "api/lists/lists.hpp"
#include "tests/unit/operator/tool_world.hpp"

namespace cluster::operators::test {
namespace {

struct ReservingWorld : ToolWorld {
  ReservingWorld() {
    for (const char* id : {"a", "b"}) {
      apply(RegisterAgent{{.id = AgentId(id), .hostname = id, .total = resources("cpus:4")}});
    }
  }
  // Returns why it is refused; empty if it is not.
  std::string reserve(BookingRecord booking) {
    ask(wire::ChangeBookingRequest{.booking = std::move(booking)});
    apply_requests();
    const auto problem = outcome();
    return problem ? problem->context : "";
  }
  std::vector<BookingRecord> listed() {
    ask(wire::GetBookings{});
    return response<wire::BookingRows>().rows;
  }
};

}  // namespace

TEST_CASE("agents are reserved, listed and freed", "[operator][bookings]") {
  ReservingWorld world;
  const WallTime now = world.at.wall;
  const BookingRecord wish{.role = "eng/search", .until = now + 1h, .count = 1};
  CHECK(world.reserve(wish).empty());
  CHECK(world.reserve(wish).empty());
  auto rows = world.listed();
  REQUIRE(rows.size() == 2);
  CHECK(rows[0].name == "eng-search");
  CHECK(rows[1].name == "eng-search-2");
  CHECK(rows[0].agents != rows[1].agents);
  CHECK(rows[0].state == BookingState::active);
  CHECK(rows[0].made_by == "cluster:client:alice");
  CHECK_THAT(list_of(wire::BookingRows{rows}).table(), Catch::Contains("eng-search-2"));
  CHECK_THAT(world.reserve(wish), Catch::Contains("1 agent is wanted, and 0 can be reserved"));

  for (const char* name : {"eng-search", "eng-search-2"}) {
    world.ask(wire::ChangeBookingRequest{.booking = {.name = name}, .is_removal = true});
    world.apply_requests();
    CHECK_FALSE(world.outcome());
  }
  CHECK(world.listed().empty());
  world.ask(wire::ChangeBookingRequest{.booking = {.name = "eng-search"}, .is_removal = true});
  CHECK(world.outcome()->code == Errc::not_found);
}

TEST_CASE("a reservation that makes no sense is refused with the reason", "[operator][bookings]") {
  ReservingWorld world;
  const WallTime now = world.at.wall;
  using Catch::Contains;
  CHECK_THAT(world.reserve({.role = "eng", .count = 3}),
             Contains("3 agents are wanted, and 2 can be reserved"));
  CHECK_THAT(world.reserve({.role = "eng", .until = now - 1h, .count = 1}),
             Contains("in the past"));
  CHECK_THAT(world.reserve({.role = "eng", .from = now + 2h, .until = now + 1h, .count = 1}),
             Contains("end before it begins"));
  CHECK_THAT(world.reserve({.role = "eng"}), Contains("say how many agents"));
  CHECK_THAT(world.reserve({.role = "*", .count = 1}), Contains("'*' is everyone"));
  CHECK_THAT(world.reserve({.role = "eng", .resources = "cpus"}), Contains("the resources: "));
  CHECK_THAT(world.reserve({.role = "eng", .count = 1, .attributes = {{"rack", "a"}}}),
             Contains("no agent has an attribute rack"));

  world.apply(SetQuota{.role = "eng", .guarantee = {}, .limit = {{"cpus", Scalar::whole(3)}}});
  CHECK_THAT(world.reserve({.role = "eng/x", .count = 1}), Contains("eng is limited to cpus:3"));
  world.apply(SetQuota{.role = "ads", .guarantee = {{"cpus", Scalar::whole(5)}}, .limit = {}});
  CHECK_THAT(world.reserve({.role = "web", .count = 1}),
             Contains("guaranteed cpus:5, and only cpus:4 would be left"));
}

}  // namespace cluster::operators::test
