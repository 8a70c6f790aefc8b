// `cluster task`: shows one task, and where the time of its launch went.
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/listings.hpp"
#include "json.hpp"
#include "listing.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct TaskOptions {
  ConnectOptions client;
  std::string task;  // "FRAMEWORK/TASK" or "TASK".
  bool json = false;
};

using Milliseconds = std::chrono::milliseconds;

std::string took_text(Milliseconds took) {
  if (took < Milliseconds(1000)) return fmt::format("{}ms", took.count());
  return age_text(took);
}

void print_field(const char* name, const std::string& value) {
  if (!value.empty()) std::printf("  %-10s %s\n", name, for_terminal(value).c_str());
}

std::string command_text(const Command& command) {
  if (!command.shell.empty()) return command.shell;
  std::string text;
  for (const std::string& word : command.argv) text += (text.empty() ? "" : " ") + shell_word(word);
  return text;
}

std::string exit_text(const TaskInfo& task) {
  if (!task.exit) return "";
  if (task.exit->signal != 0) return "signal " + std::to_string(task.exit->signal);
  return "code " + std::to_string(task.exit->code);
}

void print_spec(const TaskDescription& task) {
  if (!task.spec) return;
  print_field("command", command_text(task.spec->command));
  if (task.spec->settings == TaskSettings()) return;
  print_field("settings", dump_json(parse_json(to_json(task))["spec"]["settings"]));
}

// Draws each stage as a bar at its place in time, so that the slow one is the longest.
void print_spans(const TaskDescription& answer) {
  const std::vector<LaunchPhase>& spans = answer.launch;
  if (spans.empty()) return;
  constexpr std::int64_t width = 40;
  WallTime begin = spans.front().begins;
  WallTime end = begin;
  for (const LaunchPhase& span : spans) {
    begin = std::min(begin, span.begins);
    end = std::max(end, span.ends);
  }
  // The stages of an agent that reports none take the rest of the time.
  const auto running =
      std::ranges::find(answer.history, TaskState::running, &TaskTransition::state);
  if (running != answer.history.end()) end = std::max(end, running->at);
  const std::int64_t total = std::max<std::int64_t>((end - begin).count(), 1);
  std::printf("\nthe launch took %s\n", took_text(end - begin).c_str());
  Listing list({{"", "STAGE"}, {"", "TOOK"}, {"", "WHEN"}});
  for (const LaunchPhase& span : spans) {
    const Milliseconds took = std::max(span.ends - span.begins, Milliseconds(0));
    const std::int64_t from = (span.begins - begin).count() * (width - 1) / total;
    const std::int64_t size = std::max<std::int64_t>(took.count() * width / total, 1);
    std::string bar = "|" + std::string(static_cast<std::size_t>(from), ' ') +
                      std::string(static_cast<std::size_t>(std::min(size, width - from)), '#');
    list.add({span.name, took_text(took), std::move(bar)});
  }
  print(list, false);
}

int cmd_task(const TaskOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto name = (*client)->name_to_read(options.task);
  if (!name) return fail(name.error());
  const auto answer = (*client)->task_api().get(*name).get();
  if (!answer) return fail(answer.error());
  if (options.json) {
    std::printf("%s\n", to_json(*answer).c_str());
    return 0;
  }
  const TaskInfo& row = answer->info;
  const bool is_waiting = row.agent.empty() && !is_terminal(row.state);
  std::printf("%s/%s is %s\n", row.framework.c_str(), row.id.c_str(),
              is_waiting ? "waiting" : std::string(to_string(row.state)).c_str());
  print_field("why", row.why);
  print_field("reason", row.reason);
  print_field("message", row.message);
  print_field("exit", exit_text(row));
  print_field("name", row.name);
  print_field("job", row.job);
  print_field("role", row.role);
  print_field("class", row.task_class);
  if (row.priority != 0) print_field("priority", std::to_string(row.priority));
  if (!row.agent.empty()) {
    print_field("agent", fmt::format("{} on {}, {}", row.agent, row.hostname,
                                     to_string(row.agent_endpoint.value_or(Endpoint()))));
  }
  print_field("resources", row.resources.to_string());
  if (row.totals) {
    print_field("used",
                fmt::format("peak memory {}, CPU time {}",
                            bytes_text(static_cast<double>(row.totals->memory_peak_bytes)),
                            took_text(std::chrono::ceil<Milliseconds>(row.totals->cpu_time))));
  }
  print_spec(*answer);

  if (!answer->history.empty()) {
    std::printf("\n");
    Listing steps({{"", "STATE"}, {"", "SINCE"}});
    for (const TaskTransition& step : answer->history) {
      steps.add({std::string(to_string(step.state)), utc_text(step.at)});
    }
    print(steps, false);
  }
  print_spans(*answer);
  return 0;
}

}  // namespace

// Adds `task` or `tasks show`.
void add_task_details(CliCommand parent, const std::string& name) {
  const auto options = std::make_shared<TaskOptions>();
  const CliCommand command =
      parent.add(name, "Show one task, why it is pending, and its launch latency",
                 [options] { return cmd_task(*options); });
  command.option("task", options->task, "Its id, or FRAMEWORK/ID if several have the same")
      .not_empty()
      .required();
  command.json(options->json);
  add_client(command, options->client);
  command.footer(
      "Examples:\n  cluster task web-1f0c9a3b.web.0.1\n"
      "  cluster task jobs/web-1f0c9a3b.web.0.1 --json");
}

void add_task(CliCommand program) { add_task_details(program, "task"); }

}  // namespace cluster::app
