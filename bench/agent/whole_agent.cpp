#include "bench/agent/whole_agent.hpp"

#include <linux/perf_event.h>
#include <spawn.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <mutex>
#include <optional>
#include <thread>

#include "agentlib/process/run_files.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/process/task_process.hpp"
#include "cluster/agent.hpp"
#include "cluster/runtime.hpp"

using namespace cluster;

namespace bench {
namespace {

using Clock = std::chrono::steady_clock;
constexpr int idle_tasks = 200;
constexpr std::chrono::seconds idle_time{10};

double seconds_since(Clock::time_point begin) {
  return std::chrono::duration<double>(Clock::now() - begin).count();
}

// An agent without masters that counts the states of its tasks.
class CountingAgent {
 public:
  CountingAgent(const std::string& directory, const std::string& supervisor) {
    auto started = Agent::start(runtime_, {.directory = directory,
                                           .resources = Resources::parse("cpus:1000").value(),
                                           .supervisor = supervisor,
                                           .sandboxes_max = 10});
    if (!started) {
      std::fprintf(stderr, "agent_bench: %s\n", started.error().message().c_str());
      std::exit(1);
    }
    agent_.emplace(*std::move(started));
    agent_->on_task([this](const TaskStatus& status) {
      std::lock_guard lock(mutex_);
      if (status.state == TaskState::running) ++running_;
      if (is_terminal(status.state)) ++ended_;
      changed_.notify_all();
    });
  }

  void launch(const std::string& prefix, int count, const std::vector<std::string>& command) {
    for (int i = 0; i < count; ++i) {
      TaskSpec spec;
      spec.id = TaskId(prefix + std::to_string(i));
      spec.command.argv = command;
      spec.resources = Resources::parse("cpus:0.1;mem:32").value();
      static_cast<void>(agent_->launch(std::move(spec)));
    }
  }
  void await_running(int count) { await(running_, count); }
  void await_ended(int count) { await(ended_, count); }
  Agent& agent() { return *agent_; }

 private:
  void await(const int& number, int count) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return number >= count; });
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  int running_ = 0;
  int ended_ = 0;
  Runtime runtime_ = Runtime::threads({.security = Insecure{}});
  std::optional<Agent> agent_;
};

// As many commands at a time as there are processors.
double spawn_rate(int count) {
  const auto begin = Clock::now();
  const int most = static_cast<int>(std::thread::hardware_concurrency());
  int running = 0;
  for (int i = 0; i < count; ++i) {
    if (running == most) running -= ::waitpid(-1, nullptr, 0) > 0 ? 1 : 0;
    char name[] = "true";
    char* arguments[] = {name, nullptr};
    pid_t pid = 0;
    if (::posix_spawnp(&pid, name, nullptr, nullptr, arguments, environ) == 0) ++running;
  }
  for (; running > 0; --running) ::waitpid(-1, nullptr, 0);
  return count / seconds_since(begin);
}

// Measures the processor time of this thread, and of the threads and processes that begin
// meanwhile, whoever reaps them.
class ProcessorTime {
 public:
  ProcessorTime() {
    perf_event_attr counter{};
    counter.type = PERF_TYPE_SOFTWARE;
    counter.size = sizeof counter;
    counter.config = PERF_COUNT_SW_TASK_CLOCK;
    counter.inherit = 1;
    file_ =
        static_cast<int>(::syscall(SYS_perf_event_open, &counter, 0, -1, -1, PERF_FLAG_FD_CLOEXEC));
  }
  ProcessorTime(const ProcessorTime&) = delete;
  ~ProcessorTime() {
    if (file_ >= 0) ::close(file_);
  }

  // In microseconds; 0: this machine does not allow it.
  double used() const {
    std::uint64_t nanoseconds = 0;
    if (::read(file_, &nanoseconds, sizeof nanoseconds) != sizeof nanoseconds) return 0;
    return static_cast<double>(nanoseconds) / 1000;
  }

 private:
  int file_ = -1;
};

// Other load on the machine changes the rates, but hardly the processor time.
void measure_rate(const std::string& directory, const std::string& supervisor, int count) {
  const ProcessorTime time;
  const double spawned = spawn_rate(count);
  const double spawn_us = time.used() / count;
  CountingAgent agent(directory, supervisor);
  const double used_before = time.used();
  const auto begin = Clock::now();
  agent.launch("true-", count, {"true"});
  agent.await_ended(count);
  const double rate = count / seconds_since(begin);
  const double task_us = (time.used() - used_before) / count;
  std::printf(
      "{\"bench\":\"agent\",\"case\":\"rate\",\"tasks_per_s\":%.0f,\"posix_spawn_per_s\":%.0f,"
      "\"ratio\":%.2f,\"task_cpu_us\":%.0f,\"posix_spawn_cpu_us\":%.0f,\"cpu_ratio\":%.2f}\n",
      rate, spawned, rate / spawned, task_us, spawn_us, task_us > 0 ? spawn_us / task_us : 0);
}

std::uint64_t processor_ticks(pid_t pid) {
  std::ifstream stat("/proc/" + std::to_string(pid) + "/stat");
  std::string word;
  std::uint64_t user = 0, system = 0;
  for (int i = 0; i < 13; ++i) stat >> word;
  stat >> user >> system;
  return user + system;
}

// The memory that would be free without this process: shared pages count in part.
std::uint64_t own_kilobytes(pid_t pid) {
  std::ifstream smaps("/proc/" + std::to_string(pid) + "/smaps_rollup");
  std::string word;
  std::uint64_t kilobytes = 0;
  while (smaps >> word && word != "Pss:") {
  }
  smaps >> kilobytes;
  return kilobytes;
}

std::size_t count_files(pid_t pid) {
  std::error_code error;
  const std::filesystem::directory_iterator files("/proc/" + std::to_string(pid) + "/fd", error);
  return error ? 0 : static_cast<std::size_t>(std::distance(begin(files), end(files)));
}

void measure_idle(const std::string& directory, const std::string& supervisor) {
  CountingAgent agent(directory, supervisor);
  const std::size_t files_before = count_files(::getpid());
  agent.launch("idle-", idle_tasks, {"sleep", "1000"});
  agent.await_running(idle_tasks);
  std::vector<pid_t> processes{::getpid()};
  for (int i = 0; i < idle_tasks; ++i) {
    const TaskKey key = agentlib::hosts_key(TaskId("idle-" + std::to_string(i)));
    const auto mark =
        agentlib::read_mark(agentlib::run_directory(directory, key), agentlib::supervisor_file);
    if (mark) processes.push_back(mark->pid);
  }
  const std::size_t supervisor_files = count_files(processes.back());
  for (const pid_t pid : agentlib::all_processes()) {  // The agent's own child.
    const auto stat = agentlib::stat_of(pid);
    if (stat && stat->parent == ::getpid()) processes.push_back(pid);
  }
  const auto ticks = [&] {
    std::uint64_t sum = 0;
    for (const pid_t pid : processes) sum += processor_ticks(pid);
    return static_cast<double>(sum);
  };
  const double before = ticks();
  std::this_thread::sleep_for(idle_time);
  const double used = (ticks() - before) / static_cast<double>(::sysconf(_SC_CLK_TCK));
  std::uint64_t kilobytes = 0;
  for (const pid_t pid : processes) kilobytes += own_kilobytes(pid);
  std::printf(
      "{\"bench\":\"agent\",\"case\":\"%d idle tasks\",\"cpu_percent\":%.2f,\"memory_mb\":%.1f,"
      "\"agent_mb\":%.1f,\"agent_files_per_task\":%.2f,\"supervisor_files\":%zu}\n",
      idle_tasks, 100 * used / std::chrono::duration<double>(idle_time).count(),
      static_cast<double>(kilobytes) / 1024, static_cast<double>(own_kilobytes(::getpid())) / 1024,
      static_cast<double>(count_files(::getpid()) - files_before) / idle_tasks, supervisor_files);
  static_cast<void>(agent.agent().stop(true).get());
}

void measure_recovery(const std::string& directory, const std::string& supervisor, int count) {
  {
    CountingAgent agent(directory, supervisor);
    agent.launch("running-", count, {"sleep", "1000"});
    agent.await_running(count);
  }
  const auto begin = Clock::now();
  CountingAgent agent(directory, supervisor);
  const double started = seconds_since(begin);
  // The launcher takes it up after it has found all others.
  agent.launch("last-", 1, {"true"});
  agent.await_ended(1);
  std::printf(
      "{\"bench\":\"agent\",\"case\":\"recovery of %d tasks\",\"started_ms\":%.0f,"
      "\"recovered_ms\":%.0f}\n",
      count, started * 1000, seconds_since(begin) * 1000);
  static_cast<void>(agent.agent().stop(true).get());
}

}  // namespace

void measure_whole_agent(const std::string& directory, const std::string& supervisor, int tasks,
                         bool only_rate) {
  measure_rate(directory + "-rate", supervisor, tasks);
  if (only_rate) return;
  measure_idle(directory + "-idle", supervisor);
  measure_recovery(directory + "-recovery", supervisor, tasks);
}

}  // namespace bench
