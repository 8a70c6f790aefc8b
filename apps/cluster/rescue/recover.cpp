// `cluster recover`: helps when most masters are lost for good, or when a master's disk was saved
// as a copy. It only explains, unless an option tells it what to change.
#include <cstdio>
#include <memory>

#include "base/random.hpp"
#include "cli.hpp"
#include "cluster/text.hpp"
#include "new_cluster_text.hpp"
#include "replog/protocol/second_log.hpp"
#include "replog/recovery/force_new_cluster.hpp"
#include "replog/recovery/inspection.hpp"
#include "replog/recovery/new_cluster.hpp"
#include "setup/recover_node.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct RecoverOptions {
  std::string survivor;   // The directory of a remaining master.
  std::string directory;  // The log directory of the new cluster's first master.
  std::string listen;     // HOST:PORT of the new cluster's first master.
  bool force_new_cluster = false;
  bool adopt_copy = false;
  bool in_place = false;
  bool force = false;
  SecurityOptions security;
};

using replog::Inspection;

// Prints the facts that an operator needs to decide.
void describe(const std::string& path, const Inspection& found, bool has_entries) {
  const auto& recovered = found.recovered;
  auto members = recovered.configuration.all();
  std::size_t voters = 0;
  std::printf("%s: member %llu of cluster %s%s\n", path.c_str(),
              static_cast<unsigned long long>(found.directory.identity.member.value()),
              to_hex(found.directory.identity.cluster).c_str(),
              found.directory.is_copy ? ", a COPY of its directory" : "");
  // A witness has the positions of the log, but must not look like its longest copy.
  if (has_entries) {
    std::printf("  confirmed, as far as it knows: everything before %s\n",
                number(recovered.chosen_end).c_str());
    std::printf("  received, perhaps confirmed:   up to %s\n",
                number(std::max(found.end, recovered.chosen_end)).c_str());
  }
  std::printf("  members that it knows:\n");
  for (const auto& member : members) {
    if (member.role != MemberRole::learner) ++voters;
    std::printf("    %llu  %-7s  %s\n", static_cast<unsigned long long>(member.id.value()),
                std::string(to_string(member.role)).c_str(), to_string(member.endpoint).c_str());
  }
  if (members.empty()) return;
  const auto& identity = found.directory.identity;
  if (recovered.configuration.record().is_second_log) {
    std::printf(
        "\n%s.\n%s\n", replog::second_log_error(path, identity.member).context.c_str(),
        with_called_name("To keep the second log instead, see `cluster recover --help`.").c_str());
    return;
  }
  std::printf(
      "\nWhile %s of these voters can be started with their directories, start them: nothing is "
      "lost "
      "then.\n"
      "%s\n",
      std::to_string(voters / 2 + 1).c_str(),
      with_called_name("If they are lost for good, see `cluster recover --help`.").c_str());
}

void remind_of_state(const std::string& path) {
  std::printf(
      "\n%s does NOT hold all data: the older entries are only in the program's DurableState.\n"
      "A new cluster needs this member's state as well.\n",
      path.c_str());
}

int look(const RecoverOptions& options) {
  auto found = replog::inspect_directory(options.survivor, replog::InspectionDepth::quick);
  if (!found) return fail(found.error());
  const replog::Store& store = *found->store;
  const auto usable = found->fatal
                          ? Result<void>{}
                          : replog::check_not_witness(options.survivor, store, found->recovered);
  describe(options.survivor, *found, usable.has_value());
  if (found->fatal) return fail(*found->fatal);
  if (!usable) return fail(usable.error());
  if (found->is_in_use) return 0;  // Its snapshots may change meanwhile.
  const auto needs_state = replog::has_state_elsewhere(options.survivor, store, found->recovered);
  if (!needs_state) return fail(needs_state.error());
  if (*needs_state) remind_of_state(options.survivor);
  return 0;
}

int adopt(const RecoverOptions& options) {
  auto found = replog::read_directory(options.survivor);
  if (!found) return fail(found.error());
  if (!found->is_copy) {
    return fail(Error{Errc::invalid_argument,
                      options.survivor + " is not a copy: start the master with it as it is"});
  }
  auto adopted = replog::adopt_directory(options.survivor);
  if (!adopted) return fail(adopted.error());
  std::printf(
      "%s is member %llu's directory now. Make sure that the original never starts again, and "
      "that\n"
      "it was not in use after this copy was made: otherwise two leaders may decide differently.\n",
      options.survivor.c_str(), static_cast<unsigned long long>(adopted->member.value()));
  return 0;
}

int force_new_cluster(const RecoverOptions& options) {
  auto listen = parse_endpoint(options.listen);
  if (!listen) return fail(Error{Errc::invalid_argument, "--listen: " + listen.error().context});
  if (listen->port == 0) {
    return fail(Error{Errc::invalid_argument, "--listen: a master's port cannot be 0"});
  }
  auto forced = replog::force_new_cluster(options.survivor, options.directory,
                                          ClusterUid(system_random() | 1), *listen, system_random(),
                                          LogOptions{}.store_bytes_max, wall_now());
  if (!forced) return fail(forced.error());
  std::printf(
      "%s is the only member, %llu, of the NEW cluster %s.\n"
      "  kept: everything before %s, and what the survivor had received, up to %s\n"
      "  LOST: every change that this survivor had not received\n\n"
      "%s\n"
      "Do not start masters of the old cluster again: agents and clients would use them.\n"
      "%s was not changed; keep it until you are sure.\n",
      options.directory.c_str(), static_cast<unsigned long long>(forced->identity.member.value()),
      to_hex(forced->identity.cluster).c_str(), number(forced->chosen_end).c_str(),
      number(forced->end).c_str(), how_to_start(options.directory).c_str(),
      options.survivor.c_str());
  if (forced->needs_state) remind_of_state(options.directory);
  return 0;
}

int cmd_recover(const RecoverOptions& options) {
  if (options.in_place) return recover_node(options.survivor, options.security, options.force);
  if (options.force_new_cluster) return force_new_cluster(options);
  if (options.adopt_copy) return adopt(options);
  return look(options);
}

}  // namespace

void add_recover(CliCommand program) {
  const auto options = std::make_shared<RecoverOptions>();
  const CliCommand command =
      program.add("recover", "Recover from permanent quorum loss with one master's data",
                  [options] { return cmd_recover(*options); });
  command.option("survivor", options->survivor,
                 "A master's directory; default with --in-place: that of `cluster create`");
  command.before_run([options] {
    return std::string(options->survivor.empty() && !options->in_place
                           ? "survivor is required: name a master's directory, or use --in-place"
                           : "");
  });
  const CliOption in_place =
      command.flag("--in-place", options->in_place,
                   "Make this node the only master, with its agent, tasks, volumes and CA");
  command.flag("--force", options->force, "Even if another survivor has a longer log")
      .needs(in_place);
  const CliOption force =
      command.flag("--force-new-cluster", options->force_new_cluster,
                   "Make --dir the only master of a new cluster, with the survivor's data");
  const CliOption directory =
      command.option("--dir", options->directory, "A new or empty directory");
  const CliOption listen =
      command.option("--listen", options->listen, "HOST:PORT of the new cluster's first master");
  force.needs(directory).needs(listen).excludes(in_place);
  directory.needs(force);
  listen.needs(force);
  command
      .flag("--adopt-copy", options->adopt_copy,
            "The survivor is a copy of the last state of a lost disk: use it as the original")
      .excludes(force)
      .excludes(in_place);
  add_security(command, options->security);
  command.footer(
      "Examples:\n"
      "  sudo cluster recover --in-place                          # after `create` or `join`\n"
      "  cluster recover /var/lib/cluster/master-2                # only checks\n"
      "  cluster recover /var/lib/cluster/master-2 --force-new-cluster \\\n"
      "    --dir /var/lib/cluster/new --listen 10.0.0.2:5050\n"
      "  cluster recover /mnt/saved/master-2 --adopt-copy\n\n"
      "If most masters can be started again, do that instead: nothing is lost then.\n"
      "--force-new-cluster loses every change that this survivor had not received, and keeps "
      "changes\n"
      "that it had received but that were never confirmed. Check every survivor and take the one\n"
      "whose log is longest. The survivor's directory is not changed.\n"
      "--in-place loses the same changes. It stops the node, and starts it as `cluster join` "
      "does.\n" +
      std::string(unknown_volumes_warning));
}

}  // namespace cluster::app
