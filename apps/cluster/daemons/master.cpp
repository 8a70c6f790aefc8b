// `cluster master`: runs one member of the cluster's Paxos group.
#include <filesystem>
#include <memory>
#include <string>

#include "cli.hpp"
#include "cluster/certificates.hpp"
#include "cluster/node_setup.hpp"
#include "daemon.hpp"
#include "setting_options.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct MasterCommand {
  DaemonOptions daemon;
  std::string directory;
  bool only_founds = false;
  SettingOptions given{NodeKind::master};
};

int cmd_master(MasterCommand command) {
  const SecurityOptions& security = command.daemon.security;
  auto master = command.given.settings().configure(
      {.directory = command.directory, .is_insecure = security.insecure});
  if (!master) return fail(master.error());
  master->node.log.founding_note_directory =
      security.chain.empty() ? security.directory
                             : std::filesystem::absolute(security.chain).parent_path().string();
  if (command.only_founds) {
    if (master->node.log.members.empty())
      return fail({Errc::invalid_argument, "--found-only needs --id, --members and --cluster-id"});
    const auto founded = NodeDirectory::found(master->node);
    return founded ? 0 : fail(founded.error());
  }
  std::string& key = master->node.secrets_key_file;
  const auto used = use_identity(command.directory, {.secrets_key_file = key}, command.daemon);
  if (!used) return fail(used.error());
  if (key.empty() && !security.directory.empty()) key = secrets_key_in(security.directory);
  return run_daemon(*master, command.daemon);
}

}  // namespace

void add_master(CliCommand program) {
  const auto options = std::make_shared<MasterCommand>();
  const CliCommand command = program.add("master", "Run one master of a cluster, until SIGTERM",
                                         [options] { return cmd_master(*options); });
  options->given.add_to(command);
  command.option("--dir", options->directory, "The directory for this master's replica of the log")
      .required();
  command.flag("--found-only", options->only_founds,
               "Store --id, --members and --cluster-id in the empty directory, and exit");
  add_daemon_security(command, options->daemon);
  command.footer(
      "Examples:\n"
      "  One master on this machine:\n"
      "    cluster master --id 1 --members 1=127.0.0.1:5050 --cluster-id c0ffee \\\n"
      "      --dir /var/lib/cluster/master --certs certs/member-1\n"
      "  The second of three initial members, as `cluster init` prints it:\n"
      "    cluster master --id 2 --members 1=10.0.0.1:7001,2=10.0.0.2:7001,3=10.0.0.3:7001 \\\n"
      "      --cluster-id c0ffee --dir /var/lib/cluster/m2 --certs /etc/cluster/certs\n"
      "  Each of three that find each other; one more started in this way joins them:\n"
      "    cluster master --expect 3 --discover dns:masters.example:7001 --secret-file secret \\\n"
      "      --listen 10.0.0.1:7001 --dir /var/lib/cluster/master --certs /etc/cluster/certs\n"
      "  A new master that joins with a token:\n"
      "    cluster master --join \"$(cluster members add 10.0.0.4:7001)\" \\\n"
      "      --listen 10.0.0.4:7001 --dir /var/lib/cluster/m4 --certs /etc/cluster/certs\n"
      "  Any of them, when it is restarted:\n"
      "    cluster master --dir /var/lib/cluster/m2 --certs /etc/cluster/certs\n\n"
      "A directory belongs to one member of one cluster; no other member can use it.\n"
      "Log lines go to standard error. `cluster up` does all of this for a local cluster.");
}

}  // namespace cluster::app
