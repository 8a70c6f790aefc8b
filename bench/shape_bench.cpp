// Measures the leader of a cluster with many small objects; docs/reference/benchmarks.md has the
// method. Prints JSON lines.
#include <algorithm>
#include <charconv>
#include <cstdio>
#include <filesystem>
#include <string>
#include <vector>

#include "bench/run_directory.hpp"
#include "bench/service/cluster.hpp"
#include "bench/shape/growth.hpp"
#include "bench/shape/master_probe.hpp"
#include "bench/shape/scenario.hpp"
#include "bench/shape/workload.hpp"

namespace {

constexpr const char* usage =
    "usage:\n"
    "  shape_bench DIR services|waiting|groups AGENTS COUNT...\n"
    "      the cost of one change beside so many other objects; the counts must ascend\n"
    "  shape_bench DIR churn AGENTS\n"
    "      changes, queries and failures in a full cluster of at least 10 agents\n"
    "  shape_bench DIR failover AGENTS\n"
    "      only its failover; OPENSSL_CONF=bench/shape/p384.cnf makes handshakes expensive\n"
    "  shape_bench DIR plain AGENTS\n"
    "      the same without TLS and permissions\n"
    "  shape_bench DIR fill AGENTS PROJECTS\n"
    "      the cost of deploying these projects, each of which needs 10 agents";

std::uint32_t positive_number(const std::string& word) {
  std::uint32_t number = 0;
  const char* end = word.data() + word.size();
  if (std::from_chars(word.data(), end, number).ptr != end || number == 0)
    bench::give_up("'" + word + "' is not a positive number; " + usage);
  return number;
}

}  // namespace

int main(int argc, char** argv) {
  if (auto done = bench::run_role(argc, argv, bench::set_up_probed_master)) return *done;
  if (argc < 4) bench::give_up(usage);
  const std::string mode = argv[2];
  const std::uint32_t agents = positive_number(argv[3]);
  std::vector<std::uint32_t> counts;
  for (int i = 4; i < argc; ++i) counts.push_back(positive_number(argv[i]));
  const bool is_growth = (mode == "services" || mode == "waiting" || mode == "groups") &&
                         !counts.empty() &&
                         std::ranges::adjacent_find(counts, std::greater_equal<>()) == counts.end();
  const std::uint32_t projects_max = agents / bench::agents_per_project;
  const bool is_failover = mode == "failover" || mode == "plain";
  const bool is_churn = (mode == "churn" || is_failover) && counts.empty() && projects_max > 0;
  const bool is_fill = mode == "fill" && counts.size() == 1 && counts[0] <= projects_max;
  if (!is_growth && !is_churn && !is_fill) bench::give_up(usage);

  const std::string directory = bench::make_run_directory(argv[1], "shape_bench");
  bench::clean_up_on_signals(directory);
  bench::raise_file_limit();
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  if (!is_growth && mode != "plain") bench::use_tls();
  if (mode == "churn") bench::measure_churn(directory, agents);
  if (is_failover) bench::measure_failover(directory, agents);
  if (is_fill) bench::measure_fill(directory, agents, counts[0]);
  if (is_growth) bench::measure_growth(directory, mode, agents, counts);
  std::filesystem::remove_all(directory);
  return 0;
}
