// `cluster logs`: prints the output of a task, or of all tasks of a job or service.
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <memory>

#include "awaited.hpp"
#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "log_printer.hpp"
#include "task_options.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct ReadLogsOptions {
  ConnectOptions client;
  std::string task;
  std::string container;  // Names one of the task's containers; empty: its own command.
  bool needs_running = false;
  bool all_tasks = false;
  bool follow = false;
  bool standard_error = false;
  bool both = false;  // Both streams; `standard_error` has no effect then.
  bool timestamps = false;
  std::optional<std::uint32_t> lines{};  // The last lines only.
  Duration since{};                      // 0: all.
  Duration until{};
  std::string pattern;
  bool ignore_case = false;
  bool standard_output = false;
  bool json = false;
};

LogsOptions logs_options_of(const ReadLogsOptions& options) {
  LogsOptions wanted{.follow = options.follow,
                     .standard_output = options.both || !options.standard_error,
                     .standard_error = options.both || options.standard_error,
                     .tail = options.lines,
                     .timestamps = options.timestamps,
                     .container = options.container};
  wanted.since = time_ago(options.since);
  return wanted;
}

// Returns "FRAMEWORK/TASK" if the name stands for one task, and else an empty text.
Result<std::string> single_task_of(const Client& client, const ReadLogsOptions& options) {
  if (options.all_tasks) return std::string();
  const auto task = client.task(options.task).get();
  if (!task && task.error().code == Errc::not_found) return std::string();
  if (!task && task.error().code == Errc::invalid_argument) return options.task;
  if (!task) return task.error();
  const TaskInfo& info = task->info;
  const std::string key = info.framework + "/" + info.id;
  if (!is_terminal(info.state) || options.task == info.id || options.task == key) return key;
  if (options.needs_running) {
    return Error{Errc::not_found, fmt::format("no task of '{}' is running; the latest is '{}'",
                                              options.task, info.id)};
  }
  complain(
      fmt::format("no task of '{}' is running; this is the output of '{}'", options.task, info.id));
  return key;
}

int fail_logs(const ReadLogsOptions& options, const LogPrinter& printer,
              const std::string& problem) {
  return fail(
      {Errc::failed, (printer.has_printed() ? "the output of " + options.task + " is not complete: "
                                            : "cannot show the output of " + options.task + ": ") +
                         problem});
}

// True if one of the tasks is on an agent that can print its output, but not search it.
bool has_old_agent(const Client& client, const std::vector<TaskInfo>& tasks) {
  const auto agents = client.agents().get();
  return agents && std::ranges::any_of(*agents, [&](const AgentInfo& agent) {
           return agent.is_connected &&
                  std::ranges::count(agent.features, "history", &AgentFeature::name) == 0 &&
                  std::ranges::count(tasks, agent.id.value(), &TaskInfo::agent) > 0;
         });
}

// True if the lines are filtered, or come from several running instances of a service.
bool needs_search(const Client& client, const ReadLogsOptions& options) {
  if (options.task.empty() || !options.pattern.empty() || options.until > Duration() ||
      options.json)
    return true;
  if (options.all_tasks || options.needs_running) return false;
  // Asking for a service that the caller may not see would be audited as a refusal.
  const auto services = client.services().get();
  const auto is_named = [&](const ServiceInfo& one) { return one.name == options.task; };
  if (!services || std::ranges::none_of(*services, is_named)) return false;
  const auto tasks = client.tasks({.job = options.task}).get();
  if (!tasks) return false;
  const auto count = std::ranges::count_if(
      *tasks, [](const TaskInfo& task) { return !task.agent.empty() && !is_terminal(task.state); });
  return count > 1 && !has_old_agent(client, *tasks);
}

std::string line_text(const TaskLogLine& line, const ReadLogsOptions& options) {
  if (options.json) return record_to_json(line) + '\n';
  std::string text = '[' + line.task + "] ";
  if (options.timestamps) text += line.at == WallTime() ? "- " : utc_text(line.at) + ' ';
  return text + line.text + '\n';
}

int print_search(const Client& client, const ReadLogsOptions& options, SignalWait& signals) {
  Stream<LogBatch> batches = client.search_logs({.name = options.task,
                                                 .pattern = options.pattern,
                                                 .ignore_case = options.ignore_case,
                                                 .since = time_ago(options.since),
                                                 .until = time_ago(options.until),
                                                 .tail = options.lines,
                                                 .follow = options.follow,
                                                 .standard_output = !options.standard_error,
                                                 .standard_error = !options.standard_output,
                                                 .container = options.container});
  for (;;) {
    auto pending = with_wakeup(batches.next(), signals);
    if (const int signal = signals.wait()) return 128 + signal;
    const auto next = pending.get();
    if (!next) return fail(next.error());
    if (!*next) return 0;
    for (const TaskLogLine& line : (*next)->lines) {
      const std::string text = line_text(line, options);
      std::fwrite(text.data(), 1, text.size(),
                  options.both && line.standard_error && !options.json ? stderr : stdout);
    }
    if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0) {
      if (errno == EPIPE) return 128 + SIGPIPE;
      return fail({Errc::failed, std::string("cannot write the lines: ") + std::strerror(errno)});
    }
    complain_of_agents((*next)->skipped);
    for (const std::string& warning : (*next)->warnings) complain(warning);
  }
}

int cmd_logs(ReadLogsOptions options) {
  SignalWait signals;
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto name = (*client)->name_to_read(options.task);
  if (!name) return fail(name.error());
  options.task = *name;
  if (needs_search(**client, options)) return print_search(**client, options, signals);
  options.both = !options.standard_output && !options.standard_error;
  const auto task = single_task_of(**client, options);
  if (!task) return fail(task.error());
  const LogsOptions wanted = logs_options_of(options);
  LogPrinter printer(task->empty() ? LogPrinter::Prefix::task : LogPrinter::Prefix::none,
                     options.timestamps, options.both ? stderr : stdout);
  Stream<LogEvent> events = (*client)->logs(task->empty() ? options.task : *task, wanted);
  for (bool is_first = true;; is_first = false) {
    auto pending = with_wakeup(events.next(), signals);
    if (const int signal = signals.wait()) return 128 + signal;
    const auto next = pending.get();
    if (!next)
      return is_first ? fail(next.error()) : fail_logs(options, printer, next.error().context);
    if (!*next) break;
    const LogEvent& event = **next;
    const int error = printer.print(event);
    if (error == EPIPE) return 128 + SIGPIPE;  // The reader has closed the pipe, as in `| head`.
    if (error != 0)
      return fail_logs(options, printer, std::string("cannot write it: ") + std::strerror(error));
    if (task->empty() && event.standard_error != wanted.standard_output)
      complain_if_incomplete(event);
  }
  return 0;
}

}  // namespace

void add_logs(CliCommand program) {
  const auto options = std::make_shared<ReadLogsOptions>();
  const CliCommand command = program.add("logs", "Print or search the logs of tasks",
                                         [options] { return cmd_logs(*options); });
  command
      .option("task", options->task,
              "A task's id, an instance (db.0), a job or a service; default: the whole project")
      .not_empty()
      .completes({Names::services, Names::jobs, Names::tasks});
  command.option("-g,--grep", options->pattern,
                 "Print only lines that match this regular expression (RE2), also of ended tasks");
  command.flag("-i,--ignore-case", options->ignore_case, "Ignore case in --grep");
  command.flag("--all-tasks", options->all_tasks,
               "Print the tasks of the job or service one after another, with -f also later ones");
  command.flag("-f,--follow", options->follow, "Keep printing until the task ends");
  const CliOption error = command.flag("--stderr", options->standard_error,
                                       "Print only standard error, to standard output");
  const CliOption output =
      command.flag("--stdout", options->standard_output, "Print only standard output")
          .excludes(error);
  command
      .flag("-a,--all", options->both, "Print standard error to standard error, also in a search")
      .excludes(error)
      .excludes(output);
  command.flag("-t,--timestamps", options->timestamps,
               "Begin each line with the time when it was written, exact to 0.1s");
  command.number("-n,--tail", options->lines, "Print only the last lines", 0,
                 std::numeric_limits<std::uint32_t>::max());
  command.duration(
      "--since", options->since,
      "Print only what was written since this long ago, or since a time; 0s: everything",
      {.takes_zero = true, .takes_time = true});
  command.duration("--until", options->until,
                   "Print only what was written until this long ago, or until a time; 0s: now",
                   {.takes_zero = true, .takes_time = true});
  command.flag("--json", options->json, "Print each line as a JSON object");
  add_container(command, options->container);
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster logs web\n"
      "  cluster logs web --since 1h --grep timeout -f\n"
      "  cluster logs --project shop -n 100\n"
      "  cluster logs -f --all-tasks web\n"
      "  cluster logs web-1f0c9a3b.main.0.1\n"
      "  cluster logs -f --stderr web-1f0c9a3b.main.0.1\n"
      "  cluster logs --timestamps --since 10m web-1f0c9a3b.main.0.1\n\n"
      "A project, a service with several instances, --grep, --until and --json make a search: it\n"
      "includes ended tasks and both streams, and merges the lines by time.");
}

void add_attach(CliCommand program) {
  const auto options = std::make_shared<ReadLogsOptions>();
  options->follow = true;
  options->both = true;
  options->lines = 0;
  options->needs_running = true;
  const CliCommand command = program.add("attach", "Stream a task's output from now on",
                                         [options] { return cmd_logs(*options); });
  add_task_name(command, options->task, "");
  add_client(command, options->client);
  command.footer(
      "Example:\n  cluster attach web-1f0c9a3b.main.0.1\n\n"
      "It ends with the task; ctrl-C ends only this command. `cluster exec -it` takes what you "
      "type.");
}

}  // namespace cluster::app
