#include "leave.hpp"

#include <fmt/format.h>
#include <unistd.h>
#include <algorithm>
#include <csignal>
#include <filesystem>
#include <memory>

#include "client.hpp"
#include "cluster/credentials.hpp"
#include "json.hpp"
#include "node_unit.hpp"
#include "rescue/stopped_daemons.hpp"
#include "system.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

constexpr Duration leave_request_timeout = std::chrono::seconds(8);
constexpr Duration node_stop_timeout = std::chrono::seconds(20);

struct LeaveCommand {
  std::string directory;
  LeaveChoices choices;
  bool json = false;
};

// A standby takes over the vote, if there is one.
MemberChange departure_of(const MemberInfo& self, const std::vector<MemberInfo>& members) {
  MemberChange change{.remove = {self.id}, .catch_up_timeout = leave_request_timeout};
  const auto standby = std::ranges::find_if(members, [](const MemberInfo& member) {
    return member.role == MemberRole::learner && member.is_heard;
  });
  if (self.role == MemberRole::voter && standby != members.end()) change.promote = {standby->id};
  return change;
}

// Returns false, and changes nothing, if this is the only master.
Result<bool> remove_own_member(const Credentials& credentials) {
  const auto client = CliClient::open(
      {.masters = credentials.masters(), .security = credentials.tls()}, leave_request_timeout);
  if (!client) return client.error();
  const auto known = (*client)->master_api().members().get();
  if (!known) return known.error();
  for (const MemberInfo& member : known->members) {
    if (std::to_string(member.id.value()) != credentials.identity().name) continue;
    if (known->members.size() == 1) return false;
    const auto changed =
        (*client)->master_api().change_members(departure_of(member, known->members)).get();
    if (!changed) return changed.error();
  }
  return true;
}

Error masters_needed_error(const std::string& why, bool is_master) {
  return {Errc::failed, fmt::format("{}; nothing was deleted. --force{} leaves without the masters",
                                    why, is_master ? " --yes" : "")};
}

// Only the masters know whether the files in the directory have a copy elsewhere.
Result<void> check_no_job_files(const Credentials& credentials, const std::string& agent,
                                bool is_forced) {
  if (agent.empty() || credentials.identity().is_revoked) return {};
  const auto client = CliClient::open(
      {.masters = credentials.masters(), .security = credentials.tls()}, leave_request_timeout);
  if (!client) return client.error();
  const auto status = (*client)->agent_api().drain_status(agent).get();
  if (status) {
    if (status->job_files.empty()) return {};
    return Error{Errc::failed, fmt::format("this would delete {}; move them with `cluster agents "
                                           "drain --wait 10m {}`, or confirm with --yes",
                                           status->job_files, agent)};
  }
  // The masters refuse the question of a revoked machine.
  const Errc code = status.error().code;
  if (is_forced || code == Errc::permission || code == Errc::not_found) return {};
  if (const auto fresh = credentials.refresh(); !fresh && fresh.error().code == Errc::permission)
    return {};
  return masters_needed_error(sentence_of(status.error()),
                              credentials.identity().kind == IdentityKind::master);
}

// Returns true if the cluster has revoked this machine.
Result<bool> tell_masters(const MachineDirectory& directory, LeaveChoices choices) {
  const auto credentials = Credentials::open(directory.path());
  if (!credentials && choices.is_forced && choices.deletes_data) return false;
  if (!credentials)
    return Error{credentials.error().code,
                 credentials.error().context + "; --force --yes deletes the node anyway"};
  const bool is_master = credentials->identity().kind == IdentityKind::master;
  const bool is_alone = is_master && credentials->masters() == std::vector{credentials->endpoint()};
  if (!choices.deletes_data && !is_alone) {
    const auto checked =
        check_no_job_files(*credentials, stored_agent_of(directory.path()), choices.is_forced);
    if (!checked) return checked.error();
  }
  const bool is_stopped_alone = is_alone && !directory.running_node();
  const auto removed =
      is_master && !is_stopped_alone ? remove_own_member(*credentials) : Result<bool>(!is_master);
  if (removed && !*removed) {
    if (choices.deletes_data) return false;
    return Error{
        Errc::failed,
        "this is the only master, so the whole cluster would be deleted; confirm with --yes"};
  }
  // A removal closes the member's connections, so only this shows whether it took effect.
  const auto revoked = credentials->revoke();
  if (revoked) return true;
  const std::string why = sentence_of(removed ? revoked.error() : removed.error());
  // Without a quorum, this master may have the only copy of the state.
  if (!choices.is_forced || (is_master && !choices.deletes_data))
    return masters_needed_error(why, is_master);
  complain(fmt::format("the masters were not told ({}); run `cluster {} remove {}` elsewhere", why,
                       is_master ? "members" : "identities", credentials->identity().name));
  return false;
}

Result<void> check_no_volumes(const MachineDirectory& directory) {
  bool has_backups = false;
  std::string names;
  std::error_code ignored;
  for (const auto& entry :
       std::filesystem::directory_iterator(directory.agent_path() + "/volumes", ignored)) {
    if (entry.path().filename() == "backups,") {
      has_backups = !std::filesystem::is_empty(entry.path(), ignored);
    } else if (entry.is_directory(ignored) && entry.path().filename() != "staged,") {
      names += (names.empty() ? "" : ", ") + entry.path().filename().string();
    }
  }
  if (names.empty() && has_backups) {
    return Error{Errc::failed,
                 "this would delete backups of other machines' volumes; see `cluster volumes "
                 "protection`, and confirm with --yes"};
  }
  if (names.empty()) return {};
  return Error{Errc::failed, "this would delete the volumes " + names +
                                 "; move them with `cluster volumes move`, or confirm with --yes"};
}

int cmd_leave(const LeaveCommand& options) {
  MachineDirectory directory(options.directory);
  const bool is_set_up = path_exists(directory.options_path());
  if (!is_set_up && !directory.is_unused()) {
    return fail({Errc::not_found,
                 directory.path() + " was not set up by `cluster create` or `cluster join`"});
  }
  auto done = is_set_up ? directory.begin_change() : remove_unit(directory.path());
  if (done && is_set_up) done = leave_cluster(directory, options.choices);
  if (!done) return fail(done.error());
  if (options.json) {
    print_json({{"changed", is_set_up}, {"directory", directory.path()}});
  } else if (is_set_up) {
    fmt::print("this machine has left its cluster; {} is deleted\n", directory.path());
  } else {
    fmt::print("there is no node in {}{}\n", directory.path(),
               ::geteuid() == 0 ? "" : "; for root's node, use sudo");
  }
  return 0;
}

}  // namespace

Result<void> leave_cluster(const MachineDirectory& directory, LeaveChoices choices) {
  if (!choices.deletes_data) {
    if (auto checked = check_no_volumes(directory); !checked) return checked;
  }
  if (Credentials::exist_in(directory.path())) {
    const auto node = directory.running_node();
    const auto is_revoked = tell_masters(directory, choices);
    if (!is_revoked) return is_revoked.error();
    // A revoked node ends its tasks with their grace periods, and then exits.
    if (*is_revoked && node)
      wait_for_end({*node}, std::chrono::steady_clock::now() + node_stop_timeout);
  }
  if (auto removed = remove_unit(directory.path()); !removed) return removed;
  if (auto stopped = stop_node(directory); !stopped) return stopped;
  end_machine_tasks(directory);
  return directory.remove();
}

Result<void> stop_node(const MachineDirectory& directory) {
  if (const auto node = directory.running_node()) {
    send_signal(*node, SIGTERM);
    end_all({*node}, node_stop_timeout);
  }
  if (directory.running_node())
    return Error{Errc::failed, "cannot stop the node in " + directory.path()};
  return {};
}

void end_machine_tasks(const MachineDirectory& directory) {
  const auto supervisors = supervisors_of(directory.agent_path(), /*is_copied=*/false);
  std::ranges::for_each(supervisors, destroy_task);
  end_all(supervisors, node_stop_timeout);
  stop_ingress_proxy(directory.ingress_path());
  remove_service_routes(directory.agent_path());
}

void add_leave(CliCommand program) {
  const auto options = std::make_shared<LeaveCommand>();
  const CliCommand command =
      program.add("leave", "Take this machine out of its cluster, and delete its node",
                  [options] { return cmd_leave(*options); });
  add_machine_directory(command, options->directory);
  command.flag("--yes", options->choices.deletes_data,
               "Also delete volumes, the files of jobs, or the cluster's only master");
  command.flag("--force", options->choices.is_forced, "Even if the masters are unreachable");
  command.json(options->json);
  command.footer(
      "Examples:\n  sudo cluster leave\n\nIts tasks are killed. To move them without an "
      "interruption, run `cluster agents drain` first.");
}

}  // namespace cluster::app
