// `cluster logs`: prints the output of a task, or of all tasks of a job or service.
#include <fmt/format.h>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <memory>

#include "awaited.hpp"
#include "cli.hpp"
#include "client.hpp"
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
};

LogsOptions logs_options_of(const ReadLogsOptions& options) {
  LogsOptions wanted{.follow = options.follow,
                     .standard_output = options.both || !options.standard_error,
                     .standard_error = options.both || options.standard_error,
                     .tail = options.lines,
                     .timestamps = options.timestamps,
                     .container = options.container};
  if (options.since > Duration{}) {
    wanted.since =
        std::chrono::time_point_cast<std::chrono::milliseconds>(wall_now() - options.since);
  }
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
  complain((printer.has_printed() ? "the output of " + options.task + " is not complete: "
                                  : "cannot show the output of " + options.task + ": ") +
           problem);
  return 1;
}

int cmd_logs(const ReadLogsOptions& options) {
  SignalWait signals;
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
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
  if (!wanted.standard_error && !printer.has_printed()) {
    complain("it has written nothing to standard output; `cluster logs --all " +
             shell_word(options.task) + "` shows standard error, too");
  }
  return 0;
}

}  // namespace

void add_logs(CliCommand program) {
  const auto options = std::make_shared<ReadLogsOptions>();
  const CliCommand command = program.add("logs", "Print what a task has written",
                                         [options] { return cmd_logs(*options); });
  add_task_name(command, options->task, "; if none of its tasks runs, the latest one");
  command.flag(
      "--all-tasks", options->all_tasks,
      "Print all tasks of the job or service, with -f also later ones; the default if several run");
  command.flag("-f,--follow", options->follow, "Keep printing until the task ends");
  const CliOption error = command.flag("--stderr", options->standard_error,
                                       "Print its standard error instead of its standard output");
  command
      .flag("-a,--all", options->both, "Print both; its standard error goes to standard error here")
      .excludes(error);
  command.flag("-t,--timestamps", options->timestamps,
               "Begin each line with the time when it was written, exact to 0.1s");
  command.number("-n,--tail", options->lines, "Print only the last lines", 0,
                 std::numeric_limits<std::uint32_t>::max());
  command.duration(
      "--since", options->since,
      "Print only what was written since this long ago, or since a time; 0s: everything",
      {.takes_zero = true, .takes_time = true});
  add_container(command, options->container);
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster logs web\n"
      "  cluster logs -f --all-tasks web\n"
      "  cluster logs web-1f0c9a3b.main.0.1\n"
      "  cluster logs -f --stderr web-1f0c9a3b.main.0.1\n"
      "  cluster logs --all --timestamps --since 10m web-1f0c9a3b.main.0.1");
}

void add_attach(CliCommand program) {
  const auto options = std::make_shared<ReadLogsOptions>();
  options->follow = true;
  options->both = true;
  options->lines = 0;
  options->needs_running = true;
  const CliCommand command = program.add("attach", "Print what a task writes from now on",
                                         [options] { return cmd_logs(*options); });
  add_task_name(command, options->task, "");
  add_client(command, options->client);
  command.footer(
      "Example:\n  cluster attach web-1f0c9a3b.main.0.1\n\n"
      "It ends with the task; ctrl-C ends only this command. `cluster exec -it` takes what you "
      "type.");
}

}  // namespace cluster::app
