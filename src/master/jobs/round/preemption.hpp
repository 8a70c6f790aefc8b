// Decides which waiting stages may preempt tasks, and where. held/room_maker.hpp chooses the
// victims.
#pragma once

#include <optional>

#include "master/jobs/round/parking.hpp"

namespace cluster::jobs {

class Preemption {
 public:
  Preemption(Round& round, const Parking& parking)
      : round_(round), parts_(round.parts), parking_(parking) {}

  // Ends less important tasks for the instances that have found no place.
  void make_room();

 private:
  std::optional<Time> pause_of_class(const JobTurns::Class&, const JobQueueKey&) const;
  bool make_room_for(const StageKey&);
  void take_kept_rooms(const StageKey&, StageAgents&);

  Round& round_;
  Parts& parts_;
  const Parking& parking_;
};

}  // namespace cluster::jobs
