// `cluster usage`: shows what tasks have used and reserved over time.
#include <fmt/format.h>

#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "cluster/client/listings.hpp"
#include "listing.hpp"
#include "task_options.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct ShowUsageOptions {
  ConnectOptions client;
  std::string job;
  std::string agent;
  Duration since = std::chrono::hours(1);
  Duration until{};
  Duration step{};
  bool json = false;
};

Listing history_table(const UsageHistory& history) {
  const auto bytes = [](std::uint64_t count) { return bytes_text(static_cast<double>(count)); };
  Listing table({{"", "TIME"},
                 {"", "TASKS"},
                 {"", "CPUS"},
                 {"", "MEMORY"},
                 {"", "PEAK CPUS"},
                 {"", "PEAK MEMORY"}});
  for (const UsagePoint& point : history.points) {
    table.add({utc_text(point.at), fmt::format("{:.1f}", point.tasks),
               fmt::format("{:.2f}/{:.2f}", point.cpus, point.cpus_reserved),
               bytes(point.memory_bytes) + "/" + bytes(point.memory_reserved_bytes),
               fmt::format("{:.2f}", point.task_cpus_peak), bytes(point.task_memory_peak_bytes)});
  }
  return table;
}

int cmd_usage(const ShowUsageOptions& options) {
  constexpr int table_rows = 30;
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto name = (*client)->name_to_read(options.job);
  if (!name) return fail(name.error());
  UsageHistoryOptions query{.job = *name,
                            .agent = options.agent,
                            .since = time_ago(options.since),
                            .until = time_ago(options.until),
                            .step = options.step};
  if (query.step == Duration() && !options.json)
    query.step =
        std::min<Duration>(options.since - options.until, std::chrono::hours(180)) / table_rows;
  const auto history = (*client)->monitoring_api().usage_history(query).get();
  if (!history) return fail(history.error());
  complain_of_agents(history->skipped);
  if (options.json) {
    std::printf("%s\n", record_to_json(*history, 2).c_str());
  } else {
    print(history_table(*history), false);
  }
  return history->skipped.empty() ? 0 : 1;
}

}  // namespace

void add_usage(CliCommand program) {
  const auto options = std::make_shared<ShowUsageOptions>();
  const CliCommand command = program.add("usage", "Show the resource usage history of tasks",
                                         [options] { return cmd_usage(*options); });
  command.option("name", options->job, "A service, job or schedule; default: all tasks")
      .not_empty()
      .completes({Names::services, Names::jobs});
  command.option("--agent", options->agent, "Only the tasks of this agent")
      .completes({Names::agents});
  command.duration("--since", options->since, "Begin this long ago, or at a time; agents keep 7d",
                   {.takes_time = true});
  command.duration("--until", options->until, "End this long ago, or at a time; 0s: now",
                   {.takes_zero = true, .takes_time = true});
  command.duration("--step", options->step, "The time that each row covers; 0s: automatic",
                   {.takes_zero = true});
  command.json(options->json);
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster usage web\n"
      "  cluster usage web --since 7d --step 1d\n"
      "  cluster usage --agent node-3 --json\n\n"
      "CPUS and MEMORY: the average that all tasks used, and what they reserved. PEAK: the most "
      "that\n"
      "one task used. `cluster top` shows the present.");
}

}  // namespace cluster::app
