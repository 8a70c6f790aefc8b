// `cluster exec`: runs a command inside a running task, connected to this terminal.
#include <unistd.h>

#include <csignal>
#include <memory>

#include "cli.hpp"
#include "exec_run.hpp"
#include "signals.hpp"
#include "task_finder.hpp"
#include "terminal.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct ExecOptions {
  ConnectOptions client;
  std::string task;
  std::string container;
  std::vector<std::string> command;
  bool has_input = false;
  bool has_terminal = false;
};

// After so many signals that the command ignored, this program ends without it.
constexpr int patience_for_signals = 3;

// Returns the signal that ended this program before the command, or 0.
int follow(ExecRun& run, SignalWait& signals, ExecUpkeep upkeep) {
  int received = 0;
  while (!run.end()) {
    if (const int signal = signals.wait(ExecUpkeep::pause)) {
      if (signal == SIGHUP || ++received >= patience_for_signals) return signal;
      run.send_signal(signal);
    }
    upkeep.look(run);
  }
  return 0;
}

int cmd_exec(const ExecOptions& options) {
  if (options.has_terminal && ::isatty(STDIN_FILENO) == 0) {
    complain("-t needs a terminal as standard input; leave it out in scripts and pipes");
    return 2;
  }
  SignalWait signals;
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto row = find_task(**client, options.task);
  if (!row) return fail(row.error());
  wire::StartExec exec{
      .kind = options.has_terminal ? wire::ExecKind::terminal : wire::ExecKind::command,
      .arguments = options.command.empty() ? std::vector<std::string>{"/bin/sh"} : options.command,
      .container = options.container};
  if (options.has_terminal) {
    exec.size = size_of_terminal();
    exec.variables.push_back("TERM=" + kind_of_terminal());
  }
  const ExecUpkeep upkeep(options.has_terminal, exec.size);
  auto run =
      ExecRun::start(**client, *row, std::move(exec),
                     {.input = options.has_input || options.has_terminal ? STDIN_FILENO : -1},
                     [&signals] { signals.wake(); });
  if (!run) return fail(run.error());
  std::optional<ExecEnd> end;
  int signal = 0;
  {
    RawTerminal raw(options.has_terminal);
    signal = follow(**run, signals, upkeep);
    end = (*run)->end();
    run->reset();
  }
  return end ? exit_code_of(*end) : 128 + signal;
}

}  // namespace

void add_exec(CliCommand program) {
  const auto options = std::make_shared<ExecOptions>();
  const CliCommand command = program.add("exec", "Run a command inside a running task",
                                         [options] { return cmd_exec(*options); });
  add_task_name(command, options->task);
  command.option("command", options->command,
                 "The program and its arguments, after --; default: /bin/sh");
  command.flag("-i,--interactive", options->has_input,
               "Connect the command to standard input; otherwise its input is empty");
  command.flag("-t,--tty", options->has_terminal, "Give the command a terminal; implies -i");
  add_container(command, options->container);
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster exec -it web-1f0c9a3b.main.0.1\n"
      "  cluster exec web-1f0c9a3b.main.0.1 -- ps aux\n"
      "  cluster exec -i web-1f0c9a3b.main.0.1 -- tar xf - < site.tar\n\n"
      "The command runs as the task's user, in its container, directory, environment and limits.\n"
      "It ends with the task and with this program. The exit code is the command's, 128 + N if\n"
      "signal N ended it, or 127 if there is no such program.");
}

}  // namespace cluster::app
