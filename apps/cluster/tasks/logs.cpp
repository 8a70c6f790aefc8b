// `cluster logs`: prints the output of a task, which it reads from the agent that ran it.
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "output_streamer.hpp"
#include "shell_word.hpp"
#include "signals.hpp"
#include "task_finder.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct ReadLogsOptions {
  ConnectOptions client;
  std::string task;
  std::string container;  // Names one of the task's containers; empty: its own command.
  EndedTask ended = EndedTask::refused;
  bool follow = false;
  bool standard_error = false;
  bool both = false;  // Both streams; `standard_error` has no effect then.
  bool timestamps = false;
  std::optional<std::uint32_t> lines{};  // The last lines only.
  Duration since{};                      // 0: all.
};

// Prints one stream, with the time in front of each line if it is asked to.
class LogPrinter {
 public:
  LogPrinter(FILE* to, bool timestamps) : to_(to), timestamps_(timestamps) {}

  // Returns 0 or an errno.
  int print(const wire::LogChunk& chunk) {
    const ByteView data = chunk.data.view();
    has_printed_ = has_printed_ || !data.empty();
    if (timestamps_) {
      for (std::size_t at = 0; at < data.size();) {
        const std::size_t end = std::min(data.find('\n', at), data.size() - 1) + 1;
        if (is_at_line_start_) {
          const std::string time = iso_text(time_at(chunk, chunk.offset + at));
          std::fprintf(to_, "%s ", time.empty() ? "-" : time.c_str());
        }
        std::fwrite(data.data() + at, 1, end - at, to_);
        is_at_line_start_ = data[end - 1] == '\n';
        at = end;
      }
    } else {
      std::fwrite(data.data(), 1, data.size(), to_);
    }
    return std::fflush(to_) == 0 && std::ferror(to_) == 0 ? 0 : errno;
  }
  bool has_printed() const { return has_printed_; }

 private:
  static WallTime time_at(const wire::LogChunk& chunk, std::uint64_t offset) {
    const auto after = std::upper_bound(
        chunk.times.begin(), chunk.times.end(), offset,
        [](std::uint64_t place, const wire::LogTime& time) { return place < time.offset; });
    return after == chunk.times.begin() ? WallTime() : std::prev(after)->at;
  }

  FILE* to_;
  bool timestamps_;
  bool is_at_line_start_ = true;
  bool has_printed_ = false;
};

wire::ReadTaskLog beginning_of(const ReadLogsOptions& options) {
  wire::ReadTaskLog wanted{.lines = options.lines.value_or(0),
                           .with_times = options.timestamps,
                           .only_new = options.lines == 0,
                           .container = options.container};
  if (options.since > Duration{}) {
    wanted.since = std::chrono::time_point_cast<std::chrono::milliseconds>(
        std::chrono::system_clock::now() - options.since);
  }
  return wanted;
}

int cmd_logs(const ReadLogsOptions& options) {
  SignalWait signals;
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto row = find_task(**client, options.task, options.ended);
  if (!row) return fail(row.error());
  const TaskId& task = row->key.task;
  if (is_terminal(row->status.state) && task != task_key_of(options.task).task) {
    complain(fmt::format("no task of '{}' is running; this is the output of '{}'", options.task,
                         task.value()));
  }

  std::unique_ptr<OutputStreamer> streamer;
  std::string problem;
  int output_error = 0;
  LogPrinter printers[] = {{stdout, options.timestamps},
                           {options.both ? stderr : stdout, options.timestamps}};
  auto& host = (*client)->host();
  runtime::run_on_node(host, [&] {
    streamer = std::make_unique<OutputStreamer>(
        (*client)->admin(), host,
        wire::GetTasks{.job = row->job ? row->job->job : JobId(), .limit = 100'000}, options.follow,
        OutputStreamer::Hooks{
            .on_end =
                [&](const TaskKey&, bool, const std::string& why) {
                  if (problem.empty()) problem = why;
                  if (streamer->is_idle()) signals.wake();
                },
            .on_chunk =
                [&](const TaskKey&, bool standard_error, const wire::LogChunk& chunk) {
                  const int error = printers[standard_error ? 1 : 0].print(chunk);
                  if (error == 0 || output_error != 0) return;
                  output_error = error;
                  signals.wake();
                }});
    streamer->begin_at(beginning_of(options));
    if (options.both || !options.standard_error) streamer->add(row->key, false);
    if (options.both || options.standard_error) streamer->add(row->key, true);
  });
  int signal = signals.wait();
  runtime::run_on_node(host, [&] { streamer.reset(); });
  if (signal != 0) return 128 + signal;
  // The reader has closed the pipe, as in `| head`.
  if (output_error == EPIPE) return 128 + SIGPIPE;
  if (output_error != 0) problem = std::string("cannot write it: ") + std::strerror(output_error);
  const bool has_other_stream = !options.both && !options.standard_error;
  if (problem.empty() && has_other_stream && !printers[0].has_printed()) {
    complain("it has written nothing to standard output; `cluster logs --all " +
             shell_word(options.task) + "` shows standard error, too");
  }
  if (problem.empty()) return 0;
  const bool has_some = printers[0].has_printed() || printers[1].has_printed();
  complain((has_some ? "the output of " + options.task + " is not complete: "
                     : "cannot show the output of " + options.task + ": ") +
           problem);
  return 1;
}

}  // namespace

void add_logs(CliCommand program) {
  const auto options = std::make_shared<ReadLogsOptions>();
  options->ended = EndedTask::allowed;
  const CliCommand command = program.add("logs", "Print what a task has written",
                                         [options] { return cmd_logs(*options); });
  add_task_name(command, options->task, options->ended);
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
      "  cluster logs web-1f0c9a3b.main.0.1\n"
      "  cluster logs -f --stderr web-1f0c9a3b.main.0.1\n"
      "  cluster logs --all --timestamps --since 10m web-1f0c9a3b.main.0.1");
}

void add_attach(CliCommand program) {
  const auto options = std::make_shared<ReadLogsOptions>();
  options->follow = true;
  options->both = true;
  options->lines = 0;
  const CliCommand command = program.add("attach", "Print what a task writes from now on",
                                         [options] { return cmd_logs(*options); });
  add_task_name(command, options->task);
  add_client(command, options->client);
  command.footer(
      "Example:\n  cluster attach web-1f0c9a3b.main.0.1\n\n"
      "It ends with the task; ctrl-C ends only this command. `cluster exec -it` takes what you "
      "type.");
}

}  // namespace cluster::app
