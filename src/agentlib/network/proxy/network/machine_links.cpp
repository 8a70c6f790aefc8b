#include "agentlib/network/proxy/network/machine_links.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstring>
#include <set>
#include <string_view>
#include <utility>

#include "agentlib/container/run_tool.hpp"
#include "agentlib/network/network_setup.hpp"
#include "agentlib/network/proxy/ipv4.hpp"
#include "agentlib/network/task_link.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/subprocess.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::proxy {
namespace {

constexpr const char* forwarding_sysctl = "/proc/sys/net/ipv4/ip_forward";

bool write_sysctl(const std::string& path, std::string_view value) {
  const agentlib::OwnedFile file(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
  return file && agentlib::write_all(file.get(), value) == 0;
}

bool has_device(const std::string& name) { return ::if_nametoindex(name.c_str()) != 0; }

void remove_device(const std::string& name) {
  if (has_device(name)) run_network_tool("ip", {"link", "delete", name});
}

// The commands are in a file, because the errors of a long batch could fill a pipe.
std::string run_link_batch(const std::string& program, const std::string& commands,
                           const std::string& directory) {
  if (commands.empty()) return {};
  if (const int error = agentlib::write_file(directory, program + ".batch", commands, {})) {
    return "cannot write to " + directory + ": " + std::strerror(error);
  }
  return run_network_tool(program, {"-force", "-batch", directory + "/" + program + ".batch"});
}

std::set<std::string> routes_of_agent(const SubnetAddress& subnet) {
  std::set<std::string> keys;
  for (const agentlib::MachineRoute& route : agentlib::read_machine_routes()) {
    if (is_metric_of(subnet.address, route.metric)) {
      keys.insert(route_key(route.destination, route.metric));
    }
  }
  return keys;
}

std::string tunnel_commands(const LinkPlan& plan, const std::string& device) {
  // Replies may arrive at the device of another agent on this machine.
  write_sysctl("/proc/sys/net/ipv4/conf/" + device + "/rp_filter", "2");
  write_sysctl("/proc/sys/net/ipv6/conf/" + device + "/disable_ipv6", "1");
  return "link set " + device + " mtu " + std::to_string(plan.mtu) + " up\naddress replace " +
         ipv4_text(plan.subnet.gateway()) + "/32 scope link dev " + device + "\n";
}

// The device's alias records how it was created, since its port cannot be changed.
std::string open_vxlan(const LinkPlan& plan, const std::string& device) {
  std::string shown;
  run_network_tool("ip", {"link", "show", device}, {}, &shown);
  if (shown.find("alias " + plan.vxlan + "\n") != shown.npos) return {};
  remove_device(device);
  return run_network_tool("ip", {"-batch", "-"},
                          "link add " + device + " " + plan.vxlan + "\nlink set " + device +
                              " alias \"" + plan.vxlan + "\"\n");
}

std::string open_wireguard(const LinkPlan& plan, const std::string& device,
                           const std::string& directory) {
  if (!has_device(device) &&
      !run_network_tool("ip", {"link", "add", device, "type", "wireguard"}).empty()) {
    const std::string problem = run_network_tool("wireguard-go", {device});
    if (!problem.empty()) return "the kernel has no WireGuard, and " + problem;
  }
  const auto key = agentlib::read_file(directory + "/" + agentlib::wireguard_key_file);
  return run_network_tool("wg", {"syncconf", device, "/dev/stdin"},
                          "[Interface]\nPrivateKey = " + key.value_or("") + "\n" + plan.wireguard);
}

}  // namespace

std::string run_network_tool(const std::string& program, std::vector<std::string> arguments,
                             const std::string& input, std::string* output) {
  const agentlib::Tool tool{.program = agentlib::find_program(program),
                            .arguments = std::move(arguments),
                            .input = input,
                            .has_errors = true};
  if (tool.program.empty()) return program + " is not installed";
  std::string text;
  if (!agentlib::run_tool(tool, text))
    return program + " failed: " + text.substr(0, text.find('\n'));
  if (output != nullptr) *output = std::move(text);
  return {};
}

std::map<std::string, std::uint32_t> read_machine_addresses() {
  std::map<std::string, std::uint32_t> addresses;
  const agentlib::OwnedFile socket(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  ifaddrs* all = nullptr;
  if (::getifaddrs(&all) != 0) return addresses;
  for (const ifaddrs* one = all; one != nullptr; one = one->ifa_next) {
    const std::string_view name = one->ifa_name;
    if (one->ifa_addr == nullptr || one->ifa_addr->sa_family != AF_INET ||
        name.starts_with(agentlib::task_device_prefix)) {
      continue;
    }
    sockaddr_in address{};
    std::memcpy(&address, one->ifa_addr, sizeof address);
    ifreq request{};
    name.copy(request.ifr_name, IFNAMSIZ - 1);
    if (::ioctl(socket.get(), SIOCGIFMTU, &request) != 0) continue;
    addresses[ipv4_text(ntohl(address.sin_addr.s_addr))] =
        static_cast<std::uint32_t>(request.ifr_mtu);
  }
  ::freeifaddrs(all);
  return addresses;
}

std::string source_address_for(const std::string& destination) {
  const auto to = parse_ipv4(destination);
  if (!to) return {};
  const agentlib::OwnedFile socket(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  sockaddr_in address{
      .sin_family = AF_INET, .sin_port = 1, .sin_addr = {htonl(*to)}, .sin_zero = {}};
  socklen_t size = sizeof address;
  auto* any = reinterpret_cast<sockaddr*>(&address);
  // Connecting a UDP socket sends nothing.
  if (::connect(socket.get(), any, size) != 0 || ::getsockname(socket.get(), any, &size) != 0)
    return {};
  return ipv4_text(ntohl(address.sin_addr.s_addr));
}

std::string apply_links(const LinkPlan& plan, const std::string& directory) {
  std::string first_problem;
  const auto note = [&](std::string problem) {
    if (first_problem.empty()) first_problem = std::move(problem);
  };
  if (agentlib::read_file(forwarding_sysctl) != "1\n" && !write_sysctl(forwarding_sysctl, "1")) {
    note("cannot set net.ipv4.ip_forward");
  }
  // An address on lo keeps the gateway, and the routes that use it as their source, without tasks.
  std::string commands =
      "address replace " + ipv4_text(plan.subnet.gateway()) + "/32 scope link dev lo\n";
  commands += "address replace " + ipv4_text(probe_source(plan.subnet)) + "/32 scope link dev lo\n";
  const std::string vxlan = agentlib::device_name(vxlan_device_prefix, plan.subnet.address);
  const std::string wireguard = agentlib::device_name(wireguard_device_prefix, plan.subnet.address);
  if (plan.vxlan.empty()) {
    remove_device(vxlan);
  } else {
    note(open_vxlan(plan, vxlan));
    note(run_link_batch("bridge", plan.forwarding, directory));
    commands += tunnel_commands(plan, vxlan) + plan.neighbours;
  }
  if (plan.wireguard.empty()) {
    remove_device(wireguard);
  } else {
    note(open_wireguard(plan, wireguard, directory));
    commands += tunnel_commands(plan, wireguard);
  }
  for (const std::string& key : routes_of_agent(plan.subnet)) {
    if (!plan.routes.contains(key)) commands += "route delete " + key + "\n";
  }
  for (const auto& [key, route] : plan.routes) commands += "route replace " + route + "\n";
  note(run_link_batch("ip", commands, directory));
  return first_problem;
}

bool has_links(const LinkPlan& plan) {
  const std::set<std::string> routes = routes_of_agent(plan.subnet);
  return agentlib::read_file(forwarding_sysctl) == "1\n" &&
         std::ranges::all_of(plan.routes,
                             [&](const auto& one) { return routes.contains(one.first); });
}

void remove_links(const SubnetAddress& subnet) {
  // The namespace of an ended task, and so its veth pair, stays until its last socket has closed.
  for (std::uint32_t address = subnet.gateway() + 1; address < subnet.last(); ++address) {
    remove_device(agentlib::device_name(agentlib::task_device_prefix, address));
  }
  for (const char* prefix : {vxlan_device_prefix, wireguard_device_prefix}) {
    remove_device(agentlib::device_name(prefix, subnet.address));
  }
  std::string commands;
  for (const std::string& key : routes_of_agent(subnet)) commands += "route delete " + key + "\n";
  for (const std::uint32_t address : {subnet.gateway(), probe_source(subnet)})
    commands += "address delete " + ipv4_text(address) + "/32 dev lo\n";
  run_network_tool("ip", {"-force", "-batch", "-"}, commands);
}

}  // namespace cluster::proxy
