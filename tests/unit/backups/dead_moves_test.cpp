#include "master/controllers/volume_backups/dead_moves.hpp"

#include "api/model/volume_set.hpp"
#include "tests/unit/planner/world.hpp"

namespace cluster::protection {
namespace {

TEST_CASE_METHOD(planner::PlannerWorld,
                 "the copy of a dead move stays until its volume is restored", "[backups]") {
  for (const char* agent : {"a", "b"}) add(agent);
  const std::string volume = "db.0.data";
  master::VolumeReports inventory;
  inventory.set(AgentId("b"), to_json(VolumeReport{.incoming = {{volume, 7}}}));
  const auto discards = [&](const std::string& id, std::uint64_t restored) {
    const VolumeCopy copy{.identity = {.id = id, .generation = 2}, .exists = true};
    inventory.set(AgentId("a"), to_json(VolumeReport{.copies = {{volume, copy}}}));
    return discards_of_dead_moves(
        {state, inventory},
        {.volume = volume, .identity = {.id = "1"}, .agent = "a", .restored = restored});
  };

  CHECK(discards("1", 0).empty());
  CHECK(discards("empty-successor", 2).empty());
  CHECK(discards("1", 2).at(AgentId("b")).move == 7);

  if (GENERATE(true, false)) {
    apply(documents::volumes.write(
        "db", {.service = "db", .moves = {{.number = 7, .from = "a", .to = "b"}}}, 0));
  } else {
    apply(documents::evacuations.write("a", {.sets = {{.volumes = {volume}}}}, 0));
  }
  CHECK(discards("1", 2).empty());
}

}  // namespace
}  // namespace cluster::protection
