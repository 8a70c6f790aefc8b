// Proposals under seeded faults, with states in memory and on disk.
#include "sim/log_run.hpp"
#include "sim/paths.hpp"
#include "tests/catch.hpp"

using namespace cluster::sim;

TEST_CASE("proposals are applied exactly once under all faults", "[sim][proposals]") {
  Coverage paths;
  for (const std::uint64_t first : {std::uint64_t{1}, harder_seeds}) {
    for (std::uint64_t seed = first; seed < first + 50; ++seed) {
      INFO("cluster sim --workload proposals --seeds " << seed);
      const LogRunResult result = run_log({.seed = seed, .workload = WorkloadKind::proposals});
      CHECK(result.violation == "");
      paths.add(result.coverage);
    }
  }
  CHECK(paths.missing(rare_paths(WorkloadKind::proposals)) == Paths());
}
