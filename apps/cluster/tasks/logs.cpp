// `cluster logs`: prints the output of a task, or of all tasks of a job or service.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <memory>

#include "awaited.hpp"
#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "last_lines.hpp"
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
  Duration agent_timeout = LogsOptions().agent_timeout;
};

LogsOptions logs_options_of(const ReadLogsOptions& options) {
  LogsOptions wanted{.follow = options.follow,
                     .standard_output = options.both || !options.standard_error,
                     .standard_error = options.both || options.standard_error,
                     .tail = options.lines,
                     .timestamps = options.timestamps,
                     .container = options.container,
                     .agent_timeout = options.agent_timeout};
  wanted.since = time_ago(options.since);
  return wanted;
}

std::string full_name_of(const TaskInfo& task) { return task.framework + "/" + task.id; }

int fail_logs(const ReadLogsOptions& options, const LogPrinter& printer,
              const std::string& problem) {
  return fail(
      {Errc::failed, (printer.has_printed() ? "the output of " + options.task + " is not complete: "
                                            : "cannot show the output of " + options.task + ": ") +
                         problem});
}

// True if one of the tasks is on an agent that can print its output, but not search it.
bool has_old_agent(const Client& client, const std::vector<TaskInfo>& tasks) {
  const auto agents = client.agent_api().list().get();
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
  const auto found = client.job_api().search({.name = options.task, .ended_max = 0}).get();
  if (!found || std::ranges::count(found->jobs, options.task, &JobInfo::service) == 0) return false;
  const auto tasks =
      client.task_api().list({.job = options.task, .open_only = true, .allow_missing = true}).get();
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
  Stream<LogBatch> batches =
      client.task_api().search_logs({.name = options.task,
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

// Prints all that `TaskApi::logs` has for the name, and returns the exit code.
int print_output(const Client& client, const std::string& name, LogPrinter::Prefix prefix,
                 const ReadLogsOptions& options, SignalWait& signals) {
  const LogsOptions wanted = logs_options_of(options);
  LogPrinter printer(prefix, options.timestamps, options.both ? stderr : stdout);
  Stream<LogEvent> events = client.task_api().logs(name, wanted);
  for (bool is_first = true, has_gap = false;; is_first = false) {
    auto pending = with_wakeup(events.next(), signals);
    if (const int signal = signals.wait()) return 128 + signal;
    const auto next = pending.get();
    if (!next && has_gap && next.error().code == Errc::truncated) return 1;  // It was reported.
    if (!next)
      return is_first ? fail(next.error()) : fail_logs(options, printer, next.error().context);
    if (!*next) break;
    const LogEvent& event = **next;
    has_gap = has_gap || event.is_gap;
    const int error = printer.print(event);
    if (error == EPIPE) return 128 + SIGPIPE;  // The reader has closed the pipe, as in `| head`.
    if (error != 0)
      return fail_logs(options, printer, std::string("cannot write it: ") + std::strerror(error));
    if (prefix == LogPrinter::Prefix::task && event.standard_error != wanted.standard_output)
      complain_if_incomplete(event);
  }
  return 0;
}

std::vector<TaskInfo> failed_tasks_of(const Client& client, const std::string& name) {
  std::vector<TaskInfo> tasks;
  if (const auto failures = client.job_api().failures(name, {.tasks_max = 20, .lines = 0}).get()) {
    for (const FailedTask& failure : *failures) tasks.push_back(failure.task);
  }
  return tasks;
}

// Also prints the latest task if it is of another stage, such as a handler.
int print_failed_tasks(const Client& client, const std::vector<TaskInfo>& failed,
                       const TaskInfo& latest, ReadLogsOptions options, SignalWait& signals) {
  std::vector<TaskInfo> shown = failed;
  if (std::ranges::count(failed, latest.stage, &TaskInfo::stage) == 0) shown.push_back(latest);
  const auto prefix = shown.size() > 1 ? LogPrinter::Prefix::task : LogPrinter::Prefix::none;
  int code = 0;
  for (std::size_t i = 0; i < shown.size(); ++i) {
    if (i < failed.size()) complain(failure_heading(shown[i]));
    options.task = shown[i].id;
    // An agent that is down must not cost the whole timeout for each task.
    if (code != 0 || i == failed.size()) options.agent_timeout = std::chrono::milliseconds(500);
    const int its = print_output(client, full_name_of(shown[i]), prefix, options, signals);
    if (its > 128) return its;
    if (i < failed.size()) code = std::max(code, its);
  }
  return code;
}

// The user has named a job or service, and `task` is its only running task, or else its latest.
int print_for_job(const Client& client, const TaskInfo& task, const ReadLogsOptions& options,
                  SignalWait& signals) {
  const auto jobs = client.job_api().find(task.job).get();
  const bool is_batch = jobs && jobs->back().kind == JobKind::batch;
  if (is_batch && jobs->back().counts.total > 1) {
    // A file or another program gets the whole output. A person gets the part that matters most.
    if (::isatty(STDOUT_FILENO) == 0)
      return print_output(client, task.job, LogPrinter::Prefix::task, options, signals);
    complain(fmt::format("{}: {}; --all-tasks prints every task", task.job,
                         progress_text(jobs->back())));
    if (is_terminal(task.state) && jobs->back().counts.failed > 0) {
      const std::vector<TaskInfo> failed = failed_tasks_of(client, task.job);
      if (!failed.empty()) return print_failed_tasks(client, failed, task, options, signals);
    }
  }
  if (is_terminal(task.state))
    complain(fmt::format("no task of '{}' is running; this is the output of '{}'", options.task,
                         task.id));
  const int code =
      print_output(client, full_name_of(task), LogPrinter::Prefix::none, options, signals);
  if (code != 0) return code;
  const Client brief = client.with({.timeout = std::chrono::seconds(8)});
  const std::vector<TaskInfo> failed = failed_tasks_of(brief, is_batch ? task.job : options.task);
  if (failed.empty()) return 0;
  if (failed.front().id == task.id) {
    complain(failure_heading(failed.front()));
  } else if (is_batch || wall_now() - failed.front().updated_at < std::chrono::hours(1)) {
    print_failures(brief, full_name_of(failed.front()), stderr);
  }
  return 0;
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
  const auto show = [&](const std::string& target, LogPrinter::Prefix prefix) {
    return print_output(**client, target, prefix, options, signals);
  };
  if (options.all_tasks) return show(*name, LogPrinter::Prefix::task);
  const auto task = (*client)->task_api().get(*name).get();
  if (!task && task.error().code == Errc::not_found) return show(*name, LogPrinter::Prefix::task);
  if (!task && task.error().code == Errc::invalid_argument)
    return show(*name, LogPrinter::Prefix::none);
  if (!task) return fail(task.error());
  const TaskInfo& info = task->info;
  const bool is_named = *name == info.id || *name == full_name_of(info);
  if (options.needs_running && !is_named && is_terminal(info.state)) {
    return fail({Errc::not_found,
                 fmt::format("no task of '{}' is running; the latest is '{}'", *name, info.id)});
  }
  if (is_named || options.needs_running || info.job.empty())
    return show(full_name_of(info), LogPrinter::Prefix::none);
  return print_for_job(**client, info, options, signals);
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
      "includes ended tasks and both streams, and merges the lines by time. At a terminal, it\n"
      "prints only the failed tasks of a batch, or else its latest one; otherwise all.\n"
      "`cluster wait` exits with the code of a job.\n"
      "If output is missing, the rest is printed and the exit code is 1.");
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
