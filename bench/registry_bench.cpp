// Measures the registry and etcd in turns under the same load: three members in processes of their
// own, and callers in a fourth that put values of 128 bytes to 10,000 keys, over at most 16
// connections to the leader.
//
//   registry_bench DIR SECONDS
//
// Prints one JSON line for each store and number of callers: the median of three runs.
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "bench/log/etcd.hpp"
#include "bench/log/processes.hpp"
#include "bench/run_directory.hpp"
#include "cluster/registry.hpp"

namespace bench {
namespace {

cluster::Runtime plain_runtime() {
  cluster::RuntimeOptions options;
  options.security = cluster::Insecure{};
  return cluster::Runtime::threads(options);
}

// These callers put again as soon as they get a response, on the thread that delivers it.
class RemotePuts {
 public:
  RemotePuts(const Settings& settings, std::vector<cluster::Registry>& clients, int callers,
             pid_t leader)
      : value_(std::string(settings.size, 'x')), open_(callers), book_(settings.seconds, leader) {
    for (std::size_t i = 0; i < static_cast<std::size_t>(callers); ++i) {
      put(clients[i % clients.size()]);
    }
  }
  LoadResult wait() {
    for (int left = open_.load(); left != 0; left = open_.load()) open_.wait(left);
    return book_.result();
  }

 private:
  void put(cluster::Registry& client) {
    const auto asked = Clock::now();
    client.put("key" + std::to_string(puts_++ % 10'000), value_)
        .then([this, &client, asked](const cluster::Result<cluster::Revision>& revision) {
          const auto now = Clock::now();
          revision ? book_.done(asked, now) : book_.failed();
          if (!book_.is_over(now)) return put(client);
          if (open_.fetch_sub(1) == 1) open_.notify_all();
        });
  }

  cluster::Bytes value_;
  std::atomic<std::uint64_t> puts_ = 0;
  std::atomic<int> open_;
  LoadBook book_;
};

LoadResult put_remotely(const Settings& settings, std::uint16_t port, int callers, pid_t leader) {
  cluster::Runtime runtime = plain_runtime();
  std::vector<cluster::Registry> clients;
  for (int i = 0; i < std::min(callers, 16); ++i) {
    clients.push_back(
        cluster::Registry::connect(runtime, {.members = {{"127.0.0.1", port}}}).value());
    // The first write opens the session.
    clients.back().put("first", cluster::Bytes("x")).get().value();
  }
  return RemotePuts(settings, clients, callers, leader).wait();
}

std::vector<LoadResult> run_registry(const Settings& settings) {
  auto& results = shared<RunResults>();
  auto& has_leader = shared<std::atomic<bool>>();
  const auto ports = free_ports(3);
  const auto member = [&](std::size_t number) {
    return [&, number](const std::function<void()>& wait_for_end) {
      cluster::RegistryOptions options{.serve_clients = true};
      for (std::size_t i = 0; i < ports.size(); ++i) {
        options.log.members.push_back({cluster::NodeId(i + 1), {"127.0.0.1", ports[i]}});
      }
      options.log.directory = settings.directory + "/keys/" + std::to_string(number);
      options.log.self = cluster::NodeId(number);
      options.log.cluster = cluster::ClusterUid(1);
      cluster::Runtime runtime = plain_runtime();
      auto registry = cluster::Registry::open(runtime, options).value();
      if (number == 1) has_leader = registry.log().start_writer().get().has_value();
      wait_for_end();
    };
  };
  const Child second(member(2));
  const Child third(member(3));
  const Child leader(member(1));
  const std::size_t loads = settings.callers.size();
  Child callers([&](const std::function<void()>&) {
    while (!has_leader) ::usleep(1000);
    for (std::size_t i = 0; i < loads; ++i) {
      results.loads[i] = put_remotely(settings, ports[0], settings.callers[i], leader.id());
    }
  });
  if (!callers.wait(40 + settings.seconds * 2 * static_cast<double>(loads))) {
    std::fprintf(stderr, "registry_bench: the callers failed\n");
  }
  return {results.loads.begin(), results.loads.begin() + static_cast<long>(loads)};
}

void run_beside_etcd(const Settings& settings) {
  clean_up_on_signals(settings.directory);
  const std::string why = why_no_etcd(settings);
  if (!why.empty()) std::fprintf(stderr, "registry_bench: etcd is left out: %s\n", why.c_str());
  std::map<std::pair<std::string, int>, std::vector<LoadResult>> runs;
  const auto record = [&](const char* store, const std::vector<LoadResult>& loads) {
    for (std::size_t i = 0; i < loads.size(); ++i) {
      if (loads[i].is_done) runs[{store, settings.callers[i]}].push_back(loads[i]);
    }
  };
  for (int repeat = 0; repeat < settings.repeats; ++repeat) {
    record("registry", run_registry(settings));
    std::filesystem::remove_all(settings.directory + "/keys");
    if (why.empty()) record("etcd", run_etcd(settings));
  }
  for (const auto& [name, loads] : runs) {
    const LoadResult load = median(loads);
    std::printf(
        "{\"bench\":\"%s\",\"callers\":%d,\"ops_per_s\":%.0f,\"p50_us\":%.0f,\"p99_us\":%.0f,"
        "\"failed\":%llu}\n",
        name.first.c_str(), name.second, ops_per_s(load), load.p50_us, load.p99_us,
        static_cast<unsigned long long>(load.failed));
  }
  std::filesystem::remove_all(settings.directory);
}

}  // namespace
}  // namespace bench

int main(int argc, char** argv) {
  bench::Settings settings;
  settings.seconds = argc == 3 ? std::atof(argv[2]) : 0;
  if (settings.seconds <= 0) {
    std::fprintf(stderr, "usage: registry_bench DIR SECONDS\n");
    return 2;
  }
  settings.directory = bench::make_run_directory(argv[1], "registry_bench");
  bench::run_beside_etcd(settings);
}
