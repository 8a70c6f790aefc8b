// `cluster down`: stops the cluster that `up` started and removes its files.
#include <fmt/format.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <iostream>
#include <memory>

#include "cli.hpp"
#include "local_cluster.hpp"
#include "ordered_shutdown.hpp"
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

std::string list_volumes(const LocalCluster& cluster, const std::vector<std::string>& volumes) {
  std::string text = cluster.directory + " with " + count_of(volumes.size(), "volume") + ":\n";
  for (const std::string& volume : volumes) text += "  " + for_terminal(volume) + "\n";
  return text;
}

// Asks only if the input is a terminal, and only if there are volumes.
bool may_delete_volumes(const LocalCluster& cluster) {
  if (::isatty(STDIN_FILENO) == 0) return true;
  const std::vector<std::string> volumes = volumes_on_disk(cluster);
  if (volumes.empty()) return true;
  const std::string question =
      "this deletes " + list_volumes(cluster, volumes) + "Delete this data? [y/N] ";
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
  const bool removes = !options.keep && (cluster.is_over || !cluster.keep);
  if (removes && !options.yes && !may_delete_volumes(cluster)) {
    complain("nothing was stopped or deleted; `cluster down --keep` keeps the data");
    return 1;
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
  if (removes) {
    std::printf("\n");
    const std::vector<std::string> volumes = volumes_on_disk(cluster);
    if (auto emptied = empty_local_cluster(cluster); !emptied) return fail(emptied.error());
    if (!volumes.empty()) std::printf("deleted %s", list_volumes(cluster, volumes).c_str());
    std::error_code failure;
    std::filesystem::remove_all(directory, failure);
    if (!failure) return 0;
    return fail(
        Error{Errc::permission, fmt::format("cannot remove {}: {}", directory, failure.message())});
  }
  for (auto* daemons : {&cluster.masters, &cluster.agents}) {
    for (LocalDaemon& daemon : *daemons) daemon.process = {};
  }
  std::printf("; %s is kept\n", directory.c_str());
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
  command.flag("--yes", options->yes, "Delete volumes without asking on a terminal");
  command.duration("--timeout", options->timeout,
                   "How long a process may take to stop before it is killed");
  command.footer(
      "Examples:\n"
      "  cluster down\n"
      "  cluster down --dir /tmp/c --keep\n\n"
      "Tasks stop first (SIGTERM, grace period, SIGKILL), then agents, then masters.\n"
      "Services stop before those on which they depend.\n"
      "Without --keep, here or at `up`, the directory is deleted with all volumes.\n"
      "If there are any and the input is a terminal, it asks first.");
}

}  // namespace cluster::app
