#include "copied_cluster.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "agentlib/copied_directory.hpp"
#include "base/random.hpp"
#include "cluster/resources.hpp"
#include "local/cluster_starter.hpp"
#include "local/local_addresses.hpp"
#include "replog/recovery/copied_members.hpp"
#include "replog/recovery/inspection.hpp"
#include "replog/storage/directory.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

namespace fs = std::filesystem;

std::string draft_of(const LocalCluster& cluster, const LocalDaemon& master) {
  return cluster.directory_of(master) + ".new";
}

// The description that was copied still names the processes of the original.
bool is_original_running(const LocalCluster& cluster) {
  const auto described = load_local_cluster(cluster.directory);
  return described && *described &&
         std::ranges::any_of((*described)->agents, [](const LocalDaemon& agent) {
           return agent.runs() && is_alive(agent.process);
         });
}

// A symbolic link leads the copy to the same data as the original.
Result<void> check_no_links(const fs::path& agent) {
  std::error_code ignored;
  std::vector<fs::path> paths{agent, agent / "volumes"};
  for (const auto& volume : fs::directory_iterator(agent / "volumes", ignored))
    paths.push_back(volume.path());
  for (const fs::path& path : paths) {
    if (!fs::is_symlink(path, ignored)) continue;
    return Error{Errc::already_exists,
                 path.string() +
                     " is a link to data that the original may use; replace it by a copy of that "
                     "data, or stop the original for good and use --follow-links"};
  }
  return {};
}

Result<void> detach_agents(const LocalCluster& cluster, bool follow_links) {
  for (const LocalDaemon& agent : cluster.agents) {
    const std::string directory = cluster.directory_of(agent);
    auto done = follow_links ? Result<void>() : check_no_links(directory);
    if (done) done = agentlib::detach_copied_directory(directory);
    if (!done) return done;
  }
  return {};
}

// The logs describe the original's processes. In a hard-linked copy they are even the same files,
// to which both clusters would write.
Result<void> remove_logs(const LocalCluster& cluster) {
  const std::string path = cluster.directory + "/log";
  std::error_code failure;
  fs::remove_all(path, failure);
  if (!failure) return {};
  return Error{Errc::storage, fmt::format("cannot remove {}: {}", path, failure.message())};
}

// Gives the tasks other ports than those of the original's tasks.
void shift_task_ports(LocalCluster& cluster) {
  std::optional<bool> is_upward;
  for (LocalDaemon& agent : cluster.agents) {
    auto resources = Resources::parse(agent.value_of("--resources"));
    if (!resources || !resources->values().contains("ports")) continue;
    const auto* ports = std::get_if<Ranges>(&resources->values().at("ports"));
    if (ports == nullptr || ports->size() != 1) continue;
    const auto& range = ports->front();
    if (!is_upward) is_upward = range.first + 2 * task_ports <= task_port_end;
    const std::uint64_t first = *is_upward ? range.first + task_ports : range.first - task_ports;
    resources->set("ports", Ranges{{.first = first, .end = first + range.end - range.first}});
    std::ranges::find(agent.settings, "--resources")[1] = resources->to_string();
  }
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

// Makes the masters' directories anew under another cluster id, each from its own or all from
// `source`.
Result<void> renew_masters(LocalCluster& cluster, const std::string& source = {}) {
  std::vector<replog::CopiedMember> members;
  for (const LocalDaemon& master : cluster.masters) {
    members.push_back({.id = NodeId(master.number),
                       .from = source.empty() ? cluster.directory_of(master) : source,
                       .to = draft_of(cluster, master),
                       .endpoint = master.endpoint});
  }
  const ClusterUid own(system_random() | 1);
  auto done =
      replog::copy_cluster(members, own, system_random(), source.empty() ? WallTime() : wall_now());
  if (!done) return done;
  // From here on, the drafts are the masters' directories.
  cluster.cluster = own;
  done = save_local_cluster(cluster);
  return done ? take_drafts(cluster) : done;
}

// Nothing but the result of `cluster restore` may be there, because all directories are replaced.
bool is_restored(const LocalCluster& cluster) {
  const std::string first = cluster.directory_of(cluster.masters.front());
  const auto known = replog::read_directory(first);
  if (!known || known->is_copy || known->identity.cluster == cluster.cluster) return false;
  std::error_code ignored;
  const auto present = std::ranges::count_if(cluster.masters, [&](const LocalDaemon& master) {
    return fs::exists(cluster.directory_of(master), ignored);
  });
  if (present > 1 || fs::exists(first + "/backups", ignored)) return false;
  const auto found = replog::inspect_directory(first, replog::InspectionDepth::quick);
  return found && !found->is_in_use &&
         found->recovered.configuration.record().founding == replog::FoundingId::at({}, 0);
}

}  // namespace

Result<bool> settle_copy(LocalCluster& cluster, bool follow_links) {
  if (auto taken = take_drafts(cluster); !taken) return std::move(taken).error();
  if (is_restored(cluster)) {
    say("the masters begin with the restored data");
    const auto renewed = renew_masters(cluster, cluster.directory_of(cluster.masters.front()));
    return renewed ? Result<bool>(false) : renewed.error();
  }
  if (!is_copy(cluster)) return false;
  if (const LocalDaemon* running = cluster.running()) {
    return Error{
        Errc::already_exists,
        fmt::format("a master's directory in {} is a copy, but {} is running and needs the "
                    "directories as they are; first stop the cluster with `cluster down --keep`",
                    cluster.directory, running->name)};
  }
  say(cluster.directory +
      " is a copy of a cluster's directory: it becomes a cluster of its own, and keeps its "
      "volumes");
  const bool has_original = is_original_running(cluster);
  if (auto done = detach_agents(cluster, follow_links && !has_original); !done)
    return std::move(done).error();
  if (auto removed = remove_logs(cluster); !removed) return std::move(removed).error();
  if (has_original) shift_task_ports(cluster);
  if (auto chosen = choose_ports(cluster); !chosen) return std::move(chosen).error();
  if (auto renewed = renew_masters(cluster); !renewed) return std::move(renewed).error();
  return true;
}

}  // namespace cluster::app
