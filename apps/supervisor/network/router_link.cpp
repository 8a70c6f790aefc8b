#include "network/router_link.hpp"

#include <arpa/inet.h>
#include <linux/rtnetlink.h>
#include <linux/veth.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>

#include "base/files/owned_file.hpp"
#include "network/netlink.hpp"
#include "network/network_tools.hpp"
#include "network/user_network.hpp"

using namespace cluster::agentlib;

namespace {

std::string link_named(const std::string& name) {
  return netlink_bytes(ifinfomsg{}) + netlink_attribute(IFLA_IFNAME, name + '\0');
}

// Returns 0 or an errno.
int change_link(int socket, std::uint16_t type, int flags, const std::string& link) {
  return send_netlink(socket, netlink_message(type, NLM_F_ACK | flags, link));
}

// The two ends belong to different user namespaces. Only their owner outside both has capabilities
// in each, so `ip`, which would have to enter one, cannot do this.
std::string add_veth_pair(const std::string& device, int router, int network) {
  const OwnedFile socket = open_netlink_in(router, NETLINK_ROUTE);
  if (!socket) return "could not open a netlink socket in the router";
  // The kernel may not have destroyed the namespace of the address's previous user yet.
  change_link(socket.get(), RTM_DELLINK, 0, link_named(device));
  const std::string peer =
      link_named("eth0") + netlink_attribute(IFLA_NET_NS_FD, netlink_bytes(network));
  const std::string kind =
      netlink_attribute(IFLA_INFO_KIND, "veth") +
      netlink_attribute(IFLA_INFO_DATA, netlink_attribute(VETH_INFO_PEER, peer));
  errno = change_link(socket.get(), RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL,
                      link_named(device) + netlink_attribute(IFLA_LINKINFO, kind));
  return errno == 0 ? "" : "could not create a veth pair";
}

// Each address has a routing table, which is consulted after the routes to all tasks.
std::string route_in_router(const VethLink& link, const std::string& uplink) {
  // slirp4netns takes the task for its neighbour.
  if (!set_network_sysctl("ipv4/conf/" + uplink + "/proxy_arp", "1"))
    return "could not enable proxy ARP";
  const std::string table =
      " table " + std::to_string(ntohl(::inet_addr(link.address.c_str()))) + "\n";
  const std::string hop = std::string(UserNetwork::gateway) + " dev " + uplink;
  std::string commands = "ntable change name arp_cache dev " + uplink + " proxy_delay 0\n";
  for (const std::string& device : {link.device, uplink})
    commands += "link set " + device + " mtu " + link.mtu + " up\n";
  commands += link.outer_commands();
  commands += "neighbour replace " + hop + " lladdr 52:55:0a:00:02:02 nud permanent\n";
  commands += "route replace default via " + hop + " onlink" + table;
  // Unlike routes, the rules outlast the devices. The first is for the router's own refusals.
  commands += "rule add priority 40000 iif lo from " + link.address + table;
  commands += "rule add priority 40000 iif " + link.device + table;
  const std::string problem = run_ip_batch(link.program, commands);
  return problem.ends_with("File exists") ? "" : problem;
}

}  // namespace

std::string connect_to_router(const VethLink& link, int router, const std::string& uplink,
                              int network) {
  const std::string problem = add_veth_pair(link.device, router, network);
  return problem.empty() ? run_in_network(router, [&] { return route_in_router(link, uplink); })
                         : problem;
}
