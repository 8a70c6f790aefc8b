// `cluster exec`: runs a command inside a running task, connected to this terminal.
#include <unistd.h>

#include <csignal>
#include <memory>

#include "cli.hpp"
#include "exec_run.hpp"
#include "signals.hpp"
#include "task_options.hpp"
#include "terminal.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct ExecArguments {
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

int cmd_exec(const ExecArguments& options) {
  if (options.has_terminal && ::isatty(STDIN_FILENO) == 0) {
    complain("-t needs a terminal as standard input; leave it out in scripts and pipes");
    return 2;
  }
  SignalWait signals;
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  StartExecOptions how{.terminal = options.has_terminal, .container = options.container};
  if (options.has_terminal) {
    how.size = size_of_terminal();
    how.environment["TERM"] = kind_of_terminal();
  }
  const auto command =
      options.command.empty() ? std::vector<std::string>{"/bin/sh"} : options.command;
  const auto session = (*client)->exec_api().start(options.task, command, how).get();
  if (!session) return fail(session.error());
  std::optional<ExecEnd> end;
  int signal = 0;
  {
    RawTerminal raw(options.has_terminal);
    ExecRun run(**client, *session, options.has_input || options.has_terminal,
                [&signals] { signals.wake(); });
    signal = follow(run, signals, ExecUpkeep(options.has_terminal, how.size));
    end = run.end();
  }
  return end ? exit_code_of(*end) : 128 + signal;
}

}  // namespace

void add_exec(CliCommand program) {
  const auto options = std::make_shared<ExecArguments>();
  const CliCommand command = program.add("exec", "Run a command inside a running task",
                                         [options] { return cmd_exec(*options); });
  add_task_name(command, options->task, " that has one running task");
  command.option("command", options->command,
                 "The program, and all words after it; default: /bin/sh");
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
