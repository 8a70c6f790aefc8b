// Decides which job is placed next. Among jobs of equal precedence, the role with the smallest
// share comes first, and its jobs take turns, oldest first. A team's own classes and priorities
// decide only which of its jobs take part.
#pragma once

#include <cstddef>
#include <map>
#include <vector>

#include "master/jobs/round/parking.hpp"
#include "master/jobs/round/placer.hpp"

namespace cluster::jobs {

class Dispatcher {
 public:
  Dispatcher(Round& round, Chooser& chooser, Placer& placer, Parking& parking)
      : round_(round), parts_(round.parts), chooser_(chooser), placer_(placer), parking_(parking) {}

  // Places the instances for which room is kept (held/kept_rooms.hpp). They come before all others.
  void serve_restarts();
  void serve_all();
  // True if instances wait because too many launches are in progress, or the round took too long.
  bool is_limited() const { return is_limited_; }

 private:
  struct RoleQueue;
  class LaterQueues;

  void use_kept_rooms(const StageKey&);
  void serve(std::vector<RoleQueue>&);
  void sweep(std::vector<RoleQueue>&);
  bool place_next(const JobQueueKey&);

  Round& round_;
  Parts& parts_;
  Chooser& chooser_;
  Placer& placer_;
  Parking& parking_;
  // The stages of which more may be placed, the first one last. Launches only make them fewer.
  std::map<JobQueueKey, std::vector<std::size_t>> open_;
  bool is_limited_ = false;
};

}  // namespace cluster::jobs
