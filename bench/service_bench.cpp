// Measures services with simulated agents, which have real connections to masters in processes of
// their own. Prints one JSON line for each figure:
//
//   service_launch      tasks that run each second, from the request of their jobs until the leader
//                       knows that all of them run. Each launch is durable at a majority of
//                       masters.
//   service_deployment  a new version of a service with many instances in three batches, compared
//                       with jobs that start and end as many instances in the same batches
//   array, graph        the tasks of one batch that end each second, if each succeeds at once
//   service_memory      the leader's memory with very many running tasks
//   service_failover    from SIGKILL of the leader until another master has committed a change, and
//                       until all agents are back
//
//   service_bench [--masters 3] [--agents 1000] [--launches 100000] [--instances 10000]
//                 [--array 1000000] [--graph 10000] [--tasks 1000000] [--dir DIR]
//
// 0 launches, instances or tasks skip these figures. A process has about 19,900 sockets at most.
// All processes share this machine, so `leader_cpu_us`, the leader's processor time for each task,
// says more than the rate if other programs run.
#include <unistd.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <map>
#include <string>

#include "api/wire/service_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "base/task/spec_rules.hpp"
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
  std::uint32_t launches = 100'000;
  std::uint32_t instances = 10'000;
  std::uint32_t array = 1'000'000;
  std::uint32_t graph = 10'000;  // Stages.
  std::uint32_t tasks = 1'000'000;
  std::string directory = "/tmp";
};

JobSpec job_with(const std::string& name, const std::string& command, std::uint32_t instances) {
  StageSpec stage{.name = "main", .instances = instances};
  stage.command.argv = {command};
  stage.resources = *Resources::parse("cpus:0.1;mem:32");
  return {.id = JobId(name), .name = name, .kind = JobKind::service, .stages = {stage}};
}

// Starts jobs, and returns how many seconds it took until all tasks ran.
double start_jobs(ServedCluster& cluster, const std::string& name, std::uint32_t tasks) {
  const std::uint64_t before = cluster.agents().started();
  const auto begun = Clock::now();
  std::uint32_t left = tasks;
  for (int i = 0; left > 0; ++i) {
    const std::uint32_t instances = std::min(left, rules::instances_max);
    const JobSpec job = job_with(name + "-" + std::to_string(i), "true", instances);
    cluster.ask<wire::Done>(wire::SubmitJobRequest{job});
    left -= instances;
  }
  wait_until("the tasks run", [&] { return cluster.agents().started() >= before + tasks; });
  return seconds_since(begun);
}

void measure_launches(const Settings& settings, ServedCluster& cluster) {
  const pid_t leader = cluster.process(cluster.leader());
  start_jobs(cluster, "first", 1000);  // The first offers take longer.
  const double cpu = processor_micros(leader);
  const double own_cpu = processor_micros(::getpid());
  const double taken = start_jobs(cluster, "launched", settings.launches);
  std::printf(
      "{\"bench\":\"service_launch\",\"masters\":%u,\"agents\":%u,\"tasks\":%u,\"per_s\":%.0f,"
      "\"leader_cpu_us\":%.1f,\"agents_cpu_us\":%.1f,\"target\":{\"per_s\":10000}}\n",
      settings.masters, settings.agents, settings.launches, settings.launches / taken,
      (processor_micros(leader) - cpu) / settings.launches,
      (processor_micros(::getpid()) - own_cpu) / settings.launches);
}

// Deploys a version and returns how many seconds it took until the deployment had ended.
double deploy(ServedCluster& cluster, const JobSpec& job, const ServiceSettings& service) {
  const auto begun = Clock::now();
  cluster.ask<wire::Done>(wire::DeployRequest{.job = job, .settings = service});
  std::uint64_t revision = 0;
  while (true) {
    const auto answer = cluster.ask<wire::ServiceRows>(
        wire::GetServices{.name = job.name, .after = revision, .wait = std::chrono::seconds(1)});
    const wire::ServiceRow& row = answer.rows.at(0);
    revision = row.revision;
    const ServiceDeployment& deployment = *row.record.deployment;
    if (deployment.state == DeploymentState::succeeded) return seconds_since(begun);
    if (has_ended(deployment.state)) give_up("the deployment failed: " + deployment.message);
  }
}

void measure_deployment(const Settings& settings, ServedCluster& cluster) {
  const std::uint32_t count = settings.instances;
  const pid_t leader = cluster.process(cluster.leader());
  // The same work without a deployment: each batch starts instances, and ends as many.
  const std::array<std::uint32_t, 3> percents{1, 25, 100};
  double alone = 0;
  std::uint32_t done = 0;
  for (const std::uint32_t percent : percents) {
    const std::uint32_t size = count * percent / 100 - done;
    done += size;
    const std::string name = "alone" + std::to_string(percent);
    alone += start_jobs(cluster, name, size);
    const std::uint64_t ended = cluster.agents().ended();
    const auto begun = Clock::now();
    cluster.ask<wire::Done>(wire::StopJobRequest{JobId(name + "-0")});
    wait_until("the tasks end", [&] { return cluster.agents().ended() >= ended + size; });
    alone += seconds_since(begun);
  }

  ServiceSettings service;
  service.deployment.batches = {"1%", "25%"};  // The third batch is the rest.
  service.deployment.healthy_for = std::chrono::microseconds(1);
  deploy(cluster, job_with("web", "one", count), service);
  const double cpu = processor_micros(leader);
  const double taken = deploy(cluster, job_with("web", "two", count), service);
  std::printf(
      "{\"bench\":\"service_deployment\",\"instances\":%u,\"batches\":3,\"seconds\":%.2f,"
      "\"leader_cpu_us\":%.1f,\"limit\":{\"seconds\":%.2f},\"times_limit\":%.2f}\n",
      count, taken, (processor_micros(leader) - cpu) / count, alone, taken / alone);
}

// Runs a batch whose tasks succeed at once.
void measure_batch(const Settings& settings, ServedCluster& cluster, JobSpec job,
                   std::uint32_t tasks) {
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

void measure_array(const Settings& settings, ServedCluster& cluster) {
  JobSpec job = job_with("array", "true", settings.array);
  job.stages.front().settings.array = "1-" + std::to_string(settings.array);
  measure_batch(settings, cluster, std::move(job), settings.array);
}

// Each stage comes after two of the row before it.
void measure_graph(const Settings& settings, ServedCluster& cluster) {
  constexpr std::uint32_t width = 100;
  JobSpec job = job_with("graph", "true", 1);
  const StageSpec stage = job.stages.front();
  job.stages.clear();
  for (std::uint32_t i = 0; i < settings.graph; ++i) {
    job.stages.push_back(stage);
    job.stages.back().name = "node" + std::to_string(i);
    if (i < width) continue;
    job.stages.back().after = {job.stages[i - width].name,
                               job.stages[i - width + (i % width == 0 ? 1 : -1)].name};
  }
  measure_batch(settings, cluster, std::move(job), settings.graph);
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
  const std::map<std::string, std::uint32_t*> numbers = {
      {"--masters", &settings.masters},   {"--agents", &settings.agents},
      {"--launches", &settings.launches}, {"--instances", &settings.instances},
      {"--array", &settings.array},       {"--graph", &settings.graph},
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
  if (settings.launches + settings.instances + settings.array + settings.graph > 0) {
    ServedCluster cluster(settings.directory + "/small", settings.masters, settings.agents, 0);
    if (settings.launches > 0) measure_launches(settings, cluster);
    if (settings.instances > 0) measure_deployment(settings, cluster);
    if (settings.array > 0) measure_array(settings, cluster);
    if (settings.graph > 0) measure_graph(settings, cluster);
  }
  std::filesystem::remove_all(settings.directory + "/small");
  if (settings.tasks > 0) measure_failover(settings);
  std::filesystem::remove_all(settings.directory);
  return 0;
}
