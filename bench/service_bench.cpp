// Measures masters with simulated agents, which have real connections to masters in processes of
// their own. Prints one JSON line for each figure:
//
//   array               the tasks of one batch that end each second, if each succeeds at once
//   service_memory      the leader's memory with very many running tasks
//   service_failover    from SIGKILL of the leader until another master has committed a change, and
//                       until all agents are back
//
//   service_bench [--masters 3] [--agents 1000] [--array 1000000] [--tasks 1000000] [--dir DIR]
//
// A size of 0 skips its figures. A process has about 19,900 sockets at most.
// All processes share this machine, so `leader_cpu_us`, the leader's processor time for each task,
// says more than the rate if other programs run.
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <map>
#include <string>

#include "api/wire/task_messages.hpp"
#include "bench/log/measure.hpp"
#include "bench/run_directory.hpp"
#include "bench/service/cluster.hpp"
#include "bench/state/open_tasks.hpp"

using namespace cluster;
using namespace bench;

namespace {

struct Settings {
  std::uint32_t masters = 3;
  std::uint32_t agents = 1000;
  std::uint32_t array = 1'000'000;
  std::uint32_t tasks = 1'000'000;
  std::string directory = "/tmp";
};

JobSpec job_with(const std::string& name, const std::string& command, std::uint32_t instances) {
  StageSpec stage{.name = "main", .instances = instances};
  stage.command.argv = {command};
  stage.resources = *Resources::parse("cpus:0.1;mem:32");
  return {.id = JobId(name), .name = name, .kind = JobKind::service, .stages = {stage}};
}

// Runs a batch whose tasks succeed at once.
void measure_array(const Settings& settings) {
  ServedCluster cluster(settings.directory + "/small", settings.masters, settings.agents, 0);
  const std::uint32_t tasks = settings.array;
  JobSpec job = job_with("array", "true", tasks);
  job.stages.front().settings.array = "1-" + std::to_string(tasks);
  cluster.agents().end_tasks();
  job.kind = JobKind::batch;
  const pid_t leader = cluster.process(cluster.leader());
  const double cpu = processor_micros(leader);
  const std::uint64_t before = cluster.agents().ended();
  const auto begun = Clock::now();
  cluster.ask<wire::Done>(wire::SubmitJobRequest{job});
  wait_until("the batch ends", [&] { return cluster.agents().ended() >= before + tasks; });
  const double taken = seconds_since(begun);
  std::printf(
      "{\"bench\":\"%s\",\"masters\":%u,\"agents\":%u,\"tasks\":%u,\"per_s\":%.0f,"
      "\"leader_cpu_us\":%.1f,\"leader_mb\":%.0f,\"same_leader\":%s,"
      "\"target\":{\"per_s\":10000}}\n",
      job.name.c_str(), settings.masters, settings.agents, tasks, tasks / taken,
      (processor_micros(leader) - cpu) / tasks, memory_mb(leader),
      cluster.process(cluster.leader()) == leader ? "true" : "false");
}

void measure_failover(const Settings& settings) {
  ServedCluster cluster(settings.directory + "/large", settings.masters, state_agents,
                        settings.tasks);
  const std::size_t leader = cluster.leader();
  std::printf(
      "{\"bench\":\"service_memory\",\"tasks\":%u,\"agents\":%u,\"leader_mb\":%.0f,"
      "\"target\":{\"leader_mb\":1536}}\n",
      settings.tasks, state_agents, memory_mb(cluster.process(leader)));
  if (settings.masters < 3) return;
  const auto begun = Clock::now();
  cluster.kill(leader);
  cluster.ask<wire::Done>(wire::SubmitJobRequest{job_with("probe", "true", 1)});
  const double committed = seconds_since(begun);
  wait_until("the agents are back", [&] { return cluster.agents().registered() == state_agents; });
  std::printf(
      "{\"bench\":\"service_failover\",\"tasks\":%u,\"agents\":%u,\"seconds\":%.3f,"
      "\"agents_back_s\":%.2f,\"target\":{\"seconds\":1}}\n",
      settings.tasks, state_agents, committed, seconds_since(begun));
}

Settings settings_of(int argc, char** argv) {
  Settings settings;
  const std::map<std::string, std::uint32_t*> numbers = {{"--masters", &settings.masters},
                                                         {"--agents", &settings.agents},
                                                         {"--array", &settings.array},
                                                         {"--tasks", &settings.tasks}};
  for (int i = 1; i < argc; i += 2) {
    const std::string flag = argv[i];
    const auto number = numbers.find(flag);
    if ((number == numbers.end() && flag != "--dir") || i + 1 == argc) {
      give_up("what is " + flag + "?");
    }
    if (number == numbers.end()) {
      settings.directory = argv[i + 1];
    } else {
      *number->second = static_cast<std::uint32_t>(std::atoi(argv[i + 1]));
    }
  }
  if (settings.masters < 1 || settings.agents < 1 || settings.agents > state_agents) {
    give_up("--masters is 1 or more, and --agents from 1 to " + std::to_string(state_agents));
  }
  return settings;
}

}  // namespace

int main(int argc, char** argv) {
  if (auto done = run_role(argc, argv)) return *done;
  Settings settings = settings_of(argc, argv);
  settings.directory = make_run_directory(settings.directory, "service_bench");
  clean_up_on_signals(settings.directory);
  raise_file_limit();
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  if (settings.array > 0) measure_array(settings);
  std::filesystem::remove_all(settings.directory + "/small");
  if (settings.tasks > 0) measure_failover(settings);
  std::filesystem::remove_all(settings.directory);
  return 0;
}
