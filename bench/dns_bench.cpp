// Measures the resolver of a task among very many services, beside a UDP echo in the same run.
//
//   dns_bench [--services N] [--queries N]
//
// Both servers are threads that listen on the loopback interface. It prints one JSON line.
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <thread>
#include <vector>

#include "agentlib/network/dns/resolver.hpp"
#include "agentlib/network/proxy/dns_records.hpp"
#include "base/check.hpp"
#include "base/files/whole_file.hpp"
#include "base/random.hpp"
#include "bench/run_directory.hpp"
#include "runtime/net/datagram_socket.hpp"

using namespace cluster;

namespace {

double microseconds_of(auto action) {
  const auto begin = std::chrono::steady_clock::now();
  action();
  return std::chrono::duration<double, std::micro>(std::chrono::steady_clock::now() - begin)
      .count();
}

// Returns the time that the agent needs for this when a name is added.
double write_table(const std::string& directory, unsigned services) {
  proxy::AddressBook book(*proxy::parse_block("10.64.0.0/12"));
  wire::InstanceRows instances;
  for (unsigned i = 0; i < services; ++i) {
    instances.rows.push_back({.service = "shop~service" + std::to_string(i),
                              .ports = {{.name = "http", .port = 80, .service_port = 80}}});
    book.assign(instances.rows.back().service);
  }
  proxy::RouteTable routes(proxy::Vantage{});
  routes.update(instances);
  return microseconds_of([&] {
    agentlib::write_file(directory, dns::record_table_file, proxy::record_table(routes, book), {});
  });
}

void echo(int socket) {
  std::vector<char> buffer(512);
  net::DatagramRoute route;
  for (pollfd file{socket, POLLIN, 0}; ::poll(&file, 1, -1) == 1;) {
    const auto size = net::receive_datagram(socket, buffer, route);
    if (size > 0)
      net::send_datagram(socket, {buffer.data(), static_cast<std::size_t>(size)}, route);
  }
}

struct Measured {
  const char* name;
  char answers;  // Each response must have so many.
  Result<net::Descriptor> server = net::open_datagram_socket({"127.0.0.1", 0});
  std::vector<double> times{};

  void ask(int client, const std::string& query) {
    const auto address = net::numeric_address(net::local_endpoint(server->get()));
    char response[512] = {};
    times.push_back(microseconds_of([&] {
      ::sendto(client, query.data(), query.size(), 0, address->data(), address->size);
      ::recv(client, response, sizeof response, 0);
    }));
    CLUSTER_CHECK(response[7] == answers, "every name is found");
  }
  void print() {
    std::ranges::sort(times);
    std::printf("\"%s_median_us\": %.1f, \"%s_p99_us\": %.1f, ", name, times[times.size() / 2],
                name, times[times.size() * 99 / 100]);
  }
};

}  // namespace

int main(int argc, char** argv) {
  using namespace std::string_literals;
  unsigned services = 10'000;
  unsigned queries = 20'000;
  for (int i = 1; i + 1 < argc; i += 2) {
    const auto value = static_cast<unsigned>(std::clamp(std::atoi(argv[i + 1]), 1, 1'000'000));
    if (argv[i] == "--services"s) services = value;
    if (argv[i] == "--queries"s) queries = value;
  }
  const std::string directory = bench::make_run_directory("/tmp", "dns_bench");
  const double table_us = write_table(directory, services);
  Measured resolver{.name = "dns", .answers = 1};
  Measured baseline{.name = "echo", .answers = 0};
  CLUSTER_CHECK(resolver.server && baseline.server, "the loopback interface is up");
  std::thread(dns::run_resolver,
              dns::ResolverOptions{.scope = {.project = "shop"}, .forwards = false},
              dns::ResolverFiles{.datagrams = resolver.server->get(),
                                 .directory = ::open(directory.c_str(), O_PATH)})
      .detach();
  std::thread(echo, baseline.server->get()).detach();
  const int client = ::socket(AF_INET, SOCK_DGRAM, 0);
  Random random(1);
  for (unsigned i = 0; i < queries; ++i) {
    const std::string name = "service" + std::to_string(random.below(services));
    const std::string query = "id\1\0\0\1\0\0\0\0\0\0"s + static_cast<char>(name.size()) + name +
                              "\4shop\3svc\7cluster\5local\0\0\1\0\1"s;
    resolver.ask(client, query);
    baseline.ask(client, query);
  }
  std::printf("{\"bench\": \"dns\", \"services\": %u, ", services);
  resolver.print();
  baseline.print();
  std::printf("\"table_ms\": %.1f}\n", table_us / 1000);
  std::filesystem::remove_all(directory);
  std::fflush(stdout);
  std::_Exit(0);  // The servers never end.
}
