// Measures how fast a task can write output that is kept in several files, compared to `cat >FILE`
// at the end of the same pipe, which is the most that a single process could reach.
//
//   output_bench [--megabytes 1000] [--supervisor PATH] [--dir DIR]
//
// It prints one JSON line for each case: the megabytes per second and, for the task, how many bytes
// of its output are missing or wrong. The cases take turns, so that other load on the machine
// affects them alike.
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <vector>

#include "agentlib/container/remove_tree.hpp"
#include "agentlib/limits/machine.hpp"
#include "agentlib/process/log_reader.hpp"
#include "agentlib/process/output_parts.hpp"
#include "agentlib/process/task_process.hpp"
#include "bench/run_directory.hpp"

namespace {

namespace fs = std::filesystem;
using namespace cluster;
using namespace cluster::agentlib;
using Clock = std::chrono::steady_clock;

constexpr std::string_view pattern = "0123456\n";
constexpr std::uint64_t output_max = 64 << 20;
constexpr std::uint32_t output_files = 4;

[[noreturn]] void refuse(const std::string& why) {
  std::fprintf(stderr, "output_bench: %s; the head of output_bench.cpp lists the options\n",
               why.c_str());
  std::exit(2);
}

std::string writer(std::uint64_t bytes) { return "yes 0123456 | head -c " + std::to_string(bytes); }

double seconds_since(Clock::time_point begin) {
  return std::chrono::duration<double>(Clock::now() - begin).count();
}

double run_cat(const std::string& file, std::uint64_t bytes) {
  const auto begin = Clock::now();
  if (std::system((writer(bytes) + " | cat >" + file).c_str()) != 0) refuse("cat failed");
  const double seconds = seconds_since(begin);
  fs::remove(file);
  return seconds;
}

// Returns the bytes that the task wrote and nobody can read, although they are among the newest.
std::uint64_t count_lost(const std::string& sandbox, std::uint64_t bytes) {
  std::uint64_t at = bytes - std::min(bytes, output_max / output_files * (output_files - 1));
  std::uint64_t lost = 0;
  while (at < bytes) {
    const auto part = read_log(sandbox, "stdout", at, 1 << 20);
    if (!part || part->data.empty()) return lost + bytes - at;
    lost += part->offset - at;
    for (std::size_t i = 0; i < part->data.size(); ++i) {
      if (part->data.view()[i] != pattern[(part->offset + i) % pattern.size()]) ++lost;
    }
    at = part->offset + part->data.size();
  }
  return lost + at - bytes;
}

double run_task(const std::string& supervisor, const std::string& place, std::uint64_t bytes,
                std::uint64_t& lost) {
  TaskSpec spec;
  spec.id = TaskId("writer");
  spec.command.shell = writer(bytes);
  const std::string run = place + "/run";
  const std::string sandbox = place + "/sandbox";
  fs::create_directories(run);
  fs::create_directories(sandbox);
  auto order = make_order({FrameworkId("bench"), spec.id}, AgentId("agent"), spec, sandbox);
  order->output = {.file_bytes_max = output_max / output_files, .files_max = output_files};
  if (write_orders(run, *order) != 0) refuse("cannot write to " + run);
  const auto begin = Clock::now();
  const auto starter = start_supervisor(supervisor, run);
  if (!starter) refuse(starter.error().context);
  ::waitpid(*starter, nullptr, 0);
  while (!fs::exists(run + "/" + exit_file)) ::usleep(500);
  const double seconds = seconds_since(begin);
  lost += count_lost(sandbox, bytes);
  remove_tree(place);
  return seconds;
}

double median(std::vector<double> values) {
  std::sort(values.begin(), values.end());
  return values[values.size() / 2];
}

}  // namespace

int main(int argc, char** argv) {
  std::uint64_t megabytes = 1000;
  std::string supervisor = fs::path(argv[0]).parent_path() / "../apps/cluster/cluster-supervisor";
  std::string parent = fs::temp_directory_path().string();
  for (int i = 1; i < argc; i += 2) {
    const std::string name = argv[i];
    if (i + 1 == argc) refuse(name + " needs a value");
    if (name == "--megabytes") {
      megabytes = std::strtoull(argv[i + 1], nullptr, 10);
    } else if (name == "--supervisor") {
      supervisor = argv[i + 1];
    } else if (name == "--dir") {
      parent = argv[i + 1];
    } else {
      refuse("unknown option " + name);
    }
  }
  if (megabytes < 1) refuse("--megabytes needs a positive number");
  const auto found = find_supervisor(supervisor);
  if (!found) refuse(found.error().context);
  const std::string directory = bench::make_run_directory(parent, "output_bench");
  const std::uint64_t bytes = megabytes * 1'000'000;
  std::vector<double> cat;
  std::vector<double> task;
  std::uint64_t lost = 0;
  for (int round = 0; round < 3; ++round) {
    cat.push_back(run_cat(directory + "/cat", bytes));
    task.push_back(run_task(*found, directory + "/task", bytes, lost));
  }
  std::printf("{\"bench\":\"output\",\"case\":\"cat\",\"mb_per_s\":%.0f}\n",
              static_cast<double>(megabytes) / median(cat));
  std::printf("{\"bench\":\"output\",\"case\":\"task\",\"mb_per_s\":%.0f,\"lost_bytes\":%llu}\n",
              static_cast<double>(megabytes) / median(task), static_cast<unsigned long long>(lost));
  remove_tree(directory);
  return 0;
}
