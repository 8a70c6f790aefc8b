#include "copied_cluster.hpp"

#include <fmt/format.h>

#include <filesystem>

#include "base/random.hpp"
#include "cluster_starter.hpp"
#include "local_addresses.hpp"
#include "replog/recovery/copied_members.hpp"
#include "replog/storage/directory.hpp"

namespace cluster::app {
namespace {

namespace fs = std::filesystem;

std::string draft_of(const LocalCluster& cluster, const LocalDaemon& master) {
  return cluster.directory_of(master) + ".new";
}

// The agents' directories hold the identities of the original agents and name their tasks,
// processes and cgroups. Agents that started with them would end the tasks of the original cluster.
// The logs describe the original's processes. In a hard-linked copy they are even the same files,
// to which both clusters would write.
Result<void> remove_agents_and_logs(const LocalCluster& cluster) {
  std::vector<std::string> paths{cluster.directory + "/log"};
  for (const LocalDaemon& agent : cluster.agents) paths.push_back(cluster.directory_of(agent));
  for (const std::string& path : paths) {
    std::error_code failure;
    fs::remove_all(path, failure);
    if (failure)
      return Error{Errc::storage, fmt::format("cannot remove {}: {}", path, failure.message())};
  }
  return {};
}

Result<void> choose_ports(LocalCluster& cluster) {
  // The original cluster keeps its ports, even while it is down.
  std::vector<std::uint16_t> taken = ports_of(cluster);
  for (auto* daemons : {&cluster.masters, &cluster.agents}) {
    for (LocalDaemon& daemon : *daemons) {
      auto port = take_free_port(taken);
      if (!port) return std::move(port).error();
      auto http = take_free_port(taken);
      if (!http) return std::move(http).error();
      daemon.endpoint.port = *port;
      daemon.move_http(*http);
    }
  }
  return {};
}

// Moves drafts that belong to the saved cluster into place, and removes all others.
Result<void> take_drafts(const LocalCluster& cluster) {
  for (const LocalDaemon& master : cluster.masters) {
    const std::string draft = draft_of(cluster, master);
    const std::string directory = cluster.directory_of(master);
    auto made = replog::read_directory(draft);
    const bool is_ready = made && !made->is_copy && made->identity.cluster == cluster.cluster;
    std::error_code failure;
    fs::remove_all(is_ready ? directory : draft, failure);
    if (!failure && is_ready) fs::rename(draft, directory, failure);
    if (failure) {
      return Error{Errc::storage,
                   fmt::format("cannot replace {}: {}", directory, failure.message())};
    }
  }
  return {};
}

}  // namespace

Result<bool> settle_copy(LocalCluster& cluster) {
  if (auto taken = take_drafts(cluster); !taken) return std::move(taken).error();
  if (!is_copy(cluster)) return false;
  if (const LocalDaemon* running = cluster.running()) {
    return Error{
        Errc::already_exists,
        fmt::format("a master's directory in {} is a copy, but {} is running and needs the "
                    "directories as they are; first stop the cluster with `cluster down --keep`",
                    cluster.directory, running->name)};
  }
  say(cluster.directory + " is a copy of a cluster's directory: it becomes a cluster of its own");
  if (auto removed = remove_agents_and_logs(cluster); !removed) return std::move(removed).error();
  if (auto chosen = choose_ports(cluster); !chosen) return std::move(chosen).error();
  std::vector<replog::CopiedMember> members;
  for (const LocalDaemon& master : cluster.masters) {
    members.push_back({.id = NodeId(master.number),
                       .from = cluster.directory_of(master),
                       .to = draft_of(cluster, master),
                       .endpoint = master.endpoint});
  }
  const ClusterUid own(system_random() | 1);
  auto made = replog::copy_cluster(members, own, system_random());
  if (!made) return std::move(made).error();
  // From here on, the drafts are the masters' directories.
  cluster.cluster = own;
  if (auto saved = save_local_cluster(cluster); !saved) return std::move(saved).error();
  if (auto taken = take_drafts(cluster); !taken) return std::move(taken).error();
  return true;
}

}  // namespace cluster::app
