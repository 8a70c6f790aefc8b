// Measures the cluster's state with many tasks: its memory, how long a snapshot blocks other work,
// and how long a restart from a snapshot takes.
//
//   state_bench [--tasks N] [--entries N] [--dir DIR]
//
// `state_array` is the memory for each task of an array that has succeeded.
//
// All tasks are open. Each belongs to its own instance of a job, and has an id as long as the
// daemons make them and a spec of 250 bytes. A restart reads the snapshot's file and then N entries
// after it. It prints one JSON line for each figure. `limit` is an upper bound from the same run:
// the rate of reading the same file and computing its checksum, or of making and freeing an
// allocation. `cpu_seconds` is the processor time, that is, the duration on an otherwise idle
// machine.
#include <malloc.h>
#include <sys/resource.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <string>
#include <vector>

#include "base/bytes/crc32c.hpp"
#include "bench/run_directory.hpp"
#include "bench/state/open_tasks.hpp"
#include "cluster/state_machine.hpp"
#include "master/state/cluster_state.hpp"
#include "master/state/command_codec.hpp"

using namespace cluster;
using namespace bench;

namespace {

struct StateSettings {
  std::uint32_t tasks = 1'000'000;
  std::uint32_t entries = 100'000;
  std::string directory = "/tmp";
};

class Stopwatch {
 public:
  double seconds() const {
    return std::chrono::duration<double>(std::chrono::steady_clock::now() - start_).count();
  }
  double cpu_seconds() const { return cpu() - cpu_start_; }

 private:
  static double cpu() {
    timespec now{};
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
    return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) * 1e-9;
  }
  std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
  double cpu_start_ = cpu();
};

void report(const char* name, const StateSettings& settings, const std::string& figures) {
  std::printf("{\"bench\":\"%s\",\"tasks\":%u,%s}\n", name, settings.tasks, figures.c_str());
  std::fflush(stdout);
}

std::string figure(const char* name, double value) {
  char text[80];
  std::snprintf(text, sizeof text, "\"%s\":%.3f", name, value);
  return text;
}

double rate_of_allocations() {
  Stopwatch watch;
  constexpr int times = 2'000'000;
  for (int i = 0; i < times; ++i) {
    auto memory = std::make_unique<char[]>(400);
    asm volatile("" : : "r"(memory.get()) : "memory");
  }
  return times / watch.seconds();
}

double seconds_to_read(const std::string& path) {
  Stopwatch watch;
  FileReader reader(path);
  std::uint32_t sum = 0;
  for (;;) {
    auto part = reader.read(256 << 10);
    if (!part || part->empty()) break;
    sum = crc32c(part->view(), sum);
  }
  asm volatile("" : : "r"(sum) : "memory");
  return watch.seconds();
}

StateSettings settings_of(int argc, char** argv) {
  StateSettings settings;
  for (int i = 1; i + 1 < argc; i += 2) {
    const std::string name = argv[i];
    if (name == "--tasks") settings.tasks = static_cast<std::uint32_t>(std::atoi(argv[i + 1]));
    if (name == "--entries") settings.entries = static_cast<std::uint32_t>(std::atoi(argv[i + 1]));
    if (name == "--dir") settings.directory = argv[i + 1];
  }
  return settings;
}

// Lets all tasks of a new array succeed, one after the other.
void run_array(OpenTasks& one, const JobId& id, std::uint32_t tasks) {
  StageSpec stage{.name = "map", .instances = tasks};
  stage.command.argv = {"true"};
  stage.resources = *Resources::parse("cpus:0.1;mem:32");
  stage.settings.array = "1-" + std::to_string(tasks);
  one.apply(SubmitJob{.job = {.id = id, .name = "bench", .stages = {stage}}});
  for (std::uint32_t i = 0; i < tasks; ++i) {
    const TaskKey key{FrameworkId("jobs"), TaskId(id.value() + ".map." + std::to_string(i) + ".1")};
    one.apply(LaunchTask{{.key = key,
                          .agent = agent_of(i % state_agents),
                          .name = "map",
                          .resources = stage.resources,
                          .job = JobRef{.job = id, .index = i, .attempt = 1},
                          .spec = spec_of(i)}});
    const TaskStatus end{
        .task = key.task, .state = TaskState::finished, .sequence = 3, .exit = TaskExit{}};
    one.apply(EndTask{.key = key, .status = end});
    one.apply(AcknowledgeTask{key});
  }
}

double bytes_in_use() {
  const auto memory = mallinfo2();
  return static_cast<double>(memory.uordblks + memory.hblkhd);
}

// Applies KillTasks, each of which changes one row.
double kills_per_second(OpenTasks& one, std::uint32_t first, std::uint32_t count) {
  Stopwatch watch;
  for (std::uint32_t i = first; i < first + count; ++i) one.apply(KillTask{task_of(i)});
  return count / watch.seconds();
}

}  // namespace

int main(int argc, char** argv) {
  const StateSettings settings = settings_of(argc, argv);
  const std::string folder = make_run_directory(settings.directory, "state_bench");
  const std::string path = folder + "/snapshot";

  OpenTasks one(settings.tasks);
  const double before = bytes_in_use();
  Stopwatch launching;
  for (std::uint32_t i = 0; i < settings.tasks; ++i) one.launch(i);
  const double launched = launching.seconds();
  const double launched_cpu = launching.cpu_seconds();
  report("state_memory", settings,
         figure("bytes_per_task", (bytes_in_use() - before) / settings.tasks));
  report("state_launch", settings,
         figure("launches_per_s", settings.tasks / launched) + "," +
             figure("launches_per_cpu_s", settings.tasks / launched_cpu) + ",\"limit\":{" +
             figure("allocations_per_s", rate_of_allocations()) + "}");

  const std::uint32_t some = settings.tasks / 10;
  const double rate_before = kills_per_second(one, 0, some);
  Stopwatch beginning;
  SnapshotJob job = one.state.begin_snapshot();
  const double begun = beginning.seconds();
  const double rate_with_view = kills_per_second(one, some, some);
  report("state_snapshot_begin", settings,
         figure("stops_for_ms", begun * 1e3) + "," + figure("changes_per_s_without", rate_before) +
             "," + figure("changes_per_s_with", rate_with_view));
  FileWriter writer(path);
  Stopwatch writing;
  auto written = job(writer);
  job = nullptr;
  if (!written || !writer.finish()) return 1;
  report("state_snapshot_write", settings,
         figure("seconds", writing.seconds()) + "," + figure("cpu_seconds", writing.cpu_seconds()) +
             "," + figure("bytes_per_task", static_cast<double>(writer.size) / settings.tasks));

  std::vector<Bytes> tail;
  for (std::uint32_t i = 0; i < settings.entries; ++i) {
    tail.push_back(encode(KillTask{task_of(2 * some + i % some)}));
  }
  Stopwatch restarting;
  FileReader reader(path);
  auto again = ClusterState::restore(reader);
  if (!again) {
    std::printf("%s\n", again.error().message().c_str());
    return 1;
  }
  const double restored = restarting.cpu_seconds();
  for (const Bytes& entry : tail) {
    auto command = decode_registry_command(entry.view());
    if (command) again->apply(again->applied().next(), *command);
  }
  report("state_restart", settings,
         figure("seconds", restarting.seconds()) + "," +
             figure("cpu_seconds", restarting.cpu_seconds()) + "," +
             figure("of_snapshot_cpu_seconds", restored) +
             ",\"entries\":" + std::to_string(settings.entries) + ",\"limit\":{" +
             figure("seconds_to_read_the_file", seconds_to_read(path)) + "}");
  std::filesystem::remove_all(folder);

  OpenTasks arrays(1);
  run_array(arrays, JobId("first"), 30'000);  // The history of tasks is full after it.
  const double before_array = bytes_in_use();
  Stopwatch running;
  run_array(arrays, JobId("second"), settings.tasks);
  const double cpu = running.cpu_seconds();
  report("state_array", settings,
         figure("bytes_per_task", (bytes_in_use() - before_array) / settings.tasks) + "," +
             figure("tasks_per_cpu_s", settings.tasks / cpu) +
             ",\"target\":{\"bytes_per_task\":100}");
  return 0;
}
