#include "agentlib/process/task_process.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstring>
#include <map>
#include <sstream>
#include <thread>

#include "agentlib/container/network_plugins.hpp"
#include "agentlib/guard/guard.hpp"
#include "agentlib/process/host_file.hpp"
#include "agentlib/process/references.hpp"
#include "agentlib/process/task_result.hpp"
#include "api/model/agent_network.hpp"
#include "api/model/stage_results.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/spawn.hpp"
#include "base/task/task_ports.hpp"
#include "base/text/hex.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/parse.hpp"
#include "base/text/signal_name.hpp"

namespace cluster::agentlib {

namespace {

constexpr const char* default_path = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

bool has_nul(std::string_view text) { return text.find('\0') != std::string_view::npos; }

// Adds CLUSTER_PORTS with all ports, PORT0, PORT1 and so on with one each, and PORT_<NAME> for
// those that lead to a named port of the task.
void add_ports(const TaskSpec& spec, std::map<std::string, std::string>& environment) {
  constexpr std::size_t variables_max = 100;
  const auto ports = spec.resources.values().find("ports");
  if (ports == spec.resources.values().end()) return;
  const auto* ranges = std::get_if<Ranges>(&ports->second);
  if (ranges == nullptr) return;
  const std::vector<PortMapping>& mapped = spec.settings.network.ports;
  std::string all;
  for (const Interval& range : *ranges) {
    all += (all.empty() ? "" : ",") + std::to_string(range.first);
    if (range.end - range.first > 1) all += "-" + std::to_string(range.end - 1);
  }
  const auto numbers = mapped_ports(spec.resources, spec.settings.network, variables_max);
  for (std::size_t i = 0; i < numbers.size(); ++i) {
    environment["PORT" + std::to_string(i)] = std::to_string(numbers[i]);
    if (i >= mapped.size() || mapped[i].name.empty()) continue;
    environment["PORT_" + upper_case(mapped[i].name)] = std::to_string(numbers[i]);
  }
  environment["CLUSTER_PORTS"] = all;
}

// Refuses processors that this machine does not have. The format of `cpuset` was checked before.
Result<void> check_processors(const std::string& cpuset) {
  if (cpuset.empty()) return {};
  const auto count = static_cast<unsigned long>(::sysconf(_SC_NPROCESSORS_CONF));
  for (const std::string_view field : split(cpuset, ",-")) {
    if (to_number<unsigned long>(field).value_or(count) >= count) {
      return Error{Errc::invalid_argument, "cpuset is \"" + cpuset +
                                               "\", but the processors of this machine are 0 to " +
                                               std::to_string(count - 1)};
    }
  }
  return {};
}

std::map<std::string, std::string> make_environment(const TaskKey& key, const AgentId& agent,
                                                    const TaskSpec& spec,
                                                    const std::string& sandbox) {
  std::map<std::string, std::string> environment{
      {"PATH", default_path},
      {"HOME", sandbox},
      {"CLUSTER_SANDBOX", sandbox},
      {"CLUSTER_AGENT", agent.value()},
      {"CLUSTER_FRAMEWORK", key.framework.value()},
      {"CLUSTER_TASK", key.task.value()},
  };
  const Resources& resources = spec.resources;
  const Scalar cpus = resources.cpus() + resources.scalar("revocable_cpus");
  const Scalar mem = resources.mem() + resources.scalar("revocable_mem");
  if (cpus > Scalar()) environment["CLUSTER_CPUS"] = cpus.to_string();
  if (mem > Scalar()) environment["CLUSTER_MEM"] = mem.to_string();
  if (spec.settings.mem_max > 0)
    environment["CLUSTER_MEM_MAX"] = Scalar::from_double(spec.settings.mem_max).to_string();
  if (const auto label = spec.labels.find(task_address_label); label != spec.labels.end()) {
    environment["CLUSTER_ADDRESS"] = label->second.substr(0, label->second.find('/'));
  }
  if (spec.job) environment[result_variable] = sandbox + "/" + result_file;
  if (has_host_file(spec)) environment[host_file_variable] = sandbox + "/" + host_file_name;
  if (!spec.settings.results_from.empty())
    environment[results_variable] = sandbox + "/" + results_directory;
  add_ports(spec, environment);
  if (spec.settings.network.mode == NetworkMode::cluster && ::geteuid() != 0) {
    environment.try_emplace("CLUSTER_ADDRESS", "10.0.2.100");  // The default of slirp4netns.
  }
  for (const auto& [name, value] : spec.command.environment) environment[name] = value;
  return environment;
}

OrderedInput input_of(StandardInput input) {
  switch (input) {
    case StandardInput::none: break;
    case StandardInput::client: return OrderedInput::pipe;
    case StandardInput::terminal: return OrderedInput::terminal;
    case StandardInput::open: return OrderedInput::open_pipe;
    case StandardInput::open_terminal: return OrderedInput::open_terminal;
  }
  return OrderedInput::none;
}

// True if a process is in the session that the marked process led, and not in a later session with
// the same number. A session's number is not reused while it has members; so if its leader is
// dead, only a mark that is known to be from this pid namespace is trusted.
bool is_in_session_of(const ProcessStat& stat, const ProcessMark& mark) {
  if (stat.session != mark.pid || stat.start_time < mark.start_time) return false;
  auto leader = stat_of(stat.session);
  if (leader) return leader->start_time == mark.start_time;
  return !mark.pid_space.empty();
}

// True if the process belongs to one of the sessions that `leaders` led, or to the task with this
// sandbox.
bool is_of_task(const ProcessStat& stat, const std::vector<std::optional<ProcessMark>>& leaders,
                const std::string& sandbox_variable) {
  for (const auto& leader : leaders) {
    if (leader && is_in_session_of(stat, *leader)) return true;
  }
  auto environment = read_file("/proc/" + std::to_string(stat.pid) + "/environ");
  if (!environment) return false;
  std::string text = '\0' + *environment;
  return text.find(sandbox_variable) != std::string::npos;
}

// Kills until nothing is left, because a process may fork before it dies.
void kill_all_of(const std::vector<std::optional<ProcessMark>>& leaders,
                 const std::string& sandbox_variable, const TaskCgroup& cgroup) {
  for (int round = 0; round < 50; ++round) {
    bool is_empty = kill_cgroups(cgroup.directories);
    for (pid_t pid : all_processes()) {
      auto stat = stat_of(pid);
      if (!stat || stat->state == 'Z' || pid == ::getpid()) continue;
      if (!is_of_task(*stat, leaders, sandbox_variable)) continue;
      is_empty = false;
      ::kill(pid, SIGKILL);
    }
    if (is_empty) return;
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
}

}  // namespace

Result<LaunchOrder> make_order(const TaskKey& key, const AgentId& agent, const TaskSpec& spec,
                               const std::string& sandbox) {
  if (auto fits = check_processors(spec.settings.cpuset); !fits) return std::move(fits).error();
  LaunchOrder order{.sandbox = sandbox};
  if (spec.command.argv.empty()) {
    order.arguments = {"/bin/sh", "-c", spec.command.shell};
  } else {
    order.arguments = spec.command.argv;
  }
  for (const auto& [name, value] : make_environment(key, agent, spec, sandbox)) {
    order.environment.push_back(name + "=" + value);
  }
  if (!spec.settings.stop_signal.empty()) {
    order.stop_signal = signal_number(spec.settings.stop_signal).value_or(SIGTERM);
  }
  for (const SecretUse& secret : spec.settings.secrets) {
    order.secrets.push_back({.name = secret.name,
                             .variable = secret.variable,
                             .file = secret.file,
                             .mode = secret.mode});
  }
  for (const TaskContainer& one : spec.settings.containers) {
    const ExitRule rule{.run_min = std::chrono::ceil<std::chrono::milliseconds>(one.run_min),
                        .final_codes = one.final_codes,
                        .time_max = std::chrono::ceil<std::chrono::milliseconds>(one.time_max)};
    order.containers.push_back({.name = one.name,
                                .is_init = one.kind == ContainerKind::init,
                                .is_essential = one.essential,
                                .ignores_exit = one.ignore_exit,
                                .exit_rule = rule});
  }
  order.input = input_of(spec.settings.standard_input);
  order.stop_grace_ms = static_cast<std::uint32_t>(std::clamp<std::int64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(spec.kill_grace).count(), 0,
      UINT32_MAX));
  for (const auto* list : {&order.arguments, &order.environment}) {
    for (const std::string& text : *list) {
      if (!has_nul(text)) continue;
      return Error{Errc::invalid_argument, "its command or environment holds a NUL byte"};
    }
  }
  return order;
}

std::string cgroup_name(const TaskKey& key) {
  std::uint64_t hash = 0xcbf29ce484222325u;  // FNV-1a
  for (char c : key.framework.value() + "/" + key.task.value()) {
    hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3u;
  }
  return key.task.value().substr(0, 100) + "-" + hex_of(hash);
}

int write_orders(const std::string& run_directory, const LaunchOrder& order) {
  for (const OrderedContainer& one : order.containers) {
    const std::string directory = container_directory(run_directory, one.name);
    auto own = read_order(directory);
    if (!own) return ENOENT;
    own->cgroups = order.cgroups;
    own->priority = order.priority;
    own->output = order.output;
    own->output.awaits_reader = false;  // Readers attach to the task's own command.
    fill_in_references(*own);
    const int code = write_file(directory, order_file, encode(*own), {});
    if (code != 0) return code;
  }
  LaunchOrder complete = order;
  fill_in_references(complete);
  return write_file(run_directory, order_file, encode(complete), {});
}

Result<pid_t> spawn_supervisor(const std::string& supervisor, std::vector<std::string> arguments,
                               int file) {
  static_assert(secrets_file == 3 && requests_file == 3);
  arguments.insert(arguments.begin(), supervisor);
  // All signals are blocked from its first instruction, so an early signal stays pending.
  Spawn spawn{.arguments = std::move(arguments),
              .environment = std::vector<std::string>(),
              .files = {Spawn::null_file, Spawn::null_file, Spawn::null_file},
              .closes_other_files = true,
              .signals = Spawn::Signals::blocked};
  if (file >= 0) spawn.files.push_back(file);
  if (const pid_t child = spawn.start(); child > 0) return child;
  const int code = errno;
  return Error{Errc::failed, "cannot start " + supervisor + ": " + std::strerror(code)};
}

Result<OwnedFile> hold_secrets(const SecretTexts& secrets) {
  if (secrets.empty()) return OwnedFile();
  OwnedFile memory(::memfd_create("secrets", MFD_CLOEXEC));
  if (memory && write_all(memory.get(), encode(secrets)) == 0) return memory;
  return Error{Errc::failed, std::string("no memory for secrets: ") + std::strerror(errno)};
}

Result<pid_t> start_supervisor(const std::string& supervisor, const std::string& run_directory,
                               const SecretTexts& secrets) {
  const auto memory = hold_secrets(secrets);
  if (!memory) return memory.error();
  return spawn_supervisor(supervisor, {run_directory}, memory->get());
}

int open_pidfd(pid_t pid) { return static_cast<int>(::syscall(SYS_pidfd_open, pid, 0u)); }

void send_signal(int pidfd, int number) {
  ::syscall(SYS_pidfd_send_signal, pidfd, number, nullptr, 0u);
}

std::optional<LaunchOrder> read_order(const std::string& run_directory) {
  auto text = read_file(run_directory + "/" + order_file);
  return text ? decode_order(*text) : std::nullopt;
}

std::optional<ProcessMark> read_mark(const std::string& run_directory, const char* file) {
  auto text = read_file(run_directory + "/" + file);
  return text ? decode_mark(*text) : std::nullopt;
}

std::optional<wire::TaskSpan> read_network_stage(const std::string& run_directory) {
  std::istringstream times(read_file(run_directory + "/" + network_times_file).value_or(""));
  std::int64_t begin = 0;
  std::int64_t end = 0;
  if (!(times >> begin >> end)) return std::nullopt;
  return wire::TaskSpan{.name = "network",
                        .begins = WallTime(std::chrono::milliseconds(begin)),
                        .ends = WallTime(std::chrono::milliseconds(end))};
}

std::optional<ExitRecord> read_exit(const std::string& run_directory) {
  const auto text = read_file(run_directory + "/" + exit_file);
  return text ? decode_exit(*text) : std::nullopt;
}

std::optional<TaskEnd> read_end(const std::string& run_directory) {
  return to_task_end(read_exit(run_directory));
}

WallTime time_of_end(const std::string& run_directory) {
  struct stat file {};
  if (::stat((run_directory + "/" + exit_file).c_str(), &file) != 0) return {};
  return WallTime(std::chrono::seconds(file.st_mtim.tv_sec) +
                  std::chrono::milliseconds(file.st_mtim.tv_nsec / 1'000'000));
}

std::optional<TaskEnd> to_task_end(std::optional<ExitRecord> record, bool is_of_job) {
  if (!record) return std::nullopt;
  TaskEnd end;
  switch (record->kind) {
    case ExitRecord::Kind::exited: end.exit = TaskExit{.code = record->number}; break;
    case ExitRecord::Kind::signaled: end.exit = TaskExit{.signal = record->number}; break;
    case ExitRecord::Kind::launch_failed:
      end.reason = record->agent_problem.empty() ? "launch_failed" : record->agent_problem;
      end.message = std::move(record->message);
      return end;
  }
  if (record->memory_peak_bytes != 0) {
    // A task without isolation can write this file, so the time is limited to 35 years.
    const std::chrono::microseconds cpu(std::min(record->cpu_microseconds, std::uint64_t{1} << 50));
    end.totals = TaskTotals{record->memory_peak_bytes, cpu};
  }
  end.reason = std::move(record->reason);
  end.message = std::move(record->message);
  if (end.exit == TaskExit{}) {
    // A shell ignores the death of a pipeline's earlier commands, so the exit code proves nothing.
    // Frameworks judge their own tasks, and a task that was stopped has no result.
    if (!is_of_job || record->was_stopped || record->oom_kills == 0 || !end.reason.empty())
      return end;
    if (record->memory == OutOfMemory::no) record->memory = OutOfMemory::own_limit;
  }
  if (record->memory == OutOfMemory::own_limit) {
    end.reason = "memory_limit";
    end.message = end.exit == TaskExit{}
                      ? "one of its processes ran out of memory and was killed, so its work may "
                        "be incomplete"
                      : "it used more memory than its limit";
  }
  if (record->memory == OutOfMemory::machine) {
    end.reason = "machine_memory";
    end.message =
        "the kernel killed it because the machine ran out of memory, not for the task's own limit";
  }
  return end;
}

void kill_leftovers(const std::string& run_directory, const std::string& sandbox,
                    const TaskCgroup& cgroup) {
  const auto started = read_mark(run_directory, started_file);
  const auto supervisor = read_mark(run_directory, supervisor_file);
  // After a restart of the machine or container nothing is left, and the numbers belong to other
  // processes.
  const auto order = read_order(run_directory);
  const bool has_plugins = order && order->container && !order->container->plugins.empty();
  const bool is_of_now = (!started || is_of_this_pid_space(*started)) &&
                         (!supervisor || is_of_this_pid_space(*supervisor));
  if (is_of_now) {
    const std::string variable = '\0' + std::string("CLUSTER_SANDBOX=") + sandbox + '\0';
    // Plugins that still connect the network are in the supervisor's session.
    std::vector leaders{started, has_plugins ? supervisor : std::nullopt};
    // A PID 1 that has changed its user no longer dies with the supervisor.
    for (const auto& one : order ? order->containers : std::vector<OrderedContainer>()) {
      leaders.push_back(read_mark(container_directory(run_directory, one.name), started_file));
    }
    kill_all_of(leaders, variable, cgroup);
  }
  TaskGuard(run_directory).leave();
  if (!has_plugins || !uses_cni(*order->container)) return;
  const std::string result = read_file(run_directory + "/" + network_file).value_or("");
  remove_network(*order->container, {}, result);
}

}  // namespace cluster::agentlib
