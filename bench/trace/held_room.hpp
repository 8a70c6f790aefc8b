// Measures what held room costs, by running the jobs of a trace with the masters' job scheduler.
#pragma once

#include <cstddef>
#include <vector>

namespace bench {

struct HadoopJob {
  int submitted = 0;  // In seconds.
  std::size_t role = 0;
  std::size_t tasks = 0;  // Each takes one CPU for a minute.
};

// Replays the first hours without and with held room, and prints one line of JSON for each.
void compare_held_room(const std::vector<HadoopJob>&, int hours);

}  // namespace bench
