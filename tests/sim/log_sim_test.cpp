// The log under seeded faults: seeds that have failed before and a few others, and a test that the
// checker detects errors.
#include <fstream>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "sim/log_run.hpp"
#include "sim/paths.hpp"
#include "tests/catch.hpp"

using namespace cluster::sim;

namespace {

// A line begins with a seed, after the name of its workload unless that is the log.
std::vector<LogRunOptions> histories_that_failed() {
  std::vector<LogRunOptions> histories;
  std::ifstream in(CLUSTER_SEEDS);
  for (std::string line; std::getline(in, line);) {
    std::istringstream words(line);
    std::string first;
    words >> first;
    if (first.empty() || first == "#") continue;
    LogRunOptions history;
    if (auto workload = parse_workload(first)) {
      history.workload = *workload;
      words >> first;
    }
    history.seed = std::stoull(first);
    histories.push_back(history);
  }
  return histories;
}

// Returns the first of 200 seeds in which the checker notices the disks' errors, or 0.
std::uint64_t seed_that_notices(LogRunOptions options) {
  for (options.seed = 1; options.seed <= 200; ++options.seed) {
    LogRunResult result = run_log(options);
    if (result.violation.empty()) continue;
    WARN("noticed at seed " << options.seed << ": " << result.violation);
    return options.seed;
  }
  return 0;
}

}  // namespace

TEST_CASE("all seeds that ever failed pass", "[sim]") {
  REQUIRE(histories_that_failed().size() >= 5);
  for (const LogRunOptions& history : histories_that_failed()) {
    INFO("cluster sim --workload " << to_string(history.workload) << " --seeds " << history.seed);
    CHECK(run_log(history).violation == "");
  }
}

TEST_CASE("seeds beyond those of every check pass, and things happen in them", "[sim]") {
  std::uint64_t acknowledged = 0, crashes = 0, terms = 0;
  for (std::uint64_t seed = 100'001; seed <= 100'020; ++seed) {
    INFO("seed " << seed);
    LogRunResult result = run_log({.seed = seed});
    CHECK(result.violation == "");
    acknowledged += result.acknowledged;
    crashes += result.crashes;
    terms += result.terms;
  }
  CHECK(acknowledged > 1000);
  CHECK(crashes > 10);
  CHECK(terms > 20);
}

TEST_CASE("within 200 seeds each rare path is taken", "[sim]") {
  Coverage paths;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) paths.add(run_log({.seed = seed}).coverage);

  CHECK(paths.missing(rare_paths(WorkloadKind::log)) == Paths());
  CHECK(paths.of("a history too hard to check") < 10);
}

TEST_CASE("the log survives the faults that only later seeds have", "[sim]") {
  Coverage paths;
  for (std::uint64_t seed = harder_seeds; seed < harder_seeds + 100; ++seed) {
    INFO("seed " << seed << ": cluster sim --seeds " << seed);
    const LogRunResult result = run_log({.seed = seed});
    CHECK(result.violation == "");
    paths.add(result.coverage);
  }
  CHECK(paths.missing(harder_paths(WorkloadKind::log)) == Paths());
}

TEST_CASE("a summary names the paths that were never taken", "[sim]") {
  LogRunTotals totals;
  for (const std::string_view path : rare_paths(WorkloadKind::volumes)) {
    totals.paths.count(path, path == "a move was failed" ? 0 : 2);
  }
  totals.paths.count("a wall clock jumped");

  const std::vector<std::string> lines = totals.lines(WorkloadKind::volumes);

  CHECK(std::vector(lines.end() - 5, lines.end()) ==
        std::vector<std::string>{"  2  an instance returned to its data",
                                 "paths never taken:", "  a move was failed",
                                 "paths never taken, which need seeds from 2000000000 on:",
                                 "  a disk failed during a snapshot"});
}

TEST_CASE("log lines name their time and their process, and do not change the history", "[sim]") {
  struct Parts final : cluster::LogSink {
    void write(const cluster::LogLine& line) override { all.emplace(line.part); }
    std::set<std::string> all;
  };
  for (const WorkloadKind kind : all_workloads) {
    INFO(to_string(kind));
    Parts parts;

    const LogRunResult result = run_log({.seed = 3, .workload = kind, .log_sink = &parts});

    CHECK(result.fingerprint == run_log({.seed = 3, .workload = kind}).fingerprint);
    REQUIRE_FALSE(parts.all.empty());
    CHECK_THAT(*parts.all.begin(), Catch::Matches("[0-9]+ (member |master-|agent-|framework).*"));
  }
}

TEST_CASE("the same seed gives the same history, and another seed another", "[sim]") {
  LogRunResult first = run_log({.seed = 11});
  LogRunResult again = run_log({.seed = 11});
  LogRunResult other = run_log({.seed = 12});

  CHECK(first.fingerprint == again.fingerprint);
  CHECK(first.steps == again.steps);
  CHECK(first.fingerprint != other.fingerprint);
}

TEST_CASE("disks that forget promises are noticed within 200 seeds", "[sim]") {
  CHECK(seed_that_notices({.forget_promises = true}) != 0);
}

TEST_CASE("disks that lose what they called durable are noticed within 200 seeds", "[sim]") {
  CHECK(seed_that_notices({.lose_last_group = true}) != 0);
}
