// Measures calls of `Client` beside the internal requests that they send, in turns against one
// master on loopback. Prints one JSON line for each call, with the medians.
#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <functional>

#include "api/admin/client.hpp"
#include "api/wire/service_messages.hpp"
#include "bench/run_directory.hpp"
#include "cluster/client.hpp"
#include "cluster/node.hpp"

using namespace cluster;

namespace {

double microseconds_of(const std::function<void()>& call) {
  const auto start = std::chrono::steady_clock::now();
  call();
  return std::chrono::duration<double, std::micro>(std::chrono::steady_clock::now() - start)
      .count();
}

void compare(const char* name, const std::function<void()>& call,
             const std::function<void()>& request) {
  constexpr std::size_t rounds = 1000;
  std::vector<double> calls;
  std::vector<double> requests;
  for (std::size_t i = 0; i < rounds; ++i) {
    calls.push_back(microseconds_of(call));
    requests.push_back(microseconds_of(request));
  }
  std::ranges::sort(calls);
  std::ranges::sort(requests);
  std::printf(R"({"call": "%s", "client_us": %.1f, "internal_us": %.1f, "ratio": %.2f})"
              "\n",
              name, calls[rounds / 2], requests[rounds / 2],
              calls[rounds / 2] / requests[rounds / 2]);
}

void run(const std::string& directory) {
  Runtime of_master = Runtime::threads({.security = Insecure{}});
  const Peer self{.id = NodeId(1), .endpoint = {.host = "127.0.0.1", .port = 0}};
  Node master =
      Node::open(of_master, {.directory = directory,
                             .log = {.cluster = ClusterUid(1), .self = self.id, .members = {self}}})
          .value();
  Runtime runtime = Runtime::threads({.security = Insecure{}});
  const Client client = Client::connect(runtime, {.masters = master.masters()}).value();
  admin::Client internal(runtime.host(), master.masters());
  const auto ask = [&](wire::AdminBody request) {
    internal.ask(std::move(request), std::chrono::seconds(15)).get().value();
  };

  JobSpec spec = JobSpec::parse("name = 'web'\nkind = 'service'\nshell = 'true'").value();
  for (int i = 0; i < 20; ++i) {
    spec.name = "web-" + std::to_string(i);
    client.deploy(spec).get().value();
  }
  compare(
      "service", [&] { client.service("web-0").get().value(); },
      [&] { ask(wire::GetServices{.name = "web-0"}); });
  compare(
      "services", [&] { client.services().get().value(); }, [&] { ask(wire::GetServices{}); });
  // Both scale up and down in turns.
  std::uint32_t step = 0;
  const auto count = [&] { return (step++ / 2 % 2) + 2; };
  compare(
      "scale", [&] { client.scale("web-0", count()).get().value(); },
      [&] {
        ask(wire::ChangeServiceRequest{.name = "web-1", .number = count(), .wants_version = true});
      });
}

}  // namespace

int main() {
  const std::string directory =
      bench::make_run_directory(std::filesystem::temp_directory_path(), "client_bench");
  run(directory);
  std::filesystem::remove_all(directory);
}
