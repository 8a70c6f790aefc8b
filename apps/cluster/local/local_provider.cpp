#include "local_provider.hpp"

#include <sys/wait.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <mutex>
#include <utility>
#include <vector>

#include "cluster/certificates.hpp"
#include "cluster/resources.hpp"
#include "local_addresses.hpp"
#include "local_cluster.hpp"
#include "rescue/stopped_daemons.hpp"
#include "stop_cluster.hpp"
#include "system.hpp"

namespace cluster::app {
namespace {

constexpr std::uint64_t ports_of_local_machine = 100;
constexpr Duration local_machine_stop_max = std::chrono::seconds(5);

// Returns the ports for a new agent's tasks. The search begins at a place that depends on the
// cluster, because other clusters on this machine search too.
Ranges free_task_ports(const LocalCluster& cluster) {
  Resources free;
  free.set("ports", Ranges{{task_port_min, task_port_end}});
  for (const LocalDaemon& agent : cluster.agents) {
    const auto offered = Resources::parse(agent.value_of("--resources"));
    if (offered && free.compatible(*offered)) free -= *offered;
  }
  constexpr std::uint64_t blocks = (task_port_end - task_port_min) / ports_of_local_machine;
  for (std::uint64_t i = 0; i < blocks; ++i) {
    const std::uint64_t first =
        task_port_min + (cluster.cluster.value() % blocks + i) % blocks * ports_of_local_machine;
    Ranges block{{first, first + ports_of_local_machine}};
    Resources wanted;
    wanted.set("ports", block);
    if (free.contains(wanted)) return block;
  }
  return {};
}

Result<LocalDaemon> describe_local_machine(const LocalCluster& cluster,
                                           const MachineRequest& request) {
  auto resources = Resources::parse(request.resources);
  if (!resources) return std::move(resources).error();
  Ranges ports = free_task_ports(cluster);
  std::vector<std::uint16_t> taken = ports_of(cluster);
  const auto port = take_free_port(taken);
  if (!port || ports.empty()) return Error{Errc::insufficient, "this machine has no free ports"};
  resources->set("ports", std::move(ports));
  std::error_code failure;
  const auto megabytes = std::filesystem::space(cluster.directory, failure).available >> 20;
  if (!failure && !resources->values().contains("disk"))
    resources->set("disk", Scalar::whole(static_cast<std::int64_t>(megabytes)));
  LocalDaemon agent;
  // The logs of deleted machines stay, so no name is used twice.
  for (const LocalDaemon& other : cluster.agents)
    agent.number = std::max(agent.number, other.number);
  while (agent.name.empty() || path_exists(cluster.log_file_of(agent)))
    agent.name = "agent-" + std::to_string(++agent.number);
  agent.endpoint = {.host = "127.0.0.1", .port = *port};
  agent.settings = {"--resources", resources->to_string(), "--no-cpu-quota", "--http",
                    "127.0.0.1:0"};
  for (const auto& [name, value] : request.attributes)
    agent.settings.insert(agent.settings.end(),
                          {"--attribute", std::string(name).append("=").append(value)});
  if (cluster.agents.empty()) return agent;
  const std::vector<std::string>& first = cluster.agents.front().settings;
  for (std::size_t i = 0; i + 1 < first.size(); ++i) {
    if (first[i] == "--host-path" || first[i] == "--log-level")
      agent.settings.insert(agent.settings.end(), {first[i], first[i + 1]});
  }
  return agent;
}

class LocalProvider final : public MachineProvider {
 public:
  explicit LocalProvider(std::string directory) : directory_(std::move(directory)) {}

  Result<std::string> create(const MachineRequest& request, const std::stop_token& stop) override {
    if (!request.settings.empty() || !request.type_settings.empty())
      return Error{Errc::invalid_argument, "the provider local has no settings"};
    auto locked = lock(stop);
    if (!locked) return std::move(locked).error();
    LocalCluster& cluster = locked->cluster;
    auto described = describe_local_machine(cluster, request);
    if (!described) return std::move(described).error();
    LocalDaemon& agent = cluster.agents.emplace_back(*std::move(described));
    if (!cluster.insecure) {
      const auto issued = CertificateAuthority(cluster.certificates())
                              .ensure_issued({.kind = CertificateOwner::Kind::agent,
                                              .name = std::to_string(agent.number),
                                              .hosts = {"127.0.0.1", "localhost"}});
      if (!issued) return Error{Errc::invalid_argument, issued.error().context};
    }
    // It is recorded first, so that `down` finds it even if this master dies now.
    if (auto saved = save_local_cluster(cluster); !saved) return saved.error();
    const auto process =
        spawn_detached(cluster.arguments_of(agent), directory_, cluster.log_file_of(agent));
    if (!process) return process.error();
    agent.process = *process;
    if (auto saved = save_local_cluster(cluster); !saved) return saved.error();
    return agent.name;
  }

  Result<std::vector<ProvidedMachine>> list(const MachineRequest& request,
                                            const std::stop_token&) override {
    const auto cluster = load();
    if (!cluster) return cluster.error();
    std::vector<ProvidedMachine> machines;
    for (const LocalDaemon& agent : cluster->agents) {
      if (agent.attribute("pool") == request.pool)
        machines.push_back({.machine = agent.attribute("pool_machine"), .provider_id = agent.name});
    }
    return machines;
  }

  Result<void> remove(const MachineRequest& request, const std::stop_token& stop) override {
    auto locked = lock(stop);
    if (!locked) return std::move(locked).error();
    LocalCluster& cluster = locked->cluster;
    const auto agent = std::ranges::find_if(cluster.agents, [&](const LocalDaemon& one) {
      return one.name == request.provider_id && one.attribute("pool_machine") == request.machine;
    });
    if (agent == cluster.agents.end()) return {};
    LocalCluster part = cluster;
    part.agents = {*agent};
    find_processes(part);
    for (LocalDaemon& master : part.masters) master.process = {};
    stop_cluster(part, local_machine_stop_max);
    if (agent->runs()) ::waitpid(agent->process.pid, nullptr, WNOHANG);
    for (const std::string& path : {cluster.directory_of(*agent), cluster.certificate_of(*agent)}) {
      if (path_exists(path) && !remove_daemon_files(path))
        return Error{Errc::failed, "cannot remove " + path};
    }
    release_port(agent->endpoint.port);
    cluster.agents.erase(agent);
    return save_local_cluster(cluster);
  }

 private:
  struct Locked {
    std::unique_lock<std::mutex> turn;
    DirectoryLock directory;
    LocalCluster cluster;
  };

  Result<LocalCluster> load() const {
    auto cluster = load_local_cluster(directory_);
    if (!cluster) return std::move(cluster).error();
    if (*cluster && !(*cluster)->is_over) return **std::move(cluster);
    return Error{Errc::invalid_argument, "the provider local needs a cluster of `cluster up`"};
  }

  // `down` holds the directory's lock until the masters have ended, so no machine starts after it.
  Result<Locked> lock(const std::stop_token& stop) const {
    static std::mutex mutex;  // Calls of this process wait here, without the lock's time limit.
    std::unique_lock turn(mutex);
    if (stop.stop_requested()) return Error{Errc::overloaded, "other calls took too long"};
    if (auto exists = load(); !exists) return std::move(exists).error();
    auto directory = DirectoryLock::take(directory_);
    if (!directory) return Error{Errc::overloaded, directory.error().context};
    auto cluster = load();
    if (!cluster) return std::move(cluster).error();
    return Locked{std::move(turn), *std::move(directory), *std::move(cluster)};
  }

  const std::string directory_;
};

}  // namespace

std::shared_ptr<MachineProvider> find_machine_provider(const std::string& master_directory,
                                                       const std::string& name) {
  if (name == "local") {
    const std::filesystem::path own = chosen_directory(master_directory);
    return std::make_shared<LocalProvider>(own.parent_path());
  }
  std::error_code failure;
  const auto prefix =
      std::filesystem::read_symlink("/proc/self/exe", failure).parent_path().parent_path();
  return find_provider_program(
      name, {environment_variable("CLUSTER_PROVIDER_DIR"), "/etc/cluster/providers",
             failure ? "" : (prefix / "share/libcluster/providers").string()});
}

}  // namespace cluster::app
