// Tests choices in the event history on which masters of all releases must agree.
#include "master/state/event_rules.hpp"

#include "tests/catch.hpp"

namespace cluster::registry {

TEST_CASE("of equally noisy teams, the first by name loses its oldest event", "[events]") {
  ClusterState::Events events;
  std::uint64_t rows = 0;
  for (const char* role : {"d", "b", "e", "a", "f", "c"}) {
    for (int i = 0; i < 4; ++i) {
      events.insert({.key = std::to_string(++rows + 10),
                     .first = {.kind = "job_failed", .role = role, .job = "j"}});
    }
  }
  CHECK(events_to_evict(events, 1) == std::vector<std::string>{"23"});
}

}  // namespace cluster::registry
