#include "network/veth_link.hpp"

#include <fcntl.h>
#include <net/if.h>
#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <string_view>

#include "agentlib/container/run_tool.hpp"
#include "agentlib/files/whole_file.hpp"

using namespace cluster::agentlib;

namespace {

std::string run_ip_batch(const std::string& program, const std::string& commands) {
  std::string output;
  if (run_tool(
          {.program = program, .arguments = {"-batch", "-"}, .input = commands, .has_errors = true},
          output)) {
    return {};
  }
  errno = ENETDOWN;
  return "ip: " + output.substr(0, output.find('\n'));
}

void set_network_sysctl(const std::string& name, std::string_view value) {
  const int file = ::open(("/proc/sys/net/" + name).c_str(), O_WRONLY | O_CLOEXEC);
  if (file < 0) return;
  write_all(file, value);
  ::close(file);
}

}  // namespace

std::string connect_veth(const NetworkPlugin& plugin, pid_t process, int network,
                         std::string& result) {
  auto next_word = [rest = std::string_view(plugin.config)]() mutable {
    std::string word(rest.substr(0, rest.find(' ')));
    rest.remove_prefix(std::min(word.size() + 1, rest.size()));
    return word;
  };
  const std::string device = next_word();
  const std::string address = next_word() + "/32";
  const std::string gateway = next_word();
  const std::string mtu = " mtu " + next_word();

  // The kernel may not have destroyed the namespace of the address's previous user yet.
  if (::if_nametoindex(device.c_str()) != 0) run_ip_batch(plugin.program, "link delete " + device);
  // With an explicit MAC address, udev does not replace it after the task has learned it.
  std::string commands = "link add " + device + " address 02:63:00:00:00:01" + mtu +
                         " up type veth peer name eth0" + mtu + " netns " +
                         std::to_string(process) + "\n";
  commands += "address add " + gateway + "/32 scope link dev " + device + "\n";
  commands += "route replace " + address + " dev " + device + " src " + gateway + "\n";
  std::string problem = run_ip_batch(plugin.program, commands);
  if (!problem.empty()) return problem;
  // The packet filter's rules are for IPv4.
  set_network_sysctl("ipv6/conf/" + device + "/disable_ipv6", "1");

  const int own = ::open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
  problem = "cannot enter the task's network";
  if (own >= 0 && ::setns(network, CLONE_NEWNET) == 0) {
    set_network_sysctl("ipv6/conf/eth0/disable_ipv6", "1");
    set_network_sysctl("ipv4/ip_unprivileged_port_start", "0");  // Images expect this of Docker.
    problem = run_ip_batch(plugin.program,
                           "address add " + address + " dev eth0\nlink set eth0 up\nroute add " +
                               gateway + " dev eth0\nroute add default via " + gateway + "\n");
    if (::setns(own, CLONE_NEWNET) != 0) std::abort();
  }
  if (own >= 0) ::close(own);
  result = R"({"ips": [{"address": ")" + address + R"(", "gateway": ")" + gateway + R"("}]})";
  return problem;
}
