#include "master/jobs/fit/place_watch.hpp"

#include "api/rules/spot.hpp"
#include "api/rules/stage_needs.hpp"

namespace cluster::jobs {
namespace {

JobSpec watched_part_of(const StageSpec& stage) {
  JobSpec job;
  StageSpec& part = job.stages.emplace_back();
  part.resources = stage.resources;
  part.settings.task_class = stage.settings.task_class;
  part.settings.role = stage.settings.role;
  part.settings.reserved = stage.settings.reserved;
  part.settings.network.ports = stage.settings.network.ports;
  for (const PlacementRule& one : stage.settings.placement) {
    using enum PlacementOperator;
    if (one.weight == 0 && (one.rule == is || one.rule == like || one.rule == unlike))
      part.settings.placement.push_back(one);
  }
  if (avoids_spot(stage.settings)) part.settings.placement.push_back(rule_against_spot());
  return job;
}

}  // namespace

PlaceWatch::PlaceWatch(const JobSpec& job, const WaitingStage& stage)
    : job_(watched_part_of(job.stages[stage.number])),
      wanted_(job.stages[stage.number].settings.gang ? stage.ready : 1),
      filters_(job_, 0) {
  filters_.set_needs(needs_of_stage(job, stage.number));
}

void PlaceWatch::update(const ClusterState& state, const Rooms& rooms, const AgentId& id) {
  if (const auto known = places_.extract(id)) sum_ -= known.mapped();
  const AgentRoom* room = rooms.find(id);
  if (room == nullptr) return;
  const Resources& free = room->free_for(job_.stages.front());
  if (!has_room_for(job_.stages.front(), free)) return;  // Most agents end here, without a lookup.
  const AgentRecord* agent = state.find(id);
  if (agent != nullptr &&
      filters_.judge({*agent, rooms.features_of(id), &free}, of_standing).fits())
    sum_ += places_[id] = capacity_for(job_.stages.front(), free);
}

}  // namespace cluster::jobs
