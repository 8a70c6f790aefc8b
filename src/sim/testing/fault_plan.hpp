// Chooses which faults happen in a simulated cluster, and when.
#pragma once

#include <cstdint>

#include "cluster/testing.hpp"
#include "sim/fault_times.hpp"

namespace cluster::testing {

struct Machine;

class FaultPlan {
 public:
  // Returns the fault rates for this seed, at most `most`.
  static Faults drawn(const Faults& most, std::uint64_t seed);

  explicit FaultPlan(Cluster::Impl&);
  void begin(const Faults&);
  void end() { times_.end(); }

 private:
  Machine& any_machine();
  void crash();
  void cut();
  void fail_disk();

  Cluster::Impl& cluster_;
  sim::FaultTimes times_;
};

}  // namespace cluster::testing
