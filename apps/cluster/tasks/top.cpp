// `cluster top`: shows what running tasks use, again and again.
#include <sys/ioctl.h>
#include <unistd.h>
#include <memory>

#include <csignal>
#include <cstdio>
#include <thread>

#include "cli.hpp"
#include "client.hpp"
#include "signals.hpp"
#include "task_options.hpp"
#include "text.hpp"
#include "usage_table.hpp"

namespace cluster::app {
namespace {

struct TopOptions {
  ConnectOptions client;
  std::string job;  // Only the tasks of this job; empty: all tasks.
  std::string order = "cpu";
  Duration interval = std::chrono::seconds(2);
  bool once = false;
  bool json = false;
};

Result<UsageReport> measure(const Client& client, const std::string& job) {
  auto usage = client.monitoring_api().usage({.job = job}).get();
  if (usage) complain_of_agents(usage->skipped);
  return usage;
}

// Returns the lines that fit into the terminal, so that the first ones stay visible.
std::string cut_to_terminal(const std::string& table) {
  winsize size{};
  if (::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_row < 2) return table;
  std::string text;
  int lines = 0;
  for (std::size_t at = 0; at < table.size() && lines + 1 < size.ws_row; ++lines) {
    const std::size_t end = std::min(table.find('\n', at), table.size());
    text += table.substr(at, std::min<std::size_t>(end - at, size.ws_col)) + "\n";
    at = end + 1;
  }
  return text;
}

int cmd_top(const TopOptions& options) {
  const auto order = parse_usage_order(options.order);
  if (!order) {
    return fail(
        {Errc::invalid_argument,
         "--sort is one of cpu, memory, disk, network and name, not '" + options.order + "'"});
  }
  const bool is_live = !options.json && !options.once && ::isatty(STDOUT_FILENO) == 1;
  SignalWait signals;
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto job = (*client)->name_to_read(options.job);
  if (!job) return fail(job.error());
  auto before = measure(**client, *job);
  if (!before) return fail(before.error());
  for (;;) {
    // Rates need two measurements.
    const Duration pause = is_live ? options.interval : std::chrono::seconds(1);
    if (const int signal = signals.wait(pause)) return signal == SIGINT ? 0 : 128 + signal;
    auto now = measure(**client, *job);
    if (!now && is_live &&
        (now.error().code == Errc::unreachable || now.error().code == Errc::timed_out)) {
      complain(now.error().context);
      continue;
    }
    if (!now) return fail(now.error());
    const Listing table = usage_table(before->agents, now->agents, *order);
    if (!is_live) {
      print(table, options.json);
      return before->skipped.empty() && now->skipped.empty() ? 0 : 1;
    }
    const std::string text = "\x1b[H\x1b[J" + cut_to_terminal(table.table());
    std::fwrite(text.data(), 1, text.size(), stdout);
    std::fflush(stdout);
    before = std::move(now);
  }
}

}  // namespace

void add_top(CliCommand program) {
  const auto options = std::make_shared<TopOptions>();
  const CliCommand command = program.add("top", "Show the resource usage of running tasks",
                                         [options] { return cmd_top(*options); });
  command.option("--job", options->job, "Only the tasks of this job or service");
  command.option("--sort", options->order, "Sort by cpu, memory, disk, network or name")
      .shows_default();
  command.duration("--interval", options->interval, "Time between two updates",
                   {.least = std::chrono::milliseconds(100)});
  command.flag("-1,--once", options->once, "Print one table and end, as without a terminal");
  command.flag("--json", options->json, "JSON instead of a table, once");
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster top\n"
      "  cluster top --job web-1f0c9a3b --sort memory\n"
      "  cluster top --json | jq '.[] | select(.throttled > 0.5) | .task'\n\n"
      "CPUS and MEMORY: what a task uses, and what it was given. THROTTLED: how often it was held\n"
      "to its CPU quota. PRESSURE: how much of the time it waited for CPU, memory or\n"
      "disks, known with cgroup v2. Tasks on the machine's network have no network values.");
}

}  // namespace cluster::app
