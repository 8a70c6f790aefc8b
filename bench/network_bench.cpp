// Measures connections to an instance of a service: directly, through the service's address with
// the kernel's rules, and through the one with HAProxy. Then it measures how long changes take
// among very many services.
//
//   network_bench [--connections N] [--services N]
//
// It needs root, haproxy and nft, and works in a network namespace of its own. It prints one JSON
// line.
#include <arpa/inet.h>
#include <netinet/in.h>
#include <sched.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <thread>
#include <vector>

#include "agentlib/container/run_tool.hpp"
#include "agentlib/container/service_names.hpp"
#include "agentlib/network/proxy/local_services.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/subprocess.hpp"
#include "base/files/whole_file.hpp"
#include "bench/run_directory.hpp"

using namespace cluster;
using agentlib::OwnedFile;

namespace {

using Clock = std::chrono::steady_clock;

constexpr std::uint16_t server_port = 31000;
constexpr int instances_of_service = 5;

[[noreturn]] void fail(const std::string& why) {
  std::fprintf(stderr, "network_bench: %s\n", why.c_str());
  std::exit(1);
}

double seconds_of(auto action) {
  const auto begin = Clock::now();
  action();
  return std::chrono::duration<double>(Clock::now() - begin).count();
}

sockaddr_in place_of(std::uint32_t address, std::uint16_t port) {
  sockaddr_in place{};
  place.sin_family = AF_INET;
  place.sin_port = htons(port);
  place.sin_addr.s_addr = htonl(address);
  return place;
}

// Says one byte to each client.
void serve() {
  const OwnedFile listener(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const sockaddr_in place = place_of(INADDR_LOOPBACK, server_port);
  const int yes = 1;
  ::setsockopt(listener.get(), SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
  if (::bind(listener.get(), reinterpret_cast<const sockaddr*>(&place), sizeof place) != 0 ||
      ::listen(listener.get(), 100) != 0) {
    fail("cannot listen");
  }
  for (;;) {
    const OwnedFile client(::accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC));
    if (client) static_cast<void>(::send(client.get(), "x", 1, MSG_NOSIGNAL));
  }
}

bool connect_once(const sockaddr_in& place) {
  const OwnedFile socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  char answer = 0;
  return ::connect(socket.get(), reinterpret_cast<const sockaddr*>(&place), sizeof place) == 0 &&
         ::recv(socket.get(), &answer, 1, 0) == 1;
}

// Returns the median time of a connection in microseconds.
double microseconds_of(const sockaddr_in& place, int connections) {
  std::vector<double> times;
  for (int i = 0; i < connections; ++i) {
    times.push_back(seconds_of([&] {
      if (!connect_once(place)) fail("a connection has failed");
    }));
  }
  std::ranges::nth_element(times, times.begin() + connections / 2);
  return times[static_cast<std::size_t>(connections / 2)] * 1e6;
}

wire::InstanceRow instance(const std::string& service, const std::string& address,
                           std::uint16_t port) {
  return {.service = service,
          .address = address,
          .ports = {{.port = port, .service_port = 5432}},
          .is_ready = true,
          .network = "host"};
}

std::string make_directory() {
  return bench::make_run_directory(std::filesystem::temp_directory_path(), "network_bench");
}

void measure_connections(int connections) {
  const std::string directory = make_directory();
  proxy::LocalServices services({.agent_directory = directory}, Logger());
  // Without its network the kernel cannot be told where an instance of this machine is.
  wire::InstanceRow unknown = instance("proxied", "127.0.0.1", server_port);
  unknown.network.clear();
  services.apply({.rows = {instance("direct", "127.0.0.1", server_port), unknown}});
  const auto lines = agentlib::read_file(agentlib::service_names_file(directory));
  const auto book = lines ? proxy::AddressBook::parse(*lines) : std::nullopt;
  if (!book) fail("services have no addresses; are haproxy and nft installed?");

  double direct = 1e9, kernel = 1e9, proxied = 1e9;
  for (int round = 0; round < 5; ++round) {
    const auto measure = [&](double& best, std::uint32_t address, std::uint16_t port) {
      best = std::min(best, microseconds_of(place_of(address, port), connections / 5));
    };
    measure(direct, INADDR_LOOPBACK, server_port);
    measure(kernel, book->find("direct").value(), 5432);
    measure(proxied, book->find("proxied").value(), 5432);
  }
  std::printf(
      "{\"direct_us\": %.1f, \"kernel_us\": %.1f, \"haproxy_us\": %.1f, \"kernel_ratio\": %.2f, "
      "\"haproxy_ratio\": %.2f",
      direct, kernel, proxied, kernel / direct, proxied / direct);
  proxy::remove_local_services(directory);
  std::filesystem::remove_all(directory);
}

void measure_changes(int count) {
  const std::string directory = make_directory();
  proxy::LocalServices services(
      {.agent_directory = directory, .addresses = proxy::parse_block("10.64.0.0/16")}, Logger());
  const auto rows_of = [](int service, int version) {
    std::vector<wire::InstanceRow> rows;
    for (int i = 0; i < instances_of_service; ++i) {
      const std::string address =
          "10.1." + std::to_string(service % 250) + "." + std::to_string(1 + i + version);
      rows.push_back(instance("service-" + std::to_string(service), address,
                              static_cast<std::uint16_t>(31000 + service % 1000)));
    }
    return rows;
  };
  wire::InstanceRows all;
  for (int i = 0; i < count; ++i) {
    for (wire::InstanceRow& row : rows_of(i, 0)) all.rows.push_back(std::move(row));
  }
  const double first = seconds_of([&] { services.apply(all); });
  double slowest = 0;
  for (int i = 0; i < 20; ++i) {
    const int changed = i * 37 % count;
    const wire::InstanceRows change{.rows = rows_of(changed, 1),
                                    .is_change = true,
                                    .changed = {"service-" + std::to_string(changed)}};
    slowest = std::max(slowest, seconds_of([&] { services.apply(change); }));
  }
  const wire::InstanceRows added{.rows = rows_of(count, 0),
                                 .is_change = true,
                                 .changed = {"service-" + std::to_string(count)}};
  const double new_service = seconds_of([&] { services.apply(added); });
  std::printf(
      ", \"services\": %d, \"instances\": %zu, \"all_s\": %.3f, \"slowest_change_s\": %.3f, "
      "\"new_service_s\": %.3f}\n",
      count, all.rows.size(), first, slowest, new_service);
  proxy::remove_local_services(directory);
  std::filesystem::remove_all(directory);
}

}  // namespace

int main(int argc, char** argv) {
  int connections = 10'000;
  int services = 10'000;
  for (int i = 1; i + 1 < argc; i += 2) {
    const std::string name = argv[i];
    const int value = std::atoi(argv[i + 1]);
    if (name == "--connections") connections = std::max(value, 10);
    if (name == "--services") services = std::clamp(value, 1, 60'000);
  }
  std::string output;
  if (::unshare(CLONE_NEWNET) != 0 ||
      !agentlib::run_tool(
          {.program = agentlib::find_program("ip"), .arguments = {"link", "set", "lo", "up"}},
          output)) {
    fail("it cannot make a network namespace; run it as root");
  }
  std::thread(serve).detach();
  measure_connections(connections);
  measure_changes(services);
  std::fflush(stdout);
  std::_Exit(0);  // The server never ends.
}
