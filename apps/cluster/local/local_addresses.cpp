#include "local_addresses.hpp"

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <map>
#include <set>

#include "cluster_starter.hpp"
#include "rescue/stopped_daemons.hpp"
#include "system.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

constexpr std::uint16_t port_min = 20'000;
constexpr std::uint16_t port_end = task_port_min;
constexpr Duration master_stop_max = std::chrono::seconds(10);

void end_minority(LocalCluster& cluster) {
  std::vector<Process> running;
  for (const LocalDaemon& master : cluster.masters) {
    if (master.runs()) running.push_back(master.process);
  }
  if (running.empty() || running.size() > cluster.masters.size() / 2) return;
  for (const Process& process : running) send_signal(process, SIGTERM);
  const auto until = std::chrono::steady_clock::now() + master_stop_max;
  for (const Process& process : wait_for_end(running, until)) send_signal(process, SIGKILL);
  find_processes(cluster);
}

// Returns the sockets of the ports that this process has claimed.
std::map<std::uint16_t, int>& port_claims() {
  static std::map<std::uint16_t, int> claims;
  return claims;
}

// Returns true if a port on 127.0.0.1 is free, and then keeps every other `up` from choosing it
// until this process ends. By then its daemon listens. The claim is a socket with an abstract name,
// which belongs to the network namespace as the port does, and leaves no file.
bool claim_port(std::uint16_t port) {
  if (port_claims().contains(port)) return true;
  const int claim = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_un name{.sun_family = AF_UNIX};
  fmt::format_to(name.sun_path + 1, "cluster up {}", port);
  const bool is_of_other =
      ::bind(claim, reinterpret_cast<sockaddr*>(&name), sizeof name) != 0 && errno == EADDRINUSE;
  if (is_of_other || !check_can_listen({"127.0.0.1", port})) {
    ::close(claim);
    return false;
  }
  port_claims()[port] = claim;
  return true;
}

}  // namespace

Result<std::uint16_t> take_free_port(std::vector<std::uint16_t>& taken, std::uint16_t usual) {
  std::uint16_t port = usual;
  for (int attempt = 0; attempt < 2000; ++attempt) {
    if (port != 0 && std::ranges::find(taken, port) == taken.end() && claim_port(port)) {
      return taken.emplace_back(port);
    }
    port = static_cast<std::uint16_t>(port_min + random_number() % (port_end - port_min));
  }
  return Error{Errc::address_in_use, "no free port was found on 127.0.0.1"};
}

void release_port(std::uint16_t port) {
  if (const auto claim = port_claims().extract(port)) ::close(claim.mapped());
}

std::vector<std::uint16_t> ports_of(const LocalCluster& cluster) {
  std::vector<std::uint16_t> ports;
  for (const auto* daemons : {&cluster.masters, &cluster.agents}) {
    for (const LocalDaemon& daemon : *daemons) {
      ports.push_back(daemon.endpoint.port);
      if (const auto http = daemon.http()) ports.push_back(http->port);
    }
  }
  return ports;
}

Result<std::vector<Peer>> settle_addresses(LocalCluster& cluster) {
  for (LocalDaemon& master : cluster.masters) {
    if (!master.runs()) master.endpoint = stored_endpoint_of(cluster, master);
  }
  std::vector<std::uint16_t> taken = ports_of(cluster);
  std::vector<Peer> moved;
  for (auto* daemons : {&cluster.masters, &cluster.agents}) {
    for (LocalDaemon& daemon : *daemons) {
      if (daemon.runs() || claim_port(daemon.endpoint.port)) continue;
      auto port = take_free_port(taken);
      if (!port) return std::move(port).error();
      daemon.endpoint.port = *port;
      if (daemons == &cluster.masters) moved.push_back({NodeId(daemon.number), daemon.endpoint});
    }
  }
  if (moved.empty()) return moved;
  end_minority(cluster);
  for (const LocalDaemon& master : cluster.masters) {
    if (master.runs()) continue;
    auto told = store_endpoints(cluster.directory_of(master), moved);
    if (!told) return std::move(told).error();
  }
  return moved;
}

Result<void> settle_http(LocalCluster& cluster) {
  std::vector<std::uint16_t> taken = ports_of(cluster);
  std::set<std::uint16_t> settled;  // `--http-port` may name the port of a later daemon.
  for (auto* daemons : {&cluster.masters, &cluster.agents}) {
    for (LocalDaemon& daemon : *daemons) {
      const auto http = daemon.http();
      if (daemon.runs() || !http || http->port == 0) continue;
      if (settled.insert(http->port).second && claim_port(http->port)) continue;
      auto port = take_free_port(taken);
      if (!port) return std::move(port).error();
      daemon.move_http(*port);
      say(fmt::format("port {} is in use: {} serves HTTP at port {} from now on", http->port,
                      daemon.name, *port));
    }
  }
  return {};
}

}  // namespace cluster::app
