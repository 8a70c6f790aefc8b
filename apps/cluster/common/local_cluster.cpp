#include "local_cluster.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <thread>

#include "cluster/certificates.hpp"
#include "cluster/gpus.hpp"
#include "cluster/node_setup.hpp"
#include "host_name.hpp"
#include "json.hpp"
#include "rescue/stopped_daemons.hpp"
#include "security.hpp"
#include "system.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

namespace fs = std::filesystem;

// The time limit for the end of a killed process.
constexpr Duration last_breath_max = std::chrono::seconds(10);
constexpr Duration lock_pause = std::chrono::milliseconds(20);
constexpr int lock_attempts_max = 50;

std::string file_of(const std::string& directory) { return directory + "/cluster.json"; }

// The settings of a daemon that `up` passes on. All other arguments follow from the directory.
constexpr std::array settings_with_value{"--agent-timeout", "--attribute", "--host-path",
                                         "--http",          "--log-level", "--resources"};
constexpr std::array settings_alone{"--http-optional", "--no-cpu-quota"};

std::vector<std::string> settings_in(const std::vector<std::string>& arguments) {
  auto is_among = [](const auto& names, const std::string& word) {
    return std::find(names.begin(), names.end(), word) != names.end();
  };
  std::vector<std::string> settings;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const bool has_value = is_among(settings_with_value, arguments[i]) && i + 1 < arguments.size();
    if (!has_value && !is_among(settings_alone, arguments[i])) continue;
    if (has_value && arguments[i + 1].starts_with("hostname=")) continue;  // See `arguments_of`.
    settings.push_back(arguments[i]);
    if (has_value) settings.push_back(arguments[++i]);
  }
  return settings;
}

// The process and its command line are written for people and their tools. Only the settings among
// the arguments are read again.
Json to_json(const LocalCluster& cluster, const LocalDaemon& daemon) {
  return {{"name", daemon.name},
          {"number", daemon.number},
          {"endpoint", to_string(daemon.endpoint)},
          {"pid", daemon.process.pid},
          {"start_time", daemon.process.start_time},
          {"arguments", daemon.runs() ? cluster.arguments_of(daemon) : daemon.settings}};
}

std::optional<LocalDaemon> daemon_from(const Json& object) {
  if (!object.is_object()) return std::nullopt;
  for (const char* key : {"number", "pid", "start_time"}) {
    if (!object.contains(key) || !object[key].is_number_unsigned()) return std::nullopt;
  }
  for (const char* key : {"name", "endpoint"}) {
    if (!object.contains(key) || !object[key].is_string()) return std::nullopt;
  }
  LocalDaemon daemon;
  daemon.name = object["name"].get<std::string>();
  // Files below the directory of this name are removed, so it must not lead elsewhere.
  if (daemon.name.empty() || daemon.name.find_first_of("./") != std::string::npos)
    return std::nullopt;
  daemon.number = object["number"].get<std::uint64_t>();
  daemon.process = {.pid = object["pid"].get<pid_t>(),
                    .start_time = object["start_time"].get<std::uint64_t>()};
  auto endpoint = parse_endpoint(object["endpoint"].get<std::string>());
  if (!endpoint) return std::nullopt;
  daemon.endpoint = *std::move(endpoint);
  std::vector<std::string> arguments;
  if (object.contains("arguments") && object["arguments"].is_array()) {
    for (const auto& argument : object["arguments"]) {
      if (!argument.is_string()) return std::nullopt;
      arguments.push_back(argument.get<std::string>());
    }
  }
  daemon.settings = settings_in(arguments);
  return daemon;
}

std::string list_of(const std::vector<LocalDaemon>& masters, bool has_ids) {
  std::string text;
  for (const LocalDaemon& master : masters) {
    text += (text.empty() ? "" : ",") + (has_ids ? std::to_string(master.number) + "=" : "") +
            to_string(master.endpoint);
  }
  return text;
}

}  // namespace

std::string LocalDaemon::value_of(const std::string& option) const {
  const auto at = std::ranges::find(settings, option);
  return settings.end() - at < 2 ? "" : at[1];
}

std::string LocalDaemon::attribute(const std::string& key) const {
  for (const std::string& word : settings) {
    if (word.starts_with(key + "=")) return word.substr(key.size() + 1);
  }
  return {};
}

std::optional<Endpoint> LocalDaemon::http() const {
  auto address = parse_endpoint(value_of("--http"));
  return address ? std::optional(*std::move(address)) : std::nullopt;
}

void LocalDaemon::move_http(std::uint16_t port) {
  if (const auto now = http()) {
    std::ranges::find(settings, "--http")[1] = to_string(Endpoint{.host = now->host, .port = port});
  }
}

const LocalDaemon* LocalCluster::running() const {
  for (const auto* daemons : {&masters, &agents}) {
    for (const LocalDaemon& daemon : *daemons) {
      if (daemon.runs()) return &daemon;
    }
  }
  return nullptr;
}

std::vector<Endpoint> LocalCluster::master_endpoints() const {
  std::vector<Endpoint> endpoints;
  for (const auto& master : masters) endpoints.push_back(master.endpoint);
  return endpoints;
}

std::string LocalCluster::certificate_of(const LocalDaemon& daemon) const {
  const bool is_agent = daemon.name.starts_with("agent");
  return fmt::format("{}/{}-{}", certificates(), is_agent ? "agent" : "member", daemon.number);
}

std::vector<std::string> LocalCluster::arguments_of(const LocalDaemon& daemon) const {
  const bool is_agent = daemon.name.starts_with("agent");
  std::vector<std::string> all{is_agent ? "agent" : "master", "--dir", directory_of(daemon)};
  auto add = [&all](std::initializer_list<std::string> more) {
    all.insert(all.end(), more.begin(), more.end());
  };
  if (insecure) {
    add({"--insecure"});
  } else {
    add({"--certs", certificate_of(daemon)});
  }
  all.insert(all.end(), daemon.settings.begin(), daemon.settings.end());
  if (is_agent) {
    // Only the agent that lists the GPUs may offer them, or several would hand out the same ones.
    const auto listed = Resources::parse(daemon.value_of("--resources"));
    if (listed && !listed->empty() && !detect_gpus().all.empty()) {
      std::string& resources = std::ranges::find(all, "--resources")[1];
      if (resources.find("gpus:") == std::string::npos) resources += ";gpus:0";
    }
    // People know the agent by its name, and frameworks connect to its machine.
    add({"--hostname", daemon.name, "--attribute", "hostname=" + own_host_name(), "--listen",
         to_string(daemon.endpoint), "--masters", list_of(masters, false)});
    if (::geteuid() != 0) add({"--network-router-dir", directory + "/router"});
  } else {
    add({"--secrets-key", secrets_key_in(secrets_directory())});
    // These arguments are ignored if the directory already belongs to a member.
    add({"--id", std::to_string(daemon.number), "--cluster-id", to_hex(cluster), "--members",
         list_of(masters, true)});
  }
  return all;
}

Security LocalCluster::security() const {
  if (insecure) return Insecure{};
  return tls_in(client_certificate());
}

Security LocalCluster::owner_security() const {
  if (insecure) return security();
  // A master that was removed has exited, and its certificate has no permissions.
  const auto live = std::ranges::find_if(masters, &LocalDaemon::runs);
  return tls_in(certificate_of(live == masters.end() ? masters.front() : *live));
}

std::string default_directory() {
  if (auto directory = environment_variable("CLUSTER_DIR"); !directory.empty()) return directory;
  if (auto state = environment_variable("XDG_STATE_HOME"); !state.empty())
    return state + "/cluster";
  if (auto home = environment_variable("HOME"); !home.empty())
    return home + "/.local/state/cluster";
  return "/tmp/cluster-" + std::to_string(::getuid());
}

std::string chosen_directory(const std::string& directory) {
  std::error_code ignored;
  fs::path path = fs::absolute(directory.empty() ? default_directory() : directory, ignored);
  std::string text = path.lexically_normal().string();
  while (text.size() > 1 && text.ends_with('/')) text.pop_back();
  return text;
}

Result<std::optional<LocalCluster>> load_local_cluster(const std::string& directory) {
  std::string path = file_of(directory);
  std::ifstream file(path);
  if (!file) {
    if (errno == ENOENT || errno == ENOTDIR) return std::optional<LocalCluster>();
    return failure_of_system(path);
  }
  Error wrong{Errc::corrupt,
              path + " is not what `cluster up` writes; remove it if it is not needed"};
  Json root = parse_json(std::string(std::istreambuf_iterator<char>(file), {}));
  if (!root.is_object() || !root.contains("cluster") || !root["cluster"].is_string()) return wrong;
  LocalCluster cluster;
  cluster.directory = directory;
  auto uid = parse_cluster_uid(root["cluster"].get<std::string>());
  if (!uid) return wrong;
  cluster.cluster = *uid;
  cluster.keep = root.contains("keep") && root["keep"] == true;
  cluster.insecure = root.contains("insecure") && root["insecure"] == true;
  cluster.is_over = root.contains("is_over") && root["is_over"] == true;
  for (auto [key, list] :
       {std::pair{"masters", &cluster.masters}, std::pair{"agents", &cluster.agents}}) {
    if (!root.contains(key) || !root[key].is_array()) return wrong;
    for (const auto& object : root[key]) {
      auto daemon = daemon_from(object);
      if (!daemon) return wrong;
      list->push_back(*std::move(daemon));
    }
  }
  if (cluster.masters.empty()) return wrong;
  return std::optional(std::move(cluster));
}

Result<void> save_local_cluster(const LocalCluster& cluster) {
  Json masters = Json::array(), agents = Json::array();
  for (const auto& daemon : cluster.masters) masters.push_back(to_json(cluster, daemon));
  for (const auto& daemon : cluster.agents) agents.push_back(to_json(cluster, daemon));
  Json root{{"cluster", to_hex(cluster.cluster)},
            {"keep", cluster.keep},
            {"insecure", cluster.insecure},
            {"masters", std::move(masters)},
            {"agents", std::move(agents)}};
  if (cluster.is_over) root["is_over"] = true;
  return replace_file(file_of(cluster.directory), dump_json(root, 2) + "\n");
}

void find_processes(LocalCluster& cluster) {
  std::vector<Process> dying;
  for (auto* daemons : {&cluster.masters, &cluster.agents}) {
    for (const auto& daemon : *daemons) {
      if (daemon.runs() && !is_alive(daemon.process)) dying.push_back(daemon.process);
    }
  }
  wait_for_end(std::move(dying), std::chrono::steady_clock::now() + last_breath_max);
  const DaemonProcesses running;
  const bool is_copied =
      is_copy(cluster);  // The processes recorded in a copy belong to the original cluster.
  for (auto* daemons : {&cluster.masters, &cluster.agents}) {
    for (auto& daemon : *daemons) {
      // The daemon has its log file open from the start. It keeps its lock open even if somebody
      // renames the log file.
      auto found =
          running.find(daemons == &cluster.masters ? "master" : "agent",
                       {cluster.log_file_of(daemon), cluster.directory_of(daemon) + "/lock"},
                       is_copied ? Process{} : daemon.process);
      daemon.process = found.value_or(Process{});
    }
  }
}

bool is_copy(const LocalCluster& cluster) {
  return std::any_of(cluster.masters.begin(), cluster.masters.end(), [&](const LocalDaemon& one) {
    auto directory = NodeDirectory::inspect(cluster.directory_of(one));
    return directory && directory->is_copy;
  });
}

Result<void> empty_local_cluster(LocalCluster& cluster) {
  cluster.is_over = true;
  if (auto saved = save_local_cluster(cluster); !saved) return saved;
  const std::string description = file_of(cluster.directory);
  std::error_code failure;
  for (const auto& entry : fs::directory_iterator(cluster.directory, failure)) {
    if (entry.path() == description || entry.path().filename() == ".lock") continue;
    if (!remove_daemon_files(entry.path())) {
      failure = std::make_error_code(std::errc::permission_denied);
      break;
    }
  }
  if (!failure) fs::remove(description, failure);
  if (!failure) return {};
  return Error{Errc::permission,
               fmt::format("cannot empty {}: {}", cluster.directory, failure.message())};
}

Result<DirectoryLock> DirectoryLock::take(const std::string& directory) {
  std::error_code failure;
  fs::create_directories(directory, failure);
  if (failure) {
    return Error{Errc::permission,
                 fmt::format("cannot create {}: {}", directory, failure.message())};
  }
  std::string path = directory + "/.lock";
  int descriptor = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (descriptor < 0) return failure_of_system(path);
  // If an `up` was killed while it started a daemon, that one has the lock for another moment.
  for (int attempt = 1; ::flock(descriptor, LOCK_EX | LOCK_NB) != 0; ++attempt) {
    const int code = errno;
    if (code == EWOULDBLOCK && attempt < lock_attempts_max) {
      std::this_thread::sleep_for(lock_pause);
      continue;
    }
    ::close(descriptor);
    errno = code;
    if (code != EWOULDBLOCK) return failure_of_system("cannot lock " + path);
    return Error{Errc::already_exists,
                 "another `cluster up` or `cluster down` works on " + directory + " right now"};
  }
  return DirectoryLock(descriptor);
}

DirectoryLock::~DirectoryLock() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

}  // namespace cluster::app
