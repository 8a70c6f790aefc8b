// Measures node pools, and prints one line of JSON for each result.
//
//   pool_bench [JOBS]                  times a decision for 10,000 waiting tasks and 20 types
//   pool_bench DIRECTORY FIRST DAYS    replays these days of a trace with three policies
//
// The directory has alibaba2023_nodes.csv and alibaba2023_pods.csv (github.com/alibaba/clusterdata,
// cluster-trace-gpu-v2023); nearly all pods arrive on days 115 to 149. See
// docs/reference/benchmarks.md.
#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <map>
#include <memory>
#include <numeric>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "master/state/copy.hpp"
#include "sim/pools/world.hpp"

namespace {

using namespace cluster;
using Size = std::array<double, 3>;  // Cpus, MiB and GPUs.

constexpr std::size_t type_count = 20;
constexpr long tick_seconds = 30;
constexpr long boot_seconds = 60;

double price_of(const Size& size) {
  return 0.03 * size[0] + 0.004 * size[1] / 1024 + 0.5 * size[2];
}

std::string text_of(const Size& size) {
  return "cpus:" + Scalar::from_double(size[0]).to_string() +
         ";mem:" + Scalar::from_double(size[1]).to_string() +
         ";gpus:" + Scalar::from_double(size[2]).to_string();
}

PoolRecord pool_of(const std::vector<Size>& types) {
  PoolRecord pool{.spec = {.name = "p", .provider = "cloud", .machines_max = 5000}};
  for (const Size& size : types)
    pool.spec.types.push_back(
        {std::to_string(pool.spec.types.size()), text_of(size), price_of(size)});
  return pool;
}

// Lets all requested machines join at once.
void join_machines(sim::PoolWorld& world, pools::PoolCore& core, const std::vector<Size>& types) {
  ProviderOutput list;
  for (const PoolMachineInfo& machine : world.machines()) {
    const AgentId id(machine.id);
    const Resources total = Resources::parse(text_of(types[std::stoul(machine.type)])).value();
    world.simulation().add_agent({.id = id,
                                  .hostname = machine.id,
                                  .total = total,
                                  .attributes = {{pool_machine_attribute, machine.id}}},
                                 {});
    world.live.agents.push_back(id);
    world.live.volumes[id] = std::make_shared<const VolumeReport>();
    list.machines.push_back({machine.id, machine.id});
  }
  world.simulation().run_for({}, false);
  core.on_result({.request = {.pool = "p"}, .began = world.now()}, list, world.now());
  for (int step = 0; step < 2; ++step) {
    for (const ClusterCommand& command : core.step(world.state(), world.live, world.now()).commands)
      world.simulation().apply(command);
  }
}

void time_decision(std::uint32_t jobs) {
  std::vector<Size> types;
  for (const double cpus : {4, 8, 16, 32, 64}) {
    for (const double gib : {1, 2, 4, 8}) types.push_back({cpus, cpus * gib * 1024, 0});
  }
  sim::PoolWorld world;
  world.set_pool(pool_of(types));
  pools::PoolCore core(ClusterUid(1), world.now(), 1);
  world.live.at = world.simulation().now();
  for (const auto& call : core.step(world.state(), world.live, world.now()).calls)
    core.on_result(call, ProviderOutput(), world.now());
  Random random(1);
  double demand = 0;
  for (std::uint32_t i = 0; i < jobs; ++i) {
    const Size size{0.5 * static_cast<double>(random.between(1, 9)),
                    1024 * static_cast<double>(random.between(1, 13)), 0};
    const std::uint32_t tasks = 10'000 / jobs;
    world.submit(sim::plain_job("j" + std::to_string(i), JobKind::batch, tasks, text_of(size)));
    demand += tasks * price_of(size);
  }
  const auto decide = [&](const char* phase) {
    const ClusterView view = ClusterState(world.state()).view();
    const std::clock_t began = std::clock();
    const auto effects = core.step(registry::copy_of(view), world.live, world.now());
    const double took = static_cast<double>(std::clock() - began) / CLOCKS_PER_SEC;
    for (const ClusterCommand& command : effects.commands) world.simulation().apply(command);
    double cost = 0;
    for (const PoolMachineInfo& machine : world.machines()) cost += machine.price;
    std::printf(
        "{\"jobs\": %u, \"phase\": \"%s\", \"seconds\": %.3f, \"machines\": %zu, \"cost_ratio\": "
        "%.3f}\n",
        jobs, phase, took, world.machines().size(), cost / demand);
  };
  decide("from zero");
  decide("requested");
  join_machines(world, core, types);
  decide("running");
}

std::vector<std::vector<std::string>> rows_of(const std::string& file) {
  std::ifstream input(file);
  std::vector<std::vector<std::string>> rows;
  std::string line;
  for (std::getline(input, line); std::getline(input, line);) {
    std::istringstream cells(line);
    rows.emplace_back();
    for (std::string cell; std::getline(cells, cell, ',');) rows.back().push_back(cell);
  }
  return rows;
}

// The most frequent shape of the trace's nodes comes first.
std::vector<Size> read_types(const std::string& directory) {
  std::map<Size, int> counts;
  for (const auto& row : rows_of(directory + "/alibaba2023_nodes.csv"))
    ++counts[{std::stod(row.at(1)) / 1000, std::stod(row.at(2)), std::stod(row.at(3))}];
  std::vector<Size> types;
  for (const auto& [size, count] : counts) types.push_back(size);
  std::ranges::stable_sort(types, {}, [&](const Size& size) { return -counts[size]; });
  types.resize(std::min(types.size(), type_count));
  return types;
}

struct Pod {
  std::string name{};
  Size size{};
  bool is_service = false;
  long arrives = 0;
  long lasts = 0;
  long started = -1;
};

std::vector<Pod> read_pods(const std::string& directory, long first, long length) {
  std::vector<Pod> pods;
  for (const auto& row : rows_of(directory + "/alibaba2023_pods.csv")) {
    if (row.size() < 11 || row[10].empty()) continue;  // It never ran.
    const long begins = std::max(std::stol(row[10]) - first, 0L);
    const long ends = std::stol(row[9]) - first;
    if (begins >= length || ends <= begins) continue;
    pods.push_back({.name = row[0],
                    .size = {std::stod(row[1]) / 1000, std::stod(row[2]),
                             std::stod(row[3]) * std::stod(row[4]) / 1000},
                    .is_service = row[6] == "LS",
                    .arrives = begins,
                    .lasts = ends - begins});
  }
  std::ranges::stable_sort(pods, {}, &Pod::arrives);
  return pods;
}

// Returns how many machines of this size the sum of the requests fills.
double machines_for(const Size& sum, const Size& machine) {
  return std::max({sum[0] / machine[0], sum[1] / machine[1], sum[2] / machine[2]});
}

void add_to(Size& sum, const Size& more) {
  for (std::size_t i = 0; i < sum.size(); ++i) sum[i] += more[i];
}

class Replay {
 public:
  Replay(std::vector<Size> types, std::vector<Pod> pods, std::string policy)
      : types_(std::move(types)), pods_(std::move(pods)), policy_(std::move(policy)) {
    world_.tick = std::chrono::seconds(tick_seconds);
    world_.boot_time = std::chrono::seconds(boot_seconds);
    // The other policies have one type: the most frequent one on which every pod fits.
    single_ = *std::ranges::find_if(types_, [this](const Size& type) {
      return type[2] > 0 && std::ranges::all_of(pods_, [&](const Pod& pod) {
               return machines_for(pod.size, type) <= 1;
             });
    });
    if (policy_ == "pool") world_.set_pool(pool_of(types_));
    if (policy_ == "fixed") add_machines_for_peak();
  }

  void run(long length) {
    double cost = 0;
    for (; now_ < length; now_ += tick_seconds) {
      update_pods();
      if (policy_ == "threshold") follow_utilisation();
      world_.run(world_.tick);
      cost += tick_seconds * static_cast<double>(own_.size()) * price_of(single_);
      for (const auto& [id, machine] : world_.cloud)
        cost += tick_seconds * price_of(types_[std::stoul(machine.request.type)]);
    }
    // Prices are linear, so no policy pays less than the requested resources while they run.
    double bound = 0;
    std::vector<long> waits;
    for (const Pod& pod : pods_) {
      const long started = pod.started < 0 ? length : pod.started;
      bound += price_of(pod.size) * static_cast<double>(std::min(pod.lasts, length - started));
      waits.push_back(std::max(started - pod.arrives, 0L));
    }
    std::ranges::sort(waits);
    std::printf(
        "{\"policy\": \"%s\", \"pods\": %zu, \"cost_ratio\": %.3f, \"wait_mean\": %ld, "
        "\"wait_p99\": %ld, \"wait_max\": %ld, \"machines_created\": %zu}\n",
        policy_.c_str(), pods_.size(), cost / bound,
        std::accumulate(waits.begin(), waits.end(), 0L) / std::ssize(waits),
        waits[waits.size() * 99 / 100], waits.back(), world_.created);
    std::fflush(stdout);
  }

 private:
  void update_pods() {
    planner::Simulation& simulation = world_.simulation();
    std::erase_if(open_, [&](const Pod* pod) {
      if (pod->started < 0 || now_ < pod->started + pod->lasts) return false;
      if (pod->is_service) {
        world_.change_service({.name = pod->name, .action = wire::ServiceAction::remove});
      } else {
        simulation.apply(StopJob{JobId(pod->name), "it is done", simulation.now()});
      }
      return true;
    });
    for (; next_ < pods_.size() && pods_[next_].arrives <= now_; ++next_) {
      Pod& pod = *open_.emplace_back(&pods_[next_]);
      pod.arrives = now_;
      if (pod.is_service) {
        world_.deploy(sim::plain_job(pod.name, JobKind::service, 1, text_of(pod.size)));
      } else {
        world_.submit(sim::plain_job(pod.name, JobKind::batch, 1, text_of(pod.size)));
      }
    }
    for (const auto& [id, joins] : own_) {
      if (joins == now_) world_.add_agent(id, text_of(single_));
    }
    simulation.run_for({}, true);
    for (Pod* pod : open_) {
      if (pod->started < 0 && !world_.tasks_of(pod->name).empty()) pod->started = now_;
    }
  }

  void add_machine(long joins) { own_["m" + std::to_string(++world_.created)] = joins; }

  void add_machines_for_peak() {
    for (const Pod& last : pods_) {
      Size sum{};
      for (const Pod& pod : pods_) {
        if (pod.arrives <= last.arrives && last.arrives < pod.arrives + pod.lasts)
          add_to(sum, pod.size);
      }
      while (static_cast<double>(own_.size()) < machines_for(sum, single_)) add_machine(0);
    }
  }

  // Keeps the scarcest resource at 80 %, and drains one machine at a time after a cooldown.
  void follow_utilisation() {
    planner::Simulation& simulation = world_.simulation();
    if (leaving_ && world_.state().find(leaving_)->service == AgentRecord::Service::drained) {
      simulation.apply(DeclareGone{leaving_, "it is not needed", simulation.now()});
      own_.erase(std::exchange(leaving_, {}).value());
    }
    Size sum{};
    for (const Pod* pod : open_) add_to(sum, pod->size);
    const auto wanted = static_cast<std::size_t>(std::ceil(machines_for(sum, single_) / 0.8));
    while (own_.size() < wanted) add_machine(now_ + boot_seconds);
    if (own_.size() == wanted || leaving_) needed_at_ = now_;
    if (now_ < needed_at_ + 120) return;
    leaving_ = AgentId(std::ranges::max_element(own_, {}, [&](const auto& one) {
                         return simulation.allocator().available(AgentId(one.first)).cpus();
                       })->first);
    simulation.apply(SetService{leaving_, AgentRecord::Service::draining, simulation.now()});
  }

  const std::vector<Size> types_;
  std::vector<Pod> pods_;
  const std::string policy_;
  sim::PoolWorld world_;
  long now_ = 0;
  std::size_t next_ = 0;
  std::vector<Pod*> open_;
  // Only the other policies use these.
  Size single_{};
  std::map<std::string, long> own_;  // Says when each machine joins.
  AgentId leaving_;
  long needed_at_ = 0;
};

}  // namespace

int main(int argc, char** argv) {
  if (argc <= 2) {
    time_decision(
        static_cast<std::uint32_t>(argc == 2 ? std::clamp(std::atoi(argv[1]), 1, 10'000) : 100));
    return 0;
  }
  const auto length = static_cast<long>((argc > 3 ? std::atof(argv[3]) : 1) * 86'400);
  const std::vector<Size> types = read_types(argv[1]);
  const std::vector<Pod> pods = read_pods(argv[1], std::atol(argv[2]) * 86'400, length);
  if (types.empty() || pods.empty()) {
    std::fprintf(stderr, "%s has no trace for these days\n", argv[1]);
    return 1;
  }
  for (const char* policy : {"pool", "threshold", "fixed"}) Replay(types, pods, policy).run(length);
}
