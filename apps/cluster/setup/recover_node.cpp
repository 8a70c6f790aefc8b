#include "recover_node.hpp"

#include <fmt/format.h>

#include "client.hpp"
#include "cluster/credentials.hpp"
#include "create.hpp"
#include "leave.hpp"
#include "local/cluster_starter.hpp"
#include "node_unit.hpp"
#include "system.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

Result<QuorumRecovery> recover_log_in(const std::string& directory, SecurityOptions named,
                                      const RecoverQuorumOptions& options) {
  if (Credentials::exist_in(directory)) {
    const auto credentials = Credentials::open(directory);
    if (!credentials) return credentials.error();
    named.managed = credentials->tls();
  }
  const auto security = daemon_security(named);
  if (!security) return security.error();
  // The call asks only the members that the directory names, and never this address.
  const auto client = CliClient::open({.masters = {{"127.0.0.1", 7001}}, .security = *security},
                                      ClientOptions().timeout, /*is_quiet=*/true);
  if (!client) return client.error();
  return (*client)->master_api().recover_quorum(directory, options).get();
}

// A recovery that would be refused leaves the node running.
Result<QuorumRecovery> stop_and_recover(const std::string& path, const SecurityOptions& security,
                                        bool force) {
  MachineDirectory directory(path);
  if (auto locked = directory.begin_change(); !locked) return locked.error();
  auto plan = recover_log_in(path, security, {.dry_run = true, .force = force});
  if (!plan || !plan->is_needed) return plan;
  auto stopped = stop_unit(path);
  if (stopped) stopped = stop_node(directory);
  if (!stopped) return stopped.error();
  auto done = recover_log_in(path, security, {.force = force});
  if (!done && !(has_unit_for(path) && start_unit(path, /*restart=*/false)))
    complain("the node is stopped; `cluster node --dir " + shell_word(path) + "` starts it");
  return done;
}

}  // namespace

int recover_node(const std::string& path, const SecurityOptions& security, bool force) {
  const MachineDirectory directory(path);
  if (!path_exists(directory.path() + "/identity")) {
    return fail({Errc::not_found, directory.path() +
                                      " has no master; run this on a surviving master's machine, "
                                      "as its user, or name its directory"});
  }
  const bool is_set_up = path_exists(directory.options_path());
  const auto done = is_set_up ? stop_and_recover(directory.path(), security, force)
                              : recover_log_in(directory.path(), security, {.force = force});
  if (!done) return fail(done.error());
  if (done->is_needed) {
    say(
        fmt::format("master {} is the only master now; changes from log position {} on are lost\n"
                    "the former log is kept in {}\n"
                    "`cluster doctor` says how to replace the lost machines and to add masters",
                    done->member.value(), done->log_end, done->former_log));
  } else {
    say(fmt::format("master {} is the only voter already", done->member.value()));
  }
  if (is_set_up) return start_enrolled_master(directory.path());
  say("start it without --members, --cluster-id and --join, and never start the other masters");
  return 0;
}

}  // namespace cluster::app
