// `cluster cp`: copies files and directories into a running task, and out of any task.
#include <memory>
#include <optional>

#include "cli.hpp"
#include "client.hpp"
#include "task_options.hpp"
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
  if (colon == std::string::npos || !rules::is_id(unqualified_name(text.substr(0, colon))))
    return std::nullopt;
  return TaskPath{.task = text.substr(0, colon), .path = text.substr(colon + 1)};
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
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const CopyFilesOptions how{.container = options.container};
  const auto done =
      from ? (*client)->task_api().copy_from(from->task, from->path, options.to, how).get()
           : (*client)->task_api().copy_to(to->task, options.from, to->path, how).get();
  return done ? 0 : fail(done.error());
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
      "copy gets the name of its source. Devices are skipped, and so are a task's symlinks that\n"
      "point out of the copied directory. Of an ended task, only the sandbox is left.");
}

}  // namespace cluster::app
