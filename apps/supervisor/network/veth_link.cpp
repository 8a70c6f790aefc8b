#include "network/veth_link.hpp"

#include <fcntl.h>
#include <net/if.h>
#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <string_view>

#include "network/network_tools.hpp"

using namespace cluster::agentlib;

VethLink::VethLink(const NetworkPlugin& plugin) : program(plugin.program) {
  std::string_view rest = plugin.config;
  for (std::string* word : {&device, &address, &gateway, &mtu, &router}) {
    *word = rest.substr(0, rest.find(' '));
    rest.remove_prefix(std::min(word->size() + 1, rest.size()));
  }
  router_directory = rest;
}

std::string VethLink::outer_commands() const {
  return "address replace " + gateway + "/32 scope link dev " + device + "\nroute replace " +
         address + "/32 dev " + device + " src " + gateway + "\n";
}

std::string VethLink::configure_inside() const {
  set_network_sysctl("ipv6/conf/eth0/disable_ipv6", "1");
  set_network_sysctl("ipv4/ip_unprivileged_port_start", "0");  // Images expect this of Docker.
  return run_ip_batch(program, "address add " + address + "/32 dev eth0\nlink set eth0 mtu " + mtu +
                                   " up\nroute add " + gateway +
                                   " dev eth0\nroute add default via " + gateway + "\n");
}

std::string VethLink::result() const {
  return R"({"ips": [{"address": ")" + address + R"(/32", "gateway": ")" + gateway + R"("}]})";
}

std::string connect_veth(const NetworkPlugin& plugin, pid_t process, int network,
                         std::string& result) {
  const VethLink link(plugin);
  // The kernel may not have destroyed the namespace of the address's previous user yet.
  if (::if_nametoindex(link.device.c_str()) != 0)
    run_ip_batch(link.program, "link delete " + link.device);
  // With an explicit MAC address, udev does not replace it after the task has learned it.
  const std::string pair = "link add " + link.device + " address 02:63:00:00:00:01 mtu " +
                           link.mtu + " up type veth peer name eth0 netns " +
                           std::to_string(process) + "\n";
  std::string problem = run_ip_batch(link.program, pair + link.outer_commands());
  if (!problem.empty()) return problem;
  // The packet filter's rules are for IPv4.
  set_network_sysctl("ipv6/conf/" + link.device + "/disable_ipv6", "1");

  const int own = ::open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
  problem = "cannot enter the task's network";
  if (own >= 0 && ::setns(network, CLONE_NEWNET) == 0) {
    problem = link.configure_inside();
    if (::setns(own, CLONE_NEWNET) != 0) std::abort();
  }
  if (own >= 0) ::close(own);
  result = link.result();
  return problem;
}
