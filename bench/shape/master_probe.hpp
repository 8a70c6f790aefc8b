// Sets up the masters' processes as `cluster master` does, and observes them through shared memory.
#pragma once

#include <cstdint>
#include <string>

#include "bench/query/pause_probe.hpp"
#include "cluster/node.hpp"

namespace bench {

void set_up_probed_master(cluster::Runtime&, cluster::NodeOptions&);

class MasterProbe {
 public:
  // Starts measuring the pauses of the running master that has this directory.
  explicit MasterProbe(const std::string& directory);

  // Returns the longest time between two turns of a timer of 5 ms, since the last call.
  Pause take_pause();
  // Reads a whole page from the master's HTTP port, or ends the program.
  void fetch(const std::string& path, const std::string& token) const;

  struct Readings;

 private:
  Readings* readings_;
};

}  // namespace bench
