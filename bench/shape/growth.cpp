#include "bench/shape/growth.hpp"

#include <cstdio>
#include <thread>

#include "api/wire/service_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "bench/log/measure.hpp"
#include "bench/service/cluster.hpp"

namespace bench {
namespace {

constexpr std::uint32_t small_instances = 5;
constexpr std::uint32_t growth_rounds = 9;
constexpr std::uint32_t changes_in_round = 20;

JobSpec plain_job(const std::string& name, JobKind kind, std::uint32_t instances,
                  const std::string& resources = "cpus:0.1;mem:32") {
  StageSpec stage{.name = "main", .instances = instances};
  stage.command.argv = {"true"};
  stage.resources = *Resources::parse(resources);
  return {.id = JobId(name), .name = name, .kind = kind, .stages = {stage}};
}

wire::AdminBody small_service(const std::string& name) {
  wire::DeployRequest request{.job = plain_job(name, JobKind::service, small_instances)};
  request.settings.deployment.healthy_for = std::chrono::microseconds(1);
  return request;
}

class GrowingCluster {
 public:
  GrowingCluster(const std::string& directory, std::uint32_t agents)
      : cluster_(directory, 1), leader_(cluster_.process(cluster_.leader())) {
    cluster_.add_agents(agents, *Resources::parse("cpus:64;mem:262144"));
    cluster_.agents().end_tasks("short");
  }

  // These return the leader's CPU time for one object, in milliseconds.
  double fill(const std::string& kind, std::uint32_t count) {
    return cpu_ms(count, [&] {
      cluster_.change_all(count, [&](std::size_t) { return background_object(kind); });
      settle();
    });
  }
  double deploy_round() {
    std::vector<std::string> names;
    const double cost = cpu_ms(changes_in_round, [&] {
      while (names.size() < changes_in_round) {
        cluster_.ask<wire::Done>(small_service(names.emplace_back(new_name("web"))));
        started_ += small_instances;
        settle();
      }
    });
    cluster_.change_all(names.size(),
                        [&](std::size_t i) { return wire::StopJobRequest{JobId(names[i])}; });
    ended_ += names.size() * small_instances;
    settle();
    return cost;
  }
  double job_round() {
    return cpu_ms(changes_in_round, [&] {
      for (std::uint32_t i = 0; i < changes_in_round; ++i) {
        cluster_.ask<wire::Done>(
            wire::SubmitJobRequest{plain_job(new_name("short"), JobKind::batch, 1)});
        ++started_;
        ++ended_;
        settle();
      }
    });
  }

 private:
  wire::AdminBody background_object(const std::string& kind) {
    const std::string name = new_name("other");
    if (kind == "services") {
      started_ += small_instances;
      return small_service(name);
    }
    if (kind == "waiting") {
      const std::string too_much = "cpus:65;mem:" + std::to_string(32 + names_ % 20);
      return wire::SubmitJobRequest{plain_job(name, JobKind::batch, 1, too_much)};
    }
    JobSpec member = plain_job(name, JobKind::batch, 1);
    member.stages.front().settings.colocate = name;
    ++started_;
    return wire::SubmitJobRequest{member};
  }

  double cpu_ms(std::uint32_t count, const std::function<void()>& work) const {
    std::this_thread::sleep_for(std::chrono::milliseconds(50));  // Earlier work ends.
    const double before = processor_micros(leader_);
    work();
    return (processor_micros(leader_) - before) / 1000 / count;
  }
  void settle() {
    const SimulatedAgents& agents = cluster_.agents();
    wait_until("the tasks run or end",
               [&] { return agents.started() >= started_ && agents.ended() >= ended_; });
  }
  std::string new_name(const std::string& stem) { return stem + std::to_string(++names_); }

  ServedCluster cluster_;
  const pid_t leader_;
  std::uint64_t names_ = 0;
  std::uint64_t started_ = 0;  // The tasks that must have started, and ended, before the next step.
  std::uint64_t ended_ = 0;
};

}  // namespace

void measure_growth(const std::string& directory, const std::string& kind, std::uint32_t agents,
                    const std::vector<std::uint32_t>& counts) {
  GrowingCluster growing(directory, agents);
  std::uint32_t present = 0;
  for (const std::uint32_t count : counts) {
    const double fill = growing.fill(kind, count - present);
    present = count;
    std::vector<double> deployments, jobs;
    for (std::uint32_t i = 0; i < growth_rounds; ++i) {
      deployments.push_back(growing.deploy_round());
      jobs.push_back(growing.job_round());
    }
    std::printf(
        "{\"bench\":\"growth\",\"kind\":\"%s\",\"agents\":%u,\"count\":%u,\"fill_cpu_ms\":%.3f,"
        "\"deploy_cpu_ms\":%.3f,\"job_cpu_ms\":%.3f}\n",
        kind.c_str(), agents, count, fill, median(deployments), median(jobs));
  }
}

}  // namespace bench
