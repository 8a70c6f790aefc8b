// `cluster sim`: runs simulated histories of the log, of the registry on it, or of a whole cluster
// with its tasks, and checks them after each step. A seed determines each history.
#include <fmt/format.h>

#include <cstdio>
#include <limits>
#include <memory>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "base/random.hpp"
#include "base/text/parse.hpp"
#include "cli.hpp"
#include "daemon_log.hpp"
#include "history_file.hpp"
#include "input_file.hpp"
#include "sim/log_run.hpp"
#include "sim_processes.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct SimOptions {
  std::string seeds = "1..200";
  Duration new_seeds{};  // Runs seeds that were not run before for this time; 0: runs `seeds`.
  unsigned jobs = 1;     // The number of processes.
  std::string workload = "log";
  bool verbose = false;
};

// Parses "7" or "1..200", which includes both ends.
std::optional<std::pair<std::uint64_t, std::uint64_t>> parse_seeds(std::string_view text) {
  auto dots = text.find("..");
  auto first = to_number<std::uint64_t>(text.substr(0, dots));
  auto last =
      dots == std::string_view::npos ? first : to_number<std::uint64_t>(text.substr(dots + 2));
  if (!first || !last || *first > *last) return std::nullopt;
  return std::pair(*first, *last);
}

// Tests use small seeds, and so do people. Two searches that start at random almost never meet.
std::uint64_t random_first_seed() { return (std::uint64_t{1} << 40) + (system_random() >> 16); }

Result<SimPlan> plan_of(const SimOptions& options) {
  SimPlan plan{.jobs = options.jobs};
  if (options.new_seeds > Duration{}) {
    plan.first = random_first_seed();
    plan.last = std::numeric_limits<std::uint64_t>::max();
    plan.limit = options.new_seeds;
  } else if (auto seeds = parse_seeds(options.seeds)) {
    std::tie(plan.first, plan.last) = *seeds;
  } else {
    return Error{Errc::invalid_argument, "--seeds: '" + options.seeds +
                                             "' is no range; write A..B with A not after B, or one "
                                             "number"};
  }
  if (options.workload == "all") {
    plan.workloads = {std::begin(sim::all_workloads), std::end(sim::all_workloads)};
  } else if (auto workload = sim::parse_workload(options.workload)) {
    plan.workloads = {*workload};
  } else {
    return Error{Errc::invalid_argument,
                 "--workload: '" + options.workload +
                     "' is none; there are log, keys, tasks, services, "
                     "schedules, volumes, applications, proposals, combined and all"};
  }
  if (options.jobs < 1 || options.jobs > 256) {
    return Error{Errc::invalid_argument, "--jobs: a number from 1 to 256 is needed"};
  }
  return plan;
}

// Runs everything in this process, which suits a debugger.
SimTotals run_here(const SimPlan& plan) {
  SimTotals totals;
  for (sim::WorkloadKind workload : plan.workloads) {
    sim::LogRunOptions options = plan.options;
    options.workload = workload;
    totals[workload] = sim::run_log_seeds(plan.first, plan.last, 1, options, print_sim_line);
  }
  return totals;
}

int cmd_sim(const SimOptions& options) {
  auto plan = plan_of(options);
  if (!plan) return fail(plan.error());
  struct : LogSink {
    void write(const LogLine& line) override { std::fputs(timed_text(line).c_str(), stderr); }
  } sink;
  if (options.verbose) {
    plan->options.log_sink = &sink;
    plan->options.log_level = LogLevel::debug;
  }
  if (plan->limit) print_sim_line(fmt::format("runs new seeds from {} on", plan->first));
  const bool is_here = plan->jobs == 1 && !plan->limit;
  auto totals = is_here ? Result<SimTotals>(run_here(*plan)) : run_in_processes(*plan);
  if (!totals) return fail(totals.error());
  std::uint64_t failed = 0;
  for (const auto& [workload, some] : *totals) {
    if (totals->size() > 1) print_sim_line("workload " + std::string(to_string(workload)) + ":");
    for (const std::string& line : some.lines(workload)) print_sim_line(line);
    failed += some.failed();
  }
  return failed == 0 ? 0 : 1;
}

struct CheckHistoryOptions {
  std::string file;  // "-": standard input.
};

// Says whether the clients' operations in a file are linearizable, that is, whether they could have
// happened one at a time.
int cmd_check_history(const CheckHistoryOptions& options) {
  auto text = read_text(options.file);
  if (!text) return fail(text.error());
  if (text->find('{') == std::string::npos) {
    // An empty history must not count as a success, because the test harness may have failed to
    // write.
    return fail(Error{Errc::invalid_argument, file_name_of(options.file) + " has no operations"});
  }
  Result<HistoryFile> file = parse_history(*text);
  if (!file) {
    return fail(Error{file.error().code, file_name_of(options.file) + ": " + file.error().context});
  }
  std::size_t operations = file->registers.size() + file->logs.size();
  HistoryReport report = check_history(*file);
  switch (report.verdict) {
    case sim::HistoryVerdict::Kind::linearizable:
      std::printf("linearizable: %s\n", count_of(operations, "operation").c_str());
      return 0;
    case sim::HistoryVerdict::Kind::too_hard:
      std::printf("no verdict: the search grew too large; let values differ\n");
      return 3;
    case sim::HistoryVerdict::Kind::not_linearizable: break;
  }
  std::printf("not linearizable; the shortest beginning of which that is so:\n");
  for (const std::string& line : report.lines) std::printf("  %s\n", line.c_str());
  return 1;
}

}  // namespace

void add_sim(CliCommand program) {
  const auto options = std::make_shared<SimOptions>();
  const CliCommand command = program.add("sim", "Simulate clusters under faults, seed by seed",
                                         [options] { return cmd_sim(*options); });
  const CliOption seeds =
      command.option("--seeds", options->seeds, "One seed, or A..B with both ends included")
          .shows_default();
  command
      .duration("--new-seeds", options->new_seeds,
                "Run other seeds than ever before for this time, instead of --seeds",
                {.least = std::chrono::seconds(1)})
      .shows_default("")
      .excludes(seeds);
  command.number("--jobs", options->jobs, "Number of processes to run in parallel", 1, 1000)
      .shows_default();
  command
      .option("--workload", options->workload,
              "What to simulate: log (registers on the bare log), keys (the registry), tasks "
              "(masters, agents and frameworks), services (their deployments under faults), "
              "schedules (some days of nightly jobs), volumes (instances that move with their "
              "data), applications (restart policies and image volumes), proposals (commands that "
              "are applied exactly once), combined (all controllers together), or all of these")
      .shows_default();
  command.flag("--verbose", options->verbose, "Print the log lines of every simulated member");
  command.footer(
      "Examples:\n"
      "  cluster sim --seeds 1..2000\n"
      "  cluster sim --seeds 1234 --verbose    # repeat one history and print its log lines\n"
      "  cluster sim --new-seeds 10m --workload all --jobs 8    # search for failures\n\n"
      "Each seed stands for one history of lost messages, crashes and failing disks, the same on\n"
      "every machine. For a failure it prints the command that repeats it; the exit code is 1.");
  const auto history = std::make_shared<CheckHistoryOptions>();
  const CliCommand check =
      command.add("check-history", "Check whether the operations in a file are linearizable",
                  [history] { return cmd_check_history(*history); });
  check.option("FILE", history->file, "JSON lines; - for standard input").required();
  check.footer(
      "Each line is an object: "
      "{\"type\":\"invoke\",\"client\":\"a\",\"call\":\"put\",\"key\":\"x\",\n"
      "\"value\":\"1\",\"time\":17}, then \"return\", \"unknown\" or \"failed\" of that client. "
      "Calls are\n"
      "put, get (returns \"value\"), cas (\"expected\"; returns \"swapped\"), append (returns\n"
      "\"position\"), read (returns \"entries\") and catch_up (returns \"end\").\n\n"
      "The exit code is 0 if they are linearizable, 1 if not, 3 if the search grew too large.");
}

}  // namespace cluster::app
