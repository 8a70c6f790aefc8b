// Finds out what a class of waiting jobs lacks, and which events may provide it
// (blocked_classes.hpp). A class is blocked only for a reason that holds for all its jobs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>

#include "master/jobs/round/round.hpp"

namespace cluster::jobs {

class Parking {
 public:
  explicit Parking(Round& round) : round_(round), parts_(round.parts) {}

  // Returns true, and records why, if no job of the class can get a place in the rest of the round.
  // `order` has just failed. A simple class may also be examined without an attempt.
  bool park(const JobTurns::Class&, const JobQueueKey& order, bool was_tried);
  // These parked classes get a place only if other tasks end.
  const std::map<JobClass, Blockage>& preempting() const { return preempting_; }

 private:
  bool add_blockage(const StageKey&, const JobClass&, bool was_tried, Blockage&);
  bool lacks_quota(const StageKey&, Blockage&) const;
  std::set<std::uint32_t> instances_to_try(const StageKey&) const;
  bool lacks_room_at_home(const StageKey&, Blockage&) const;
  bool lacks_places(const StageKey&, Blockage&);

  Round& round_;
  Parts& parts_;
  std::map<JobClass, Blockage> preempting_;
  std::map<JobClass, std::size_t> with_places_;  // `Round::placed` when some were found.
};

}  // namespace cluster::jobs
