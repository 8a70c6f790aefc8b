#include "bench/shape/scenario.hpp"

#include <algorithm>
#include <cstdio>
#include <thread>

#include "bench/log/measure.hpp"
#include "bench/shape/commands.hpp"
#include "bench/shape/master_probe.hpp"
#include "bench/shape/workload.hpp"

namespace bench {
namespace {

using namespace std::literals;

// Runs five small jobs and replaces one small service each second.
void churn(const std::stop_token& stop, Workload& workload) {
  constexpr std::size_t jobs_per_second = 5;
  constexpr std::size_t services_kept = 5;
  for (std::size_t i = 0; !stop.stop_requested(); ++i) {
    const auto next = Clock::now() + 1000ms / jobs_per_second;
    workload.submit_small("shortchurn", i);
    if (const std::size_t service = i / jobs_per_second; i % jobs_per_second == 0) {
      workload.deploy_small("churn", service);
      if (service >= services_kept) workload.remove("churn", service - services_kept);
    }
    std::this_thread::sleep_until(next);
  }
}

class Scenario {
 public:
  Scenario(const std::string& directory, std::uint32_t agents)
      : agents_(agents),
        cluster_(directory, masters),
        workload_(cluster_, agents / agents_per_project),
        fleet_(cluster_, agents) {
    cluster_.agents().end_tasks("short");
    for (std::size_t i = 0; i < masters; ++i) probes_.emplace_back(cluster_.directory_of(i));
  }

  enum class Steps { all, failover };
  void run(Steps steps) {
    step("fill", 1, [&](std::size_t) { tasks_ = workload_.deploy_services(fleet_); });
    step("queue", 1, [&](std::size_t) { workload_.queue_jobs(fleet_); });
    step("follow", 1, [&](std::size_t) { fleet_.follow_discovery(); });
    const std::jthread background(churn, std::ref(workload_));
    step("churn", 10, [](std::size_t) { std::this_thread::sleep_for(1s); });
    if (steps == Steps::all) {
      step("deployment", 9, [&](std::size_t i) { deploy(i); });
      step("job", 9, [&](std::size_t i) { run_job(i); });
      step("metrics", 5,
           [&](std::size_t) { probes_[leader_].fetch("/metrics", workload_.viewer_token()); });
      step("page", 5, [&](std::size_t) { load_first_page(); });
      for (const ReadingCommand& command : reading_commands(cluster_, agents_ / agents_per_project,
                                                            static_cast<std::size_t>(tasks_)))
        step(command.name.c_str(), 3, [&](std::size_t) { command.run(); });
      step("loss", 1, [&](std::size_t) { lose_agents(); });
    }
    step("failover", 1, [&](std::size_t) { fail_over(); });
  }

 private:
  static constexpr std::size_t masters = 3;

  // Prints the median time of the repetitions, and the load on the master that leads afterwards.
  void step(const char* name, std::size_t repeats, const std::function<void(std::size_t)>& work) {
    leader_ = cluster_.leader();
    std::array<double, masters> cpu_us{};
    for (std::size_t i = 0; i < masters; ++i) {
      cpu_us.at(i) = processor_micros(cluster_.process(i));
      probes_[i].take_pause();
    }
    const std::uint64_t term = cluster_.term();
    const std::uint64_t bytes = fleet_.discovery_bytes();
    const double handshakes_before = handshakes();
    const auto begun = Clock::now();
    std::vector<double> times;
    for (std::size_t i = 0; i < repeats; ++i) {
      const auto start = Clock::now();
      work(i);
      times.push_back(seconds_since(start));
    }
    const double elapsed = seconds_since(begun);
    leader_ = cluster_.leader();
    const pid_t leader = cluster_.process(leader_);
    const Pause pause = probes_[leader_].take_pause();
    double follower_us = 0;  // The busiest one.
    for (std::size_t i = 0; i < masters; ++i) {
      if (i == leader_ || !cluster_.is_up(i)) continue;
      follower_us = std::max(follower_us, processor_micros(cluster_.process(i)) - cpu_us.at(i));
    }
    std::printf(
        "{\"bench\":\"shape\",\"step\":\"%s\",\"agents\":%u,\"tasks\":%ld,\"median_s\":%.4f,"
        "\"total_s\":%.3f,"
        "\"leader_cpu_s\":%.3f,\"pause_ms\":%.1f,\"pause_cpu_ms\":%.1f,\"leader_mb\":%.0f,"
        "\"follower_cpu_s\":%.3f,\"handshakes\":%.0f,"
        "\"discovery_bytes_per_agent\":%lu,\"same_leader\":%s}\n",
        name, agents_, tasks_, median(times), elapsed,
        (processor_micros(leader) - cpu_us.at(leader_)) / 1e6, pause.wall_ms, pause.cpu_ms,
        memory_mb(leader), follower_us / 1e6, handshakes() - handshakes_before,
        (fleet_.discovery_bytes() - bytes) / fleet_.size(),
        cluster_.term() == term ? "true" : "false");
  }

  // Counts those of the agents.
  double handshakes() {
    Metrics metrics;
    runtime::run_on_node(cluster_.host(), [&] { metrics = cluster_.host().metrics(); });
    const auto found =
        std::ranges::find(metrics, "cluster_net_tls_handshakes_total"s, &Metric::name);
    if (found == metrics.end()) give_up("the runtime does not count handshakes");
    return found->value;
  }

  void deploy(std::size_t number) {
    const std::int64_t wanted = fleet_.tasks("web").running + Workload::small_service_size;
    workload_.deploy_small("web", number);
    wait_until("the service is healthy", [&] { return fleet_.tasks("web").running >= wanted; });
  }

  void run_job(std::size_t number) {
    const std::int64_t before = fleet_.tasks("short").ended;
    workload_.submit_small("short", number);
    wait_until("the job ends", [&] { return fleet_.tasks("short").ended > before; });
  }

  // Sends the requests of web/views/overview.js together, as a browser does.
  void load_first_page() {
    std::vector<std::jthread> requests;
    for (const char* path :
         {"overview", "tasks?state=failed,lost,error,dropped&sort=updated&order=desc&limit=6",
          ("agents?fields=id,hostname,state,service,cpus,cpus_used,mem,mem_used,tasks"
           "&sort=hostname&limit=20000")}) {
      requests.emplace_back([this, path] {
        probes_[leader_].fetch(std::string("/cluster/v1/") + path, workload_.viewer_token());
      });
    }
  }

  // Instances with volumes wait for their agents, so only the others are replaced.
  void lose_agents() {
    const std::int64_t before = fleet_.tasks("app").running;
    fleet_.stop(agents_ / 50);
    wait_until("the instances are replaced", [&] { return fleet_.tasks("app").running >= before; });
  }

  void fail_over() {
    const std::uint64_t wanted = cluster_.agents().registrations() + fleet_.size();
    cluster_.kill(leader_);
    wait_until("the agents register again",
               [&] { return cluster_.agents().registrations() >= wanted; });
    fleet_.await_discovery();
  }

  const std::uint32_t agents_;
  ServedCluster cluster_;
  Workload workload_;
  Fleet fleet_;
  std::vector<MasterProbe> probes_;
  std::size_t leader_ = 0;
  std::int64_t tasks_ = 0;
};

}  // namespace

void measure_fill(const std::string& directory, std::uint32_t agents, std::uint32_t projects) {
  ServedCluster cluster(directory, 1);
  Fleet fleet(cluster, agents);
  const pid_t master = cluster.process(0);
  const double before = processor_micros(master);
  const auto begun = Clock::now();
  const std::int64_t tasks = Workload(cluster, projects).deploy_services(fleet);
  std::printf(
      "{\"bench\":\"fill\",\"agents\":%u,\"projects\":%u,\"tasks\":%ld,\"seconds\":%.2f,"
      "\"cpu_s\":%.3f,\"memory_mb\":%.0f}\n",
      agents, projects, tasks, seconds_since(begun), (processor_micros(master) - before) / 1e6,
      memory_mb(master));
}

void measure_churn(const std::string& directory, std::uint32_t agents) {
  Scenario(directory, agents).run(Scenario::Steps::all);
}

void measure_failover(const std::string& directory, std::uint32_t agents) {
  Scenario(directory, agents).run(Scenario::Steps::failover);
}

}  // namespace bench
