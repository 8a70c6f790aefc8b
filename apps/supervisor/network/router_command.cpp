#include "network/router_command.hpp"

#include <fcntl.h>
#include <linux/netlink.h>
#include <sched.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdio>
#include <string>
#include <string_view>
#include <utility>

#include "agentlib/files/passed_file.hpp"
#include "base/files/whole_file.hpp"
#include "network/network_tools.hpp"

using namespace cluster::agentlib;

namespace {

bool create_router() {
  const std::pair<const char*, std::string> ids[] = {
      {"/proc/self/setgroups", "deny"},
      {"/proc/self/uid_map", "0 " + std::to_string(::geteuid()) + " 1"},
      {"/proc/self/gid_map", "0 " + std::to_string(::getegid()) + " 1"}};
  if (::unshare(CLONE_NEWUSER | CLONE_NEWNET) != 0) return false;
  for (const auto& [path, text] : ids) {
    const OwnedFile file(::open(path, O_WRONLY | O_CLOEXEC));
    if (!file || write_all(file.get(), text) != 0) return false;
  }
  set_network_sysctl("ipv6/conf/default/disable_ipv6", "1");
  set_network_sysctl("netfilter/nf_conntrack_tcp_timeout_close_wait", "3600");
  // A namespace inherits these from the machine. The packet filter checks the sources of tasks.
  for (const char* name : {"rp_filter", "arp_filter", "arp_ignore", "send_redirects"}) {
    for (const char* devices : {"ipv4/conf/all/", "ipv4/conf/default/"}) {
      if (!set_network_sysctl(std::string(devices) + name, "0")) return false;
    }
  }
  // Services and the machine have addresses in 127.0.0.0/8, so the loopback interface stays down.
  return set_network_sysctl("ipv4/conf/all/route_localnet", "1") &&
         set_network_sysctl("ipv4/ip_forward", "1");
}

bool enter_router(const char* path) {
  const OwnedFile network(::open(path, O_RDONLY | O_CLOEXEC));
  return network && enter_owner_of_network(network.get()) &&
         ::setns(network.get(), CLONE_NEWNET) == 0;
}

}  // namespace

int run_router_command(char** arguments) {
  const bool is_new = std::string_view(arguments[0]) == "new";
  if (!(is_new ? create_router() : enter_router(arguments[0]))) {
    std::perror(is_new ? "cannot create a network namespace" : "cannot enter the router");
  } else if (arguments[1] != nullptr) {
    ::execv(arguments[1], arguments + 1);
    std::perror(arguments[1]);
  } else {
    const OwnedFile socket(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER));
    if (socket && pass_file(3, socket.get())) return 0;
    std::perror("cannot open a netfilter socket");
  }
  return 1;
}
