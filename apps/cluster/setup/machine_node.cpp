#include "machine_node.hpp"

#include <memory>
#include <string>

#include "cluster/credentials.hpp"
#include "leave.hpp"
#include "rescue/stopped_daemons.hpp"
#include "settings_commands.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

int cmd_node(const std::string& path) {
  MachineDirectory directory(path);
  if (auto found = directory.check_is_set_up(); !found) return fail(found.error());
  const auto settings = NodeSettings::load(directory.path());
  if (!settings) return fail(settings.error());
  if (const auto valid = settings->validate(); !valid)
    return fail({valid.error().code, directory.options_path() + ": " + valid.error().context});
  return run_machine(directory, *settings);
}

}  // namespace

int run_machine(MachineDirectory& directory, const NodeSettings& settings, DaemonOptions daemon) {
  if (auto marked = directory.mark_running(settings); !marked) return fail(marked.error());
  for (;;) {
    const auto credentials = Credentials::open(directory.path());
    if (!credentials) return fail(credentials.error());
    const auto configured =
        settings.configure({.directory = directory.path(),
                            .is_master = credentials->identity().kind == IdentityKind::master,
                            .masters = credentials->masters()});
    if (!configured) return fail(configured.error());
    if (!configured->node.ingress) stop_ingress_proxy(directory.ingress_path());
    daemon.security.managed = credentials->tls();
    const int code = run_daemon(*configured, daemon);
    // The masters replace the tasks of a revoked machine, whose agent cannot start to end them.
    if (credentials->identity().is_revoked) end_machine_tasks(directory);
    if (code != daemon_must_reopen) return code;
    daemon.on_open = nullptr;
  }
}

void add_node(CliCommand program) {
  const auto path = std::make_shared<std::string>();
  const CliCommand command =
      program.add("node", "Run the node that `create` or `join` has set up, until SIGTERM",
                  [path] { return cmd_node(*path); });
  command.explain_extra_argument("; `cluster agents` lists and changes machines");
  add_machine_directory(command, *path);
  add_settings_commands(command);
  command.footer(
      "Examples:\n  cluster node --dir /var/lib/cluster/node\n\nThis is the command for an init "
      "system. Its options are in DIR/node.conf.");
}

}  // namespace cluster::app
