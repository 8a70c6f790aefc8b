#include "agentlib/monitor/usage_reader.hpp"

#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <sstream>

#include "agentlib/monitor/usage_text.hpp"
#include "agentlib/process/run_files.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/process/task_process.hpp"
#include "api/model/task_class.hpp"
#include "api/wire/spec_codec.hpp"

namespace cluster::agentlib {

namespace {

// Limits of cgroup v1 above this mean "no limit".
constexpr std::uint64_t memory_limit_max = std::uint64_t{1} << 60;

std::string text_of(const std::string& directory, const char* file) {
  return read_file(directory + "/" + file).value_or(std::string());
}

bool has(const std::string& directory, const char* file) {
  return ::access((directory + "/" + file).c_str(), R_OK) == 0;
}

Duration microseconds(std::uint64_t count) {
  return std::chrono::microseconds(static_cast<std::int64_t>(count));
}

Duration of_ticks(std::uint64_t ticks) {
  static const auto ticks_per_second = static_cast<std::uint64_t>(::sysconf(_SC_CLK_TCK));
  return microseconds(ticks * 1'000'000 / ticks_per_second);
}

std::vector<pid_t> processes_in(const std::string& group) {
  std::vector<pid_t> processes;
  std::istringstream list(text_of(group, "cgroup.procs"));
  for (pid_t pid = 0; list >> pid;) processes.push_back(pid);
  return processes;
}

// A process that ends takes its numbers along until its parent has waited for it.
template <class Value>
void keep_growing(Value& value, const Value& before) {
  value = std::max(value, before);
}

}  // namespace

std::vector<TaskUsage> UsageReader::read(const std::vector<OpenTask>& tasks) {
  std::vector<TaskUsage> all;
  std::map<TaskKey, Run> runs;
  children_.clear();
  for (const OpenTask& task : tasks) {
    Run run;
    if (auto known = runs_.extract(task.key)) run = std::move(known.mapped());
    if (!find(task, run)) continue;
    TaskUsage usage{.framework = task.key.framework,
                    .task = task.key.task,
                    .name = run.usage.name,
                    .job = run.usage.job,
                    .resources = run.usage.resources,
                    .at = std::chrono::time_point_cast<std::chrono::milliseconds>(
                        std::chrono::system_clock::now())};
    const std::vector<pid_t> processes = processes_of(run);
    if (processes.empty()) continue;  // It has just ended.
    read_processes(processes, run, usage);
    read_groups(run, usage);
    for (Duration TaskUsage::*time : {&TaskUsage::cpu_user, &TaskUsage::cpu_system}) {
      keep_growing(usage.*time, run.usage.*time);
    }
    for (std::uint64_t TaskUsage::*bytes : {&TaskUsage::read_bytes, &TaskUsage::written_bytes}) {
      keep_growing(usage.*bytes, run.usage.*bytes);
    }
    run.usage = usage;
    all.push_back(std::move(usage));
    runs.emplace(task.key, std::move(run));
  }
  runs_ = std::move(runs);
  return all;
}

// Returns false if the task has no process yet.
bool UsageReader::find(const OpenTask& task, Run& run) const {
  const std::string directory = run_directory(directory_, task.key);
  const std::string mark = text_of(directory, supervisor_file);
  if (!mark.empty() && mark == run.mark && run.first != 0) return true;
  run = {.mark = mark};
  const auto supervisor = decode_mark(mark);
  const auto started = read_mark(directory, started_file);
  if (!supervisor || !started || !is_alive(*supervisor)) return false;
  run.supervisor = supervisor->pid;
  run.first = started->pid;
  if (const auto order = read_order(directory)) {
    take_groups(order->cgroups, run);
    run.has_network = order->container && (order->container->namespaces & CLONE_NEWNET) != 0;
  }
  if (const auto spec = wire::decode_task_spec(task.spec.view())) {
    run.is_best_effort = class_of(*spec) == TaskClass::best_effort;
    run.usage.name = spec->name;
    run.usage.resources = spec->resources;
    if (spec->job) run.usage.job = spec->job->job;
  }
  return true;
}

void UsageReader::take_groups(const std::vector<std::string>& groups, Run& run) {
  for (const std::string& group : groups) {
    if (run.group.empty() && has(group, "cgroup.procs")) run.group = group;
    const bool is_v2 = has(group, "cgroup.controllers");
    if (is_v2 || has(group, "cpuacct.stat")) run.times = group;
    if (has(group, "cpu.stat")) run.throttle = group;
    if (has(group, "memory.stat")) run.memory = group;
  }
}

std::vector<pid_t> UsageReader::processes_of(const Run& run) {
  if (!run.group.empty()) return processes_in(run.group);
  if (children_.empty()) {
    for (const pid_t pid : all_processes()) {
      if (const auto stat = stat_of(pid)) children_.emplace(stat->parent, pid);
    }
  }
  // The supervisor adopts everything that the task leaves behind.
  std::vector<pid_t> processes{run.supervisor};
  for (std::size_t i = 0; i < processes.size(); ++i) {
    const auto [first, last] = children_.equal_range(processes[i]);
    for (auto child = first; child != last; ++child) processes.push_back(child->second);
  }
  processes.erase(processes.begin());
  return processes;
}

void UsageReader::read_processes(const std::vector<pid_t>& processes, const Run& run,
                                 TaskUsage& usage) {
  static const auto page_size = static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  const auto add = [&](pid_t pid) {
    const std::string directory = "/proc/" + std::to_string(pid);
    const auto numbers = process_numbers(text_of(directory, "stat"));
    if (!numbers) return std::uint32_t{0};
    usage.cpu_user += of_ticks(numbers->user_ticks);
    usage.cpu_system += of_ticks(numbers->system_ticks);
    const std::string io = text_of(directory, "io");
    usage.read_bytes += number_of(io, "read_bytes:");
    usage.written_bytes += number_of(io, "write_bytes:");
    return numbers->threads;
  };
  for (const pid_t pid : processes) {
    const std::uint32_t threads = add(pid);
    usage.threads += threads;
    if (threads > 0) usage.processes += 1;
    if (!run.memory.empty()) continue;
    // "size resident shared ...", in pages.
    std::istringstream pages(text_of("/proc/" + std::to_string(pid), "statm"));
    std::uint64_t size = 0, resident = 0, shared = 0;
    if (pages >> size >> resident >> shared) {
      usage.memory_anonymous_bytes += (resident - std::min(shared, resident)) * page_size;
      usage.memory_bytes = usage.memory_anonymous_bytes;
    }
  }
  add(run.supervisor);  // Has the numbers of the processes that ended, and writes the output.
  if (!run.has_network) return;
  const std::string network = text_of("/proc/" + std::to_string(run.first), "net/dev");
  if (!network.empty()) usage.network = network_usage(network);
}

void UsageReader::read_groups(const Run& run, TaskUsage& usage) {
  if (!run.throttle.empty()) {
    const std::string stat = text_of(run.throttle, "cpu.stat");
    usage.cpu_periods = number_of(stat, "nr_periods");
    usage.cpu_periods_throttled = number_of(stat, "nr_throttled");
    usage.cpu_throttled =
        microseconds(number_of(stat, "throttled_usec") + number_of(stat, "throttled_time") / 1000);
    if (run.times == run.throttle && number_of(stat, "usage_usec") > 0) {
      usage.cpu_user = microseconds(number_of(stat, "user_usec"));
      usage.cpu_system = microseconds(number_of(stat, "system_usec"));
    }
  }
  if (!run.times.empty() && has(run.times, "cpuacct.stat")) {
    const std::string stat = text_of(run.times, "cpuacct.stat");
    usage.cpu_user = of_ticks(number_of(stat, "user"));
    usage.cpu_system = of_ticks(number_of(stat, "system"));
  }
  if (run.memory.empty()) return;
  const std::string stat = text_of(run.memory, "memory.stat");
  std::uint64_t used = 0, droppable = 0;
  if (has(run.memory, "memory.current")) {  // Version 2.
    used = first_number(text_of(run.memory, "memory.current"));
    droppable = number_of(stat, "inactive_file");
    usage.memory_limit_bytes = first_number(text_of(run.memory, "memory.max"));
    usage.memory_anonymous_bytes = number_of(stat, "anon");
    usage.memory_file_bytes = number_of(stat, "file");
    usage.pressure = {.cpu = some_pressure(text_of(run.memory, "cpu.pressure")),
                      .memory = some_pressure(text_of(run.memory, "memory.pressure")),
                      .io = some_pressure(text_of(run.memory, "io.pressure"))};
    if (const std::string io = text_of(run.memory, "io.stat"); !io.empty()) {
      usage.read_bytes = sum_of_devices(io, "rbytes");
      usage.written_bytes = sum_of_devices(io, "wbytes");
    }
  } else {
    used = first_number(text_of(run.memory, "memory.usage_in_bytes"));
    droppable = number_of(stat, "total_inactive_file");
    const std::uint64_t limit = first_number(text_of(run.memory, "memory.limit_in_bytes"));
    usage.memory_limit_bytes = limit < memory_limit_max ? limit : 0;
    usage.memory_anonymous_bytes = number_of(stat, "total_rss");
    usage.memory_file_bytes = number_of(stat, "total_cache");
  }
  usage.memory_bytes = used - std::min(used, droppable);
}

}  // namespace cluster::agentlib
