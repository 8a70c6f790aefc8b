#include "stopped_daemons.hpp"

#include <filesystem>
#include <optional>

#include "agentlib/container/remove_tree.hpp"
#include "agentlib/network/proxy/haproxy.hpp"
#include "agentlib/network/proxy/local_services.hpp"
#include "agentlib/network/proxy/network/task_network.hpp"
#include "agentlib/process/run_files.hpp"
#include "agentlib/process/task_directory.hpp"
#include "api/pki/holder/folder.hpp"
#include "replay.hpp"
#include "replog/recovery/inspection.hpp"
#include "replog/recovery/moved_members.hpp"

namespace cluster::app {
namespace {

namespace fs = std::filesystem;

// Returns the directories of an agent's tasks that run under a supervisor.
std::vector<std::string> task_runs_in(const std::string& agent_directory) {
  std::vector<std::string> runs;
  std::error_code failure;
  const fs::path tasks = agentlib::tasks_directory(agent_directory);
  for (const auto& framework : fs::directory_iterator(tasks, failure)) {
    std::error_code inner;
    for (const auto& task : fs::directory_iterator(framework.path(), inner)) {
      const fs::path run = task.path() / "run";
      if (fs::exists(run / agentlib::supervisor_file, inner)) runs.push_back(run.string());
    }
  }
  return runs;
}

}  // namespace

Endpoint stored_endpoint_of(const LocalCluster& cluster, const LocalDaemon& master) {
  auto found =
      replog::inspect_directory(cluster.directory_of(master), replog::InspectionDepth::quick);
  if (!found) return master.endpoint;
  const auto* self = found->recovered.configuration.find(found->directory.identity.member);
  return self == nullptr ? master.endpoint : self->endpoint;
}

Result<void> store_endpoints(const std::string& master_directory, const std::vector<Peer>& moved) {
  auto stored = replog::move_members(master_directory, moved);
  if (!stored) return std::move(stored).error();
  return {};
}

// The marks in a copied directory name supervisors of the original cluster, so a supervisor must
// also work in the directory that contains its mark.
std::string stored_agent_of(const std::string& node_directory) {
  const auto state = pki::Folder(node_directory).load();
  return state ? state->agent : "";
}

std::vector<Process> supervisors_of(const std::string& agent_directory, bool is_copied) {
  std::vector<Process> found;
  for (const std::string& run : task_runs_in(agent_directory)) {
    auto text = agentlib::read_file(run + "/" + agentlib::supervisor_file);
    auto mark = text ? agentlib::decode_mark(*text) : std::nullopt;
    if (!mark || !agentlib::is_alive(*mark)) continue;
    Process process{.pid = mark->pid, .start_time = mark->start_time};
    if (!is_alive(process)) continue;
    // A supervisor keeps the record of its task's end open. Those of earlier versions did not, but
    // were started with the directory's path.
    const bool is_own =
        has_file_open_in(process, run) || (!is_copied && is_called_with(process, run));
    if (is_own) found.push_back(process);
  }
  return found;
}

void destroy_task(const Process& supervisor) { send_signal(supervisor, agentlib::destroy_signal); }

void remove_service_routes(const std::string& agent_directory) {
  proxy::remove_local_services(agent_directory);
  proxy::remove_task_network(agent_directory);
}

void stop_ingress_proxy(const std::string& ingress_directory) {
  proxy::Haproxy(ingress_directory).stop();
}

Result<std::vector<std::string>> secrets_on_disk(const LocalCluster& cluster) {
  std::optional<Replay> longest;
  std::optional<Error> problem;
  for (const LocalDaemon& master : cluster.masters) {
    auto replay = Replay::open(cluster.directory_of(master));
    if (!replay && replay.error().code != Errc::not_found) problem = replay.error();
    if (replay && (!longest || longest->end() < replay->end())) longest.emplace(*std::move(replay));
  }
  if (!longest && problem) return *problem;
  std::vector<std::string> names;
  if (!longest || longest->end() == Position(1)) return names;
  const auto last = longest->at(Position(longest->end().value() - 1));
  if (!last) return last.error();
  for (const auto& [name, secret] : last->state.cluster.secrets()) names.push_back(secret.name);
  return names;
}

bool remove_daemon_files(const std::string& path) { return agentlib::remove_tree(path); }

}  // namespace cluster::app
