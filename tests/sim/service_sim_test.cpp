// Services under seeded faults. The seed of a failure can be run alone:
// cluster sim --workload services --seeds N, or --workload volumes
#include <fstream>
#include <sstream>
#include <string>

#include "sim/log_run.hpp"
#include "sim/paths.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using namespace cluster::sim;

namespace {

// Runs the seeds that have ever failed, and the first ones. Returns the paths that they took.
Coverage run_service_seeds(WorkloadKind kind, std::uint64_t count) {
  Coverage paths;
  const auto run = [&](std::uint64_t seed) {
    INFO("seed " << seed << ": cluster sim --workload " << to_string(kind) << " --seeds " << seed);
    const LogRunResult result = run_log({.seed = seed, .workload = kind});
    CHECK(result.violation == "");
    paths.add(result.coverage);
  };
  std::ifstream in(CLUSTER_SEEDS);
  for (std::string line; std::getline(in, line);) {
    std::istringstream words(line);
    std::string workload;
    std::uint64_t seed = 0;
    if (words >> workload >> seed && workload == to_string(kind)) run(seed);
  }
  for (std::uint64_t seed = 1; seed <= count; ++seed) run(seed);
  return paths;
}

}  // namespace

TEST_CASE("deployments end and leave enough instances, whatever fails in 40 seeds",
          "[sim][services]") {
  const Coverage paths = run_service_seeds(WorkloadKind::services, 40);
  CHECK(paths.missing(rare_paths(WorkloadKind::services)) == Paths());
}

TEST_CASE("a volume has one writer, and an instance returns to its data, in 100 seeds",
          "[sim][volumes]") {
  const Coverage paths = run_service_seeds(WorkloadKind::volumes, 100);
  CHECK(paths.missing(rare_paths(WorkloadKind::volumes)) == Paths());
}

TEST_CASE("restart policies hold, and a volume's name leads to one agent, in 30 seeds",
          "[sim][applications]") {
  const Coverage paths = run_service_seeds(WorkloadKind::applications, 30);
  CHECK(paths.missing(rare_paths(WorkloadKind::applications)) == Paths());
}

TEST_CASE("all features keep their promises together, and each is used, in 12 seeds",
          "[sim][combined]") {
  const Coverage paths = run_service_seeds(WorkloadKind::combined, 12);
  CHECK(paths.missing(rare_paths(WorkloadKind::combined)) == Paths());
}

TEST_CASE("a seed of all features has the same history each time", "[sim][combined]") {
  const LogRunOptions options{.seed = 1, .workload = WorkloadKind::combined};
  CHECK(run_log(options).fingerprint == run_log(options).fingerprint);
}
