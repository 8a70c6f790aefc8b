#include "agentlib/guard/guard.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <set>
#include <utility>
#include <vector>

#include "agentlib/container/network_plugins.hpp"
#include "agentlib/container/run_tool.hpp"
#include "agentlib/guard/guard_rules.hpp"
#include "agentlib/process/run_files.hpp"

namespace cluster::agentlib {
namespace {

constexpr const char* rules_file = "rules.nft";  // Exists while the agent should have its table.
constexpr const char* next_rules_file = "next.nft";
constexpr int guard_attempts_max = 3;  // A cgroup may vanish while nft reads its name.
constexpr int adoption_rounds_max = 10;

bool has_path(const std::string& path) { return ::access(path.c_str(), F_OK) == 0; }

std::string path_above(std::string path, int steps) {
  while (steps-- > 0) path.resize(std::min(path.rfind('/'), path.size()));
  return path;
}

std::string agent_of_run(const std::string& run) { return path_above(run, 4); }

std::vector<std::string> names_below(const std::string& directory) {
  std::vector<std::string> names;
  DIR* listing = ::opendir(directory.c_str());
  if (listing == nullptr) return names;
  while (const dirent* entry = ::readdir(listing)) {
    const std::string_view name = entry->d_name;
    if (name != "." && name != "..") names.emplace_back(name);
  }
  ::closedir(listing);
  return names;
}

// The same for all ways to write the directory's path, and for all versions.
std::string id_of_directory(const std::string& directory) {
  struct stat info {};
  ::stat(directory.c_str(), &info);
  return std::to_string(info.st_dev) + "-" + std::to_string(info.st_ino);
}

std::string cgroup_prefix(const std::string& agent_directory) {
  return "client-" + id_of_directory(agent_directory) + "-";
}

GuardPlaces read_places(const std::string& path) {
  return decode_guard_places(read_file(path).value_or(std::string()));
}

int store_places(const std::string& directory, const std::string& name, const GuardPlaces& places) {
  if (!places.empty()) return write_file(directory, name, encode(places), {});
  return ::unlink((directory + "/" + name).c_str()) == 0 || errno == ENOENT ? 0 : errno;
}

class GuardLock {
 public:
  explicit GuardLock(const std::string& directory)
      : file_(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)) {
    while (::flock(file_, LOCK_EX) != 0 && errno == EINTR) {
    }
  }
  GuardLock(const GuardLock&) = delete;
  ~GuardLock() {
    ::flock(file_, LOCK_UN);  // A fork may have a copy of the descriptor.
    ::close(file_);
  }

 private:
  const int file_;
};

// Returns the tasks whose supervisors have begun and not recorded an end, by their run directories.
std::map<std::string, GuardedTask> living_tasks(const std::string& agent_directory) {
  std::map<std::string, GuardedTask> tasks;
  const std::string all = agent_directory + "/tasks/";
  for (const std::string& framework : names_below(all)) {
    for (const std::string& task : names_below(all + framework)) {
      const std::string run = all + framework + "/" + task + "/run";
      const auto text = read_file(run + "/" + guarded_task_file);
      if (text && has_path(run + "/" + supervisor_file) && !has_path(run + "/" + exit_file)) {
        tasks[run] = decode_guarded_task(*text);
      }
    }
  }
  return tasks;
}

std::set<std::string> members_of(const std::string& cgroup) {
  const std::string lines = read_file(cgroup + "/cgroup.procs").value_or(std::string());
  std::set<std::string> processes;
  for (std::size_t at = 0, end = 0; (end = lines.find('\n', at)) != lines.npos; at = end + 1) {
    processes.insert(lines.substr(at, end - at));
  }
  return processes;
}

// Moves the processes of a task into its cgroup of v2. They may fork meanwhile.
void adopt_processes(const GuardedTask& task) {
  ::mkdir(task.cgroup.c_str(), 0755);
  for (int round = 0; round < adoption_rounds_max; ++round) {
    const std::set<std::string> inside = members_of(task.cgroup);
    bool has_moved = false;
    for (const std::string& process : members_of(task.cgroup_v1)) {
      if (inside.contains(process)) continue;
      const int file = ::open((task.cgroup + "/cgroup.procs").c_str(), O_WRONLY | O_CLOEXEC);
      if (file < 0) return;
      has_moved = write_all(file, process) == 0 || has_moved;
      ::close(file);
    }
    if (!has_moved) return;
  }
}

// Supervisors of earlier versions, and killed ones, leave them.
void remove_unused_cgroups(const std::string& agent_directory, const GuardSetup& setup,
                           const std::map<std::string, GuardedTask>& tasks) {
  std::set<std::string> used;
  for (const auto& [run, task] : tasks) used.insert(task.cgroup);
  const std::string prefix = cgroup_prefix(agent_directory);
  for (const std::string& name : names_below(setup.tasks)) {
    const std::string cgroup = setup.tasks + "/" + name;
    if (name.starts_with(prefix) && !used.contains(cgroup)) ::rmdir(cgroup.c_str());
  }
}

std::string private_address(const std::string& run) {
  const std::string address = address_in(read_file(run + "/" + network_file).value_or(""));
  return address.find_first_not_of("0123456789.") == address.npos ? address : std::string();
}

GuardFacts find_guard_facts(const std::string& agent_directory, const GuardSetup& setup,
                            const std::map<std::string, GuardedTask>& tasks) {
  const std::string directory = guard_directory(agent_directory);
  GuardFacts facts{.setup = setup, .gates = read_places(directory + "/gates").addresses};
  if (!has_path(setup.tasks)) facts.setup.tasks.clear();
  if (!has_path(setup.agent)) facts.setup.agent.clear();
  std::map<std::string, GuardClient> clients;
  for (const auto& [run, task] : tasks) {
    if (task.allow_from.empty()) continue;
    facts.closed.insert(task.ports.begin(), task.ports.end());
    facts.machines.ports.merge(read_places(path_above(run, 1) + "/" + guard_machines_file).ports);
    facts.has_private_instances = facts.has_private_instances || task.cgroup.empty();
    const std::string address = private_address(run);
    for (const std::string& name : task.allow_from) {
      clients[name].ports_here.insert(task.ports.begin(), task.ports.end());
      if (!address.empty()) clients[name].addresses_here.insert(address);
    }
  }
  std::set<std::string> addresses;  // Two networks of CNI may give out the same one.
  for (const auto& [run, task] : tasks) {
    if (!clients.contains(task.name) && !is_allowed_somewhere(agent_directory, task.name)) continue;
    if (!task.cgroup_v1.empty()) adopt_processes(task);
    if (has_path(task.cgroup)) clients[task.name].cgroups.insert(task.cgroup);
    const std::string address = private_address(run);
    if (!address.empty() && addresses.insert(address).second) {
      clients[task.name].addresses.insert(address);
    }
  }
  for (auto& [name, client] : clients) {
    if (client.cgroups.empty() && client.addresses.empty()) continue;
    client.known = read_places(directory + "/clients/" + name);
    facts.clients.push_back(std::move(client));
  }
  return facts;
}

int store_news(const std::string& directory, const GuardNews& news) {
  const std::string clients = directory + "/clients";
  ::mkdir(clients.c_str(), 0755);
  if (news.is_all) {
    for (const std::string& name : names_below(clients)) {
      if (!news.clients.contains(name)) ::unlink((clients + "/" + name).c_str());
    }
  }
  // HAProxy must not get a way to instances while everybody can use it.
  if (const int error = news.gates ? store_places(directory, "gates", *news.gates) : 0)
    return error;
  for (const auto& [name, places] : news.clients) {
    if (const int error = store_places(clients, name, places)) return error;
  }
  for (const auto& [task, machines] : news.machines) {
    const int error = store_places(task, guard_machines_file, machines);
    if (error != 0 && error != ENOENT) return error;  // The instance may have ended.
  }
  return 0;
}

std::string make_rules(const std::string& agent_directory, const GuardSetup& setup, bool is_lost) {
  const std::string directory = guard_directory(agent_directory);
  const std::string last = directory + "/" + rules_file;
  const std::string next = directory + "/" + next_rules_file;
  const auto tasks = living_tasks(agent_directory);
  remove_unused_cgroups(agent_directory, setup, tasks);
  const GuardFacts facts = find_guard_facts(agent_directory, setup, tasks);
  // Other machines may trust this one a moment longer than it has clients.
  const bool is_needed = !facts.closed.empty() || !names_below(directory + "/clients").empty();
  if (!is_needed && !has_path(last)) return {};
  const std::string table = guard_table(agent_directory);
  const std::string rules = is_needed ? guard_rules(table, facts) : guard_removal(table);
  if (!is_lost && read_file(last) == rules) return {};
  if (const int error = write_file(directory, next_rules_file, rules, {})) {
    return "cannot write " + next + ": " + std::strerror(error);
  }
  if (std::string problem = run_nft(setup, "", next); !problem.empty()) return problem;
  ::rename(next.c_str(), last.c_str());
  if (!is_needed) ::unlink(last.c_str());
  return {};
}

// Gives a task's own network its rules. This process enters the network while nft runs.
std::string guard_private_network(const GuardSetup& setup, const std::string& run, int network) {
  if (const int error = write_file(run, rules_file, private_guard_rules(), {})) {
    return "cannot write to " + run + ": " + std::strerror(error);
  }
  const int own = ::open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
  std::string problem = "cannot enter the task's network";
  if (own >= 0 && ::setns(network, CLONE_NEWNET) == 0) {
    problem = run_nft(setup, "", run + "/" + rules_file);
    if (::setns(own, CLONE_NEWNET) != 0) std::abort();
  }
  if (own >= 0) ::close(own);
  return problem;
}

}  // namespace

std::string guard_directory(const std::string& agent_directory) {
  return agent_directory + "/guard";
}

std::string guard_table(const std::string& agent_directory) {
  return "cluster-guard-" + id_of_directory(agent_directory);
}

std::string guard_cgroup(const GuardSetup& setup, const std::string& run_directory) {
  return setup.tasks + "/" + cgroup_prefix(agent_of_run(run_directory)) +
         id_of_directory(run_directory);
}

std::optional<GuardSetup> read_guard_setup(const std::string& agent_directory) {
  const auto text = read_file(guard_directory(agent_directory) + "/" + guard_setup_file);
  return text ? std::optional(decode_guard_setup(*text)) : std::nullopt;
}

bool is_allowed_somewhere(const std::string& agent_directory, const std::string& name) {
  return !name.empty() && has_path(guard_directory(agent_directory) + "/clients/" + name);
}

bool has_guard_rules(const std::string& agent_directory) {
  return has_path(guard_directory(agent_directory) + "/" + rules_file);
}

std::string update_guard(const std::string& agent_directory, const GuardNews& news, bool is_lost) {
  const std::string directory = guard_directory(agent_directory);
  const auto setup = read_guard_setup(agent_directory);
  if (!setup) return "cannot read " + directory + "/" + guard_setup_file;
  const GuardLock lock(directory);
  if (const int error = store_news(directory, news)) {
    return "cannot write to " + directory + ": " + std::strerror(error);
  }
  std::string problem = make_rules(agent_directory, *setup, is_lost);
  for (int attempt = 1; attempt < guard_attempts_max && !problem.empty(); ++attempt) {
    problem = make_rules(agent_directory, *setup, is_lost);
  }
  return problem;
}

void close_guard(const std::string& agent_directory) {
  if (!has_guard_rules(agent_directory)) return;
  for (const auto& [run, task] : living_tasks(agent_directory)) {
    const auto mark = decode_mark(read_file(run + "/" + supervisor_file).value_or(""));
    if (!mark || !is_alive(*mark)) ::unlink((run + "/" + guarded_task_file).c_str());
  }
  update_guard(agent_directory, {.is_all = true, .gates = GuardPlaces()}, true);
}

TaskGuard::TaskGuard(std::string run_directory)
    : run_(std::move(run_directory)), agent_(agent_of_run(run_)) {
  if (const auto text = read_file(run_ + "/" + guarded_task_file)) {
    task_ = decode_guarded_task(*text);
  }
}

bool TaskGuard::has_rules() const {
  return !task_->allow_from.empty() || is_allowed_somewhere(agent_, task_->name);
}

std::string TaskGuard::enter(const std::vector<std::string>& cgroups) {
  if (!task_ || task_->cgroup.empty() || has_entered_) return {};
  if (!task_->cgroup_v1.empty() && std::ranges::count(cgroups, task_->cgroup) > 0) {
    ::mkdir(task_->cgroup.c_str(), 0755);
  }
  if (!has_rules()) return {};
  has_entered_ = true;
  return update_guard(agent_, {}, true);
}

std::string TaskGuard::enter_network(int network) {
  if (!task_ || !has_rules()) return {};
  if (!task_->allow_from.empty()) {
    const GuardSetup setup = read_guard_setup(agent_).value_or(GuardSetup());
    if (auto problem = guard_private_network(setup, run_, network); !problem.empty())
      return problem;
  }
  return update_guard(agent_, {}, true);
}

void TaskGuard::leave() {
  if (!task_) return;
  ::unlink((run_ + "/" + guarded_task_file).c_str());
  if (has_entered_ || has_rules()) update_guard(agent_, {}, false);
  if (!task_->cgroup_v1.empty()) ::rmdir(task_->cgroup.c_str());
}

std::string run_nft(const GuardSetup& setup, const std::string& options, const std::string& file) {
  std::string output;
  if (run_tool({.program = "/bin/sh",
                .arguments = {"-c", "exec \"$0\" " + options + " -f \"$1\" 2>&1", setup.nft, file}},
               output)) {
    return {};
  }
  return "nft refuses the rules: " + output.substr(0, output.find('\n'));
}

}  // namespace cluster::agentlib
