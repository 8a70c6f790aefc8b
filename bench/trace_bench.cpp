// Replays traces of real clusters: trace_bench DIRECTORY. Prints one line of JSON for each result.
//
// alibaba2023_nodes.csv and alibaba2023_pods.csv are the nodes and pods of a GPU cluster of Alibaba
// (github.com/alibaba/clusterdata, cluster-trace-gpu-v2023). Their requests are placed by
// `gpu_cost`, and by simpler rules, to compare how many find no room.
//
// swim_fb2010.tsv has the jobs of a day in a Hadoop cluster of Facebook
// (github.com/SWIMProjectUCB/SWIM, FB-2010). Roles with unequal demand run them, to show how evenly
// they are served. `trace_bench DIRECTORY HOURS` instead runs so many hours of them with the job
// scheduler, to show what held room costs.
#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <fstream>
#include <functional>
#include <map>
#include <sstream>
#include <string>
#include <tuple>
#include <vector>

#include "base/random.hpp"
#include "bench/trace/held_room.hpp"
#include "cluster/allocator.hpp"

namespace {

using bench::HadoopJob;
using cluster::AgentId;
using cluster::Allocator;
using cluster::FrameworkId;
using cluster::GpuCost;
using cluster::Random;
using cluster::Resources;
using cluster::Scalar;

constexpr std::int64_t one_gpu = 1000;

using Row = std::vector<std::string>;

std::vector<Row> rows_of(const std::string& file, char separator) {
  std::ifstream input(file);
  std::vector<Row> rows;
  for (std::string line; std::getline(input, line);) {
    std::istringstream cells(line);
    rows.emplace_back();
    for (std::string cell; std::getline(cells, cell, separator);) rows.back().push_back(cell);
  }
  if (rows.empty()) std::fprintf(stderr, "%s cannot be read, or is empty\n", file.c_str());
  return rows;
}

Resources resources(std::int64_t cpus, std::int64_t mem, std::int64_t gpus) {
  Resources resources;
  resources.set("cpus", Scalar::thousandths(cpus));
  resources.set("mem", Scalar::whole(mem));
  resources.set("gpus", Scalar::thousandths(gpus));
  return resources;
}

struct Request {
  std::int64_t cpus = 0;  // In thousandths, like the GPUs.
  std::int64_t mem = 0;
  std::int64_t gpus = 0;
  Resources all = resources(cpus, mem, gpus);
};

struct Machine {
  Request total;
  Request free = total;
  std::vector<std::int64_t> gpus;  // The free part of each.

  // Returns the GPUs that a request gets: whole ones, or the fullest one with so large a part free.
  std::vector<std::size_t> find(std::int64_t asked) const {
    std::vector<std::size_t> found;
    for (std::size_t i = 0; i < gpus.size(); ++i) {
      if (asked >= one_gpu) {
        const bool is_enough = static_cast<std::int64_t>(found.size()) * one_gpu >= asked;
        if (gpus[i] == one_gpu && !is_enough) found.push_back(i);
      } else if (asked > 0 && gpus[i] >= asked && (found.empty() || gpus[i] < gpus[found[0]])) {
        found = {i};
      }
    }
    return found;
  }
  bool has_room_for(const Request& request) const {
    if (free.cpus < request.cpus || free.mem < request.mem || free.gpus < request.gpus)
      return false;
    return static_cast<std::int64_t>(find(request.gpus).size()) * one_gpu >= request.gpus;
  }
  void change(const Request& request, const std::vector<std::size_t>& which, int sign) {
    free = {free.cpus + sign * request.cpus, free.mem + sign * request.mem,
            free.gpus + sign * request.gpus};
    for (const std::size_t i : which) gpus[i] += sign * std::min(one_gpu, request.gpus);
  }
};

// The machine with the lowest score gets the request.
using Score = std::tuple<GpuCost, double>;
using Rule = std::function<Score(const Machine&, std::size_t number, const Request&)>;

struct Rejections {
  std::size_t requests = 0;
  std::size_t rejected = 0;
  double gpus = 0;
  double gpus_rejected = 0;
};

// Requests of the trace come in random order, one in each step. They stay so long that they would
// occupy the part `load` of all GPUs on average. The first steps fill the cluster and do not count.
void run_gpus(std::vector<Machine> machines, const std::vector<Request>& requests, double load,
              std::uint64_t seed, const Rule& rule, Rejections& result) {
  double gpus = 0;
  for (const Machine& machine : machines) gpus += static_cast<double>(machine.gpus.size());
  double asked = 0;
  for (const Request& request : requests) asked += static_cast<double>(request.gpus) / one_gpu;
  const double duration = load * gpus / asked * static_cast<double>(requests.size());

  struct Running {
    std::size_t machine = 0;
    Request request{};
    std::vector<std::size_t> gpus{};
  };
  std::multimap<double, Running> running;  // By end.
  Random random(seed);
  for (double step = 0; step < 4 * duration; ++step) {
    for (; !running.empty() && running.begin()->first <= step; running.erase(running.begin())) {
      const Running& one = running.begin()->second;
      machines[one.machine].change(one.request, one.gpus, 1);
    }
    const Request& request = requests[random.below(requests.size())];
    const double end =
        step - duration * std::log(static_cast<double>(random.below(1'000'000) + 1) / 1e6);
    std::size_t best = machines.size();
    Score least;
    for (std::size_t i = 0; i < machines.size(); ++i) {
      if (!machines[i].has_room_for(request)) continue;
      const Score score = rule(machines[i], i, request);
      if (best < machines.size() && least <= score) continue;
      best = i;
      least = score;
    }
    const double size = static_cast<double>(request.gpus) / one_gpu;
    if (step > 1.5 * duration && size > 0) {
      ++result.requests;
      result.gpus += size;
      result.rejected += best == machines.size() ? 1 : 0;
      result.gpus_rejected += best == machines.size() ? size : 0;
    }
    if (best == machines.size()) continue;
    const Running one{best, request, machines[best].find(request.gpus)};
    machines[best].change(request, one.gpus, -1);
    running.emplace(end, one);
  }
}

void compare_gpu_rules(const std::string& directory) {
  std::vector<Machine> machines;
  std::vector<Row> nodes = rows_of(directory + "/alibaba2023_nodes.csv", ',');
  for (std::size_t i = 1; i < nodes.size(); ++i) {
    const std::int64_t gpus = std::stoll(nodes[i].at(3));
    const Request total{std::stoll(nodes[i][1]), std::stoll(nodes[i][2]), gpus * one_gpu};
    machines.push_back(
        {.total = total, .gpus = std::vector(static_cast<std::size_t>(gpus), one_gpu)});
  }
  std::vector<Request> requests;
  const std::vector<Row> pods = rows_of(directory + "/alibaba2023_pods.csv", ',');
  for (std::size_t i = 1; i < pods.size(); ++i) {
    requests.push_back({std::stoll(pods[i].at(1)), std::stoll(pods[i].at(2)),
                        std::stoll(pods[i].at(3)) * std::stoll(pods[i].at(4))});
  }
  if (machines.empty() || requests.empty()) return;

  std::uint64_t state = 1;
  const std::pair<const char*, Rule> rules[] = {
      {"gpu_cost",
       [](const Machine& machine, std::size_t, const Request& request) {
         return Score(cluster::gpu_cost(machine.total.all, machine.free.all, request.all),
                      -static_cast<double>(machine.free.cpus));
       }},
      {"first fit", [](const Machine&, std::size_t number,
                       const Request&) { return Score(GpuCost(), static_cast<double>(number)); }},
      {"best fit",  // The least is left, as parts of the largest machine.
       [](const Machine& machine, std::size_t, const Request&) {
         return Score(GpuCost(), static_cast<double>(machine.free.cpus) / 128'000 +
                                     static_cast<double>(machine.free.mem) / 786'432 +
                                     static_cast<double>(machine.free.gpus) / 8'000);
       }},
      {"random",
       [&state](const Machine&, std::size_t, const Request&) {
         state = state * 6364136223846793005u + 1442695040888963407u;
         return Score(GpuCost(), static_cast<double>(state >> 11));
       }},
  };
  for (const double load : {0.95, 0.97, 1.0}) {
    for (const auto& [name, rule] : rules) {
      Rejections sum;
      for (const std::uint64_t seed : {1, 2, 3}) {
        run_gpus(machines, requests, load, seed, rule, sum);
      }
      std::printf(
          "{\"bench\":\"trace_gpus\",\"rule\":\"%s\",\"load\":%.2f,\"requests\":%zu,"
          "\"rejected_percent\":%.3f,\"rejected_gpus_percent\":%.3f}\n",
          name, load, sum.requests,
          100 * static_cast<double>(sum.rejected) / static_cast<double>(sum.requests),
          100 * sum.gpus_rejected / sum.gpus);
      std::fflush(stdout);
    }
  }
}

// Jain's index is 1 if all values are equal, and 1/n if one of n has everything.
double jain(const std::vector<double>& values) {
  double sum = 0;
  double squares = 0;
  for (const double value : values) {
    sum += value;
    squares += value * value;
  }
  return squares > 0 ? sum * sum / (squares * static_cast<double>(values.size())) : 1;
}

// Returns what each role would get if all got the same, apart from those that want less.
std::vector<double> even_parts(const std::vector<double>& wanted, double all) {
  std::vector<double> parts(wanted.size());
  std::vector<std::size_t> order(wanted.size());
  for (std::size_t i = 0; i < order.size(); ++i) order[i] = i;
  std::sort(order.begin(), order.end(),
            [&](std::size_t a, std::size_t b) { return wanted[a] < wanted[b]; });
  for (std::size_t i = 0; i < order.size(); ++i) {
    parts[order[i]] = std::min(wanted[order[i]], all / static_cast<double>(order.size() - i));
    all -= parts[order[i]];
  }
  return parts;
}

constexpr std::size_t roles = 8;
constexpr std::size_t machines_of_hadoop = 25;
constexpr std::size_t slots = 20;  // Tasks at a time on each machine.
constexpr int step = 10;           // Seconds.
constexpr int task_steps = 6;

// The first role has half of the jobs, the second one a quarter, and so on. A job has one task for
// each GiB that it reads, sends or writes, at most 500.
std::vector<HadoopJob> hadoop_jobs(const std::string& directory) {
  std::vector<HadoopJob> jobs;
  for (const Row& row : rows_of(directory + "/swim_fb2010.tsv", '\t')) {
    const double bytes = std::stod(row.at(3)) + std::stod(row.at(4)) + std::stod(row.at(5));
    const std::size_t role = static_cast<std::size_t>(std::countr_zero(jobs.size() + 1));
    jobs.push_back(
        {.submitted = std::stoi(row.at(1)),
         .role = std::min(role, roles - 1),
         .tasks = static_cast<std::size_t>(std::clamp(std::ceil(bytes / (1 << 30)), 1.0, 500.0))});
  }
  return jobs;
}

// With `is_fair`, the role that `goes_before` the others gets the next place, and the oldest job
// otherwise.
void run_roles(const std::vector<HadoopJob>& jobs, bool is_fair) {
  const FrameworkId framework("jobs");
  const Resources task = resources(1000, 1024, 0);
  Allocator allocator;
  allocator.add_framework(framework, "*");
  allocator.suppress(framework);
  std::vector<AgentId> free;  // One entry for each free slot.
  for (std::size_t i = 0; i < machines_of_hadoop; ++i) {
    const AgentId agent("agent" + std::to_string(i));
    allocator.add_agent(agent, resources(slots * 1000, slots * 1024, 0));
    free.insert(free.end(), slots, agent);
  }
  const auto name = [](std::size_t role) { return "role" + std::to_string(role); };

  std::vector<std::deque<std::pair<std::size_t, std::size_t>>> waiting(roles);  // Job, its tasks.
  std::vector<double> waits(roles), runs(roles);
  std::deque<std::vector<std::pair<std::size_t, AgentId>>> ends(task_steps);
  std::size_t next = 0;
  std::size_t samples = 0;
  double sum = 0;
  double least = 1;
  for (int now = 0; next < jobs.size(); now += step) {
    for (const auto& [role, agent] : ends.front()) {
      allocator.recover(framework, agent, task, cluster::Time::min(), {.role = name(role)});
      free.push_back(agent);
      --runs[role];
    }
    ends.pop_front();
    ends.emplace_back();
    for (; next < jobs.size() && jobs[next].submitted <= now; ++next) {
      waiting[jobs[next].role].emplace_back(next, jobs[next].tasks);
      waits[jobs[next].role] += static_cast<double>(jobs[next].tasks);
    }
    const auto goes_before = [&](std::size_t a, std::size_t b) {
      if (waiting[a].empty() || waiting[b].empty()) return !waiting[a].empty();
      return is_fair ? allocator.goes_before(name(a), name(b))
                     : waiting[a].front().first < waiting[b].front().first;
    };
    while (!free.empty()) {
      std::size_t first = 0;
      for (std::size_t i = 1; i < roles; ++i) first = goes_before(i, first) ? i : first;
      if (waiting[first].empty()) break;
      if (allocator.claim({framework, free.back(), task, {.role = name(first)}})) break;
      ends.back().emplace_back(first, free.back());
      free.pop_back();
      --waits[first];
      ++runs[first];
      if (--waiting[first].front().second == 0) waiting[first].pop_front();
    }
    if (!free.empty()) continue;  // Everybody has what they want.
    std::vector<double> wanted, served;
    for (std::size_t i = 0; i < roles; ++i) wanted.push_back(waits[i] + runs[i]);
    const std::vector<double> even = even_parts(wanted, machines_of_hadoop * slots);
    for (std::size_t i = 0; i < roles; ++i) {
      if (wanted[i] > 0) served.push_back(runs[i] / even[i]);
    }
    const double index = jain(served);
    sum += index;
    least = std::min(least, index);
    ++samples;
  }
  std::printf(
      "{\"bench\":\"trace_roles\",\"order\":\"%s\",\"jobs\":%zu,\"busy_steps\":%zu,"
      "\"jain_mean\":%.3f,\"jain_least\":%.3f}\n",
      is_fair ? "shares" : "first come, first served", jobs.size(), samples,
      samples > 0 ? sum / static_cast<double>(samples) : 1, least);
}

}  // namespace

int main(int count, char** arguments) {
  if (const int hours = count == 3 ? std::atoi(arguments[2]) : 0; hours > 0 && hours <= 24) {
    const std::vector<HadoopJob> trace = hadoop_jobs(arguments[1]);
    if (trace.empty()) return 1;
    bench::compare_held_room(trace, hours);
    return 0;
  }
  if (count != 2) {
    std::fprintf(stderr, "usage: trace_bench DIRECTORY [HOURS, 1 to 24]\n");
    return 2;
  }
  compare_gpu_rules(arguments[1]);
  const std::vector<HadoopJob> jobs = hadoop_jobs(arguments[1]);
  for (const bool is_fair : {true, false}) run_roles(jobs, is_fair);
}
