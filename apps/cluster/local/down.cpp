// `cluster down`: stops the cluster that `up` started and removes its files. Volumes and secrets
// are deleted only with the user's consent.
#include <fmt/format.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <iostream>
#include <memory>

#include "cli.hpp"
#include "local_cluster.hpp"
#include "ordered_shutdown.hpp"
#include "rescue/stopped_daemons.hpp"
#include "stop_cluster.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct DownOptions {
  std::string directory;
  bool keep = false;
  bool yes = false;
  Duration timeout = std::chrono::seconds(20);
};

// Returns, for example, "1 volume:" and a line for each. Empty: there are none.
std::string list_items(const std::vector<std::string>& names, const char* noun) {
  std::string text = names.empty() ? "" : count_of(names.size(), noun) + ":\n";
  for (const std::string& name : names) text += "  " + for_terminal(name) + "\n";
  return text;
}

// Lists what the user could not get back. Empty: the stopped cluster has nothing like that.
std::string list_user_data(const LocalCluster& cluster) {
  const std::string volumes = list_items(volumes_on_disk(cluster), "volume");
  if (cluster.is_over) return volumes;  // An earlier `down` has begun to delete the masters' state.
  const auto names = secrets_on_disk(cluster);
  const std::string secrets = names ? list_items(*names, "secret")
                                    : "a state that may have secrets, but cannot be read:\n  " +
                                          names.error().context + "\n";
  return volumes + (volumes.empty() || secrets.empty() ? "" : "and ") + secrets;
}

bool confirms_deletion(const LocalCluster& cluster, const std::string& data) {
  const std::string question =
      "this deletes " + cluster.directory + " with " + data + "Delete this data? [y/N] ";
  // Both outputs may be redirected, so the question goes where the answer comes from.
  if (::write(STDIN_FILENO, question.data(), question.size()) < 0)
    std::fputs(question.c_str(), stderr);
  std::string answer;
  std::getline(std::cin, answer);
  return answer == "y" || answer == "Y" || answer == "yes";
}

int cmd_down(const DownOptions& options) {
  std::string directory = chosen_directory(options.directory);
  auto known = load_local_cluster(directory);
  if (!known) return fail(known.error());
  if (!*known) {
    std::printf("no cluster in %s: nothing to stop\n", directory.c_str());
    return 0;
  }
  auto lock = DirectoryLock::take(directory);
  if (!lock) return fail(lock.error());
  // Loads it again, because an `up` may have ended only now.
  auto loaded = load_local_cluster(directory);
  if (!loaded) return fail(loaded.error());
  if (!*loaded) return 0;
  LocalCluster cluster = **std::move(loaded);
  bool removes = !options.keep && (cluster.is_over || !cluster.keep);
  const bool can_ask = ::isatty(STDIN_FILENO) != 0;
  bool is_confirmed = options.yes;
  if (removes && !is_confirmed && can_ask) {
    const std::string volumes = list_items(volumes_on_disk(cluster), "volume");
    is_confirmed = !volumes.empty() && confirms_deletion(cluster, volumes);
    if (!volumes.empty() && !is_confirmed) {
      complain("nothing was stopped or deleted; `cluster down --keep` keeps the data");
      return 1;
    }
  }
  find_processes(cluster);

  std::printf("stopping the cluster in %s\n", directory.c_str());
  std::fflush(stdout);
  stop_dependent_services(cluster, options.timeout);
  Stopped stopped = stop_cluster(cluster, options.timeout);
  std::printf("stopped %s and %s", count_of(stopped.agents, "agent").c_str(),
              count_of(stopped.masters, "master").c_str());
  if (stopped.killed > 0) {
    std::printf("; %s had to be killed", count_of(stopped.killed, "process").c_str());
  }
  if (stopped.swept > 0) {
    std::printf("; killed %s that no agent had ended", count_of(stopped.swept, "task").c_str());
  }
  // Only now can no task add a volume, and the masters' state can be read.
  const std::string data = removes && !is_confirmed ? list_user_data(cluster) : "";
  if (!data.empty()) {
    std::printf("\n");
    std::fflush(stdout);
    removes = can_ask && confirms_deletion(cluster, data);
  }
  if (removes) {
    if (data.empty()) std::printf("\n");
    const std::string volumes = list_items(volumes_on_disk(cluster), "volume");
    if (auto emptied = empty_local_cluster(cluster); !emptied) return fail(emptied.error());
    if (!volumes.empty()) std::printf("deleted %s with %s", directory.c_str(), volumes.c_str());
    std::error_code failure;
    std::filesystem::remove_all(directory, failure);
    if (!failure) return 0;
    return fail(
        Error{Errc::permission, fmt::format("cannot remove {}: {}", directory, failure.message())});
  }
  for (auto* daemons : {&cluster.masters, &cluster.agents}) {
    for (LocalDaemon& daemon : *daemons) daemon.process = {};
  }
  if (data.empty()) {
    std::printf("; %s is kept\n", directory.c_str());
  } else {
    std::printf("%s is kept with %s`cluster down --yes` deletes it\n", directory.c_str(),
                data.c_str());
  }
  if (cluster.is_over)
    complain("an earlier `cluster down` has deleted a part of it, so it cannot start again");
  auto saved = save_local_cluster(cluster);
  return saved ? 0 : fail(saved.error());
}

}  // namespace

void add_down(CliCommand program) {
  const auto options = std::make_shared<DownOptions>();
  const CliCommand command = program.add("down", "Stop the cluster that `up` started",
                                         [options] { return cmd_down(*options); });
  command.option("--dir", options->directory,
                 "The directory given to `up`; default: CLUSTER_DIR, else ~/.local/state/cluster");
  command.flag("--keep", options->keep, "Leave the directory for the next `up`");
  command.flag("--yes", options->yes, "Delete the directory even if it has volumes or secrets");
  command.duration("--timeout", options->timeout,
                   "How long a process may take to stop before it is killed");
  command.footer(
      "Examples:\n"
      "  cluster down\n"
      "  cluster down --dir /tmp/c --keep\n\n"
      "Tasks stop first (SIGTERM, grace period, SIGKILL), then agents, then masters.\n"
      "Services stop before those on which they depend.\n"
      "Without --keep, here or at `up`, the directory is deleted. If it has volumes or\n"
      "secrets, that needs --yes or an answer at a terminal; otherwise it is kept for the next "
      "`up`.");
}

}  // namespace cluster::app
