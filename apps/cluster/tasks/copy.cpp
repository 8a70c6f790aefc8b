// `cluster cp`: copies files and directories into a running task, and out of any task.
#include <fcntl.h>
#include <unistd.h>
#include <memory>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <optional>
#include <utility>

#include "agentlib/access/file_stream.hpp"
#include "cli.hpp"
#include "exec_run.hpp"
#include "task_finder.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct CopyOptions {
  ConnectOptions client;
  std::string from;  // One of the two is TASK:PATH.
  std::string to;
  std::string container;
};

struct TaskPath {
  std::string task;
  std::string path;
};

// Returns none for a path on this machine: "./a:b" is one.
std::optional<TaskPath> parse_task_path(const std::string& text) {
  const std::size_t colon = text.find(':');
  if (colon == std::string::npos || !rules::is_id(text.substr(0, colon))) return std::nullopt;
  return TaskPath{.task = text.substr(0, colon), .path = text.substr(colon + 1)};
}

void complain_of_file(const std::string& what) { complain(what); }

// Connects a pipe to the command in the task, and lets `copy` use the other end. Returns the exit
// code.
template <class Copy>
int copy_through_pipe(CliClient& client, const wire::TaskRow& row, wire::StartExec exec,
                      Copy copy) {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) {
    return fail(Error{Errc::failed, std::string("cannot create a pipe: ") + std::strerror(errno)});
  }
  const bool is_from_task = exec.kind == wire::ExecKind::read_files;
  const ExecFiles files{.input = is_from_task ? -1 : ends[0],
                        .output = is_from_task ? ends[1] : STDOUT_FILENO,
                        .is_pipe = true};
  auto run = ExecRun::start(client, row, std::move(exec), files);
  if (!run) return fail(run.error());
  const int own_end = is_from_task ? ends[0] : ends[1];
  const bool is_complete = copy(own_end);
  ::close(own_end);  // If the copy has failed, the other side stops too.
  const int code = exit_code_of((*run)->wait());
  return is_complete ? code : 1;
}

int cmd_copy(const CopyOptions& options) {
  const auto from = parse_task_path(options.from);
  const auto to = parse_task_path(options.to);
  if (from.has_value() == to.has_value()) {
    complain(
        "name a file in a task as TASK:PATH, and the other one as a path on this machine; "
        "./NAME:X is a path");
    return 2;
  }
  std::signal(SIGPIPE, SIG_IGN);
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto row = find_task(**client, from ? from->task : to->task,
                       from ? EndedTask::allowed : EndedTask::refused);
  if (!row) return fail(row.error());
  const std::string& path = from ? from->path : to->path;
  wire::StartExec exec{.kind = from ? wire::ExecKind::read_files : wire::ExecKind::write_files,
                       .arguments = {path.empty() ? "." : path},
                       .container = options.container};
  return copy_through_pipe(**client, *row, std::move(exec), [&](int file) {
    if (to) return agentlib::send_files(options.from, file, complain_of_file);
    return agentlib::receive_files(file, {.path = options.to}, complain_of_file);
  });
}

}  // namespace

void add_copy(CliCommand program) {
  const auto options = std::make_shared<CopyOptions>();
  const CliCommand command =
      program.add("cp", "Copy files and directories into a running task, or out of a task",
                  [options] { return cmd_copy(*options); });
  command.option("from", options->from, "TASK:PATH, or a path on this machine").required();
  command.option("to", options->to, "TASK:PATH, or a path on this machine").required();
  add_container(command, options->container);
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster cp web-1f0c9a3b.main.0.1:stdout ./web.log\n"
      "  cluster cp ./site web-1f0c9a3b.main.0.1:/srv/\n\n"
      "A path in the task is relative to its working directory. Into an existing directory, the\n"
      "copy gets the name of its source. Devices are left out, and so are links that lead out of\n"
      "the copied directory when they come from a task. Of an ended task, only the sandbox is "
      "left.");
}

}  // namespace cluster::app
