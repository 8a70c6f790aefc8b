#include "network/router_link.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <linux/rtnetlink.h>
#include <linux/veth.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>

#include "agentlib/files/owned_file.hpp"
#include "network/network_tools.hpp"
#include "network/user_network.hpp"

using namespace cluster::agentlib;

namespace {

template <class T>
std::string netlink_bytes(const T& value) {
  return {reinterpret_cast<const char*>(&value), sizeof value};
}

std::string link_attribute(std::uint16_t type, const std::string& value) {
  std::string bytes =
      netlink_bytes(rtattr{static_cast<std::uint16_t>(sizeof(rtattr) + value.size()), type}) +
      value;
  bytes.resize((bytes.size() + 3) / 4 * 4);
  return bytes;
}

std::string link_named(const std::string& name) {
  return netlink_bytes(ifinfomsg{}) + link_attribute(IFLA_IFNAME, name + '\0');
}

// Returns 0 or an errno. With an explicit destination, the kernel checks the capabilities of the
// sender, and not also those of the socket's creator.
int change_link(int socket, std::uint16_t type, int flags, const std::string& link) {
  nlmsghdr head{};
  head.nlmsg_len = static_cast<std::uint32_t>(sizeof head + link.size());
  head.nlmsg_type = type;
  head.nlmsg_flags = static_cast<std::uint16_t>(NLM_F_REQUEST | NLM_F_ACK | flags);
  const std::string request = netlink_bytes(head) + link;
  sockaddr_nl kernel{};
  kernel.nl_family = AF_NETLINK;
  struct {
    nlmsghdr head;
    nlmsgerr body;
  } response{};
  if (::sendto(socket, request.data(), request.size(), 0, reinterpret_cast<sockaddr*>(&kernel),
               sizeof kernel) < 0 ||
      ::recv(socket, &response, sizeof response, 0) < 0) {
    return errno;
  }
  return -response.body.error;
}

// The two ends belong to different user namespaces. Only their owner outside both has capabilities
// in each, so `ip`, which would have to enter one, cannot do this.
std::string add_veth_pair(const std::string& device, int router, int network) {
  const OwnedFile socket(::fcntl(router, F_DUPFD_CLOEXEC, 0));  // The helper replaces it.
  const std::string problem = run_in_network(router, [&] {
    const OwnedFile opened(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE));
    return ::dup3(opened.get(), socket.get(), O_CLOEXEC) < 0 ? "could not open a netlink socket"
                                                             : "";
  });
  if (!problem.empty()) return problem;
  // The kernel may not have destroyed the namespace of the address's previous user yet.
  change_link(socket.get(), RTM_DELLINK, 0, link_named(device));
  const std::string peer =
      link_named("eth0") + link_attribute(IFLA_NET_NS_FD, netlink_bytes(network));
  const std::string kind = link_attribute(IFLA_INFO_KIND, "veth") +
                           link_attribute(IFLA_INFO_DATA, link_attribute(VETH_INFO_PEER, peer));
  errno = change_link(socket.get(), RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL,
                      link_named(device) + link_attribute(IFLA_LINKINFO, kind));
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
  // Unlike routes, the rule outlasts the devices.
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
