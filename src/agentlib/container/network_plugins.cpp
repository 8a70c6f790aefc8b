#include "agentlib/container/network_plugins.hpp"

#include <arpa/inet.h>  // After <linux/if_bridge.h> it would get the kernel's in6_addr.
#include <fcntl.h>
#include <linux/if_bridge.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

#include "agentlib/container/packet_rules.hpp"
#include "agentlib/container/run_tool.hpp"

namespace cluster::agentlib {

namespace {

struct PluginCall {
  const char* command;  // "ADD" or "DEL"
  std::string network;
  std::string input;
};

bool run(const ContainerPlan& plan, const std::string& program, const PluginCall& call,
         std::string& answer) {
  // Plans of earlier versions have no path.
  const std::string path =
      plan.plugin_path.empty() ? program.substr(0, program.rfind('/')) : plan.plugin_path;
  return run_tool(
      {.program = program,
       .environment = {std::string("CNI_COMMAND=") + call.command,
                       "CNI_CONTAINERID=" + plan.network_id, "CNI_NETNS=" + call.network,
                       "CNI_IFNAME=eth0", "CNI_PATH=" + path},
       .input = call.input},
      answer);
}

// Tasks that connect to the bridge share a lock on its plugin, which exists on every machine that
// has such networks. The bridge is removed only while nobody connects.
class BridgeLock {
 public:
  BridgeLock(const ContainerPlan& plan, int operation) {
    const std::string bridge = '"' + std::string(task_bridge) + '"';
    for (const NetworkPlugin& plugin : plan.plugins) {
      if (plugin.config.find(bridge) == std::string::npos) continue;
      file_ = ::open(plugin.program.c_str(), O_RDONLY | O_CLOEXEC);
      is_held_ = file_ >= 0 && ::flock(file_, operation) == 0;
    }
  }
  BridgeLock(const BridgeLock&) = delete;
  ~BridgeLock() {
    if (file_ >= 0) ::close(file_);
  }
  bool exists() const { return file_ >= 0; }  // False for a plan without the bridge.
  bool is_held() const { return is_held_; }
  void wait_for_others() {
    if (file_ >= 0) ::flock(file_, LOCK_EX);
  }

 private:
  int file_ = -1;
  bool is_held_ = false;
};

// A bridge that is gone counts as idle: its remover may have died before it removed the chains.
bool is_bridge_idle(int socket) {
  ifreq request{};
  std::strcpy(request.ifr_name, task_bridge);
  std::array<int, 1024> ports{};  // The index of the interface at each port.
  unsigned long question[] = {BRCTL_GET_PORT_LIST, reinterpret_cast<unsigned long>(ports.data()),
                              ports.size(), 0};
  request.ifr_data = reinterpret_cast<char*>(question);
  if (::ioctl(socket, SIOCDEVPRIVATE, &request) < 0) return errno == ENODEV;
  return std::all_of(ports.begin(), ports.end(), [](int index) { return index == 0; });
}

// The lock's holder may be a task that saw this one's port or rules and so leaves the bridge.
// Therefore this waits for the lock while the bridge is idle, but not for a plugin that hangs.
void remove_idle_bridge(const ContainerPlan& plan) {
  constexpr int attempts_max = 100;
  constexpr useconds_t pause = 20'000;
  const int socket = ::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    const BridgeLock lock(plan, LOCK_EX | LOCK_NB);
    if (!lock.exists() || !is_bridge_idle(socket)) break;
    if (lock.is_held()) {
      ifreq down{};  // Only a bridge that is down can be removed.
      std::strcpy(down.ifr_name, task_bridge);
      ::ioctl(socket, SIOCSIFFLAGS, &down);
      ::ioctl(socket, SIOCBRDELBR, task_bridge);
      remove_port_chains();
      break;
    }
    ::usleep(pause);
  }
  ::close(socket);
}

// Returns the text after `name` up to the next quote: `"msg": "text"`.
std::string string_after(const std::string& json, const std::string& name) {
  std::size_t at = json.find('"' + name + '"');
  if (at == json.npos) return {};
  at = json.find('"', at + name.size() + 2);
  if (at == json.npos) return {};
  return json.substr(at + 1, json.find('"', at + 1) - at - 1);
}

// Adds the answer of the plugin before this one, or of all when they remove the network.
std::string with_result(std::string config, const std::string& result) {
  if (result.empty()) return config;
  config.resize(config.rfind('}'));
  return config + ",\"prevResult\":" + result + "}";
}

// Plugins of earlier versions of the specification refuse a result with DEL.
bool takes_result_to_remove(const std::string& config) {
  return string_after(config, "cniVersion") >= "0.4";
}

}  // namespace

bool is_user_network(const ContainerPlan& plan) {
  return !plan.plugins.empty() &&
         plan.plugins.front().program.ends_with(std::string("/") + user_network_program);
}

bool is_veth_network(const ContainerPlan& plan) {
  return !plan.plugins.empty() &&
         plan.plugins.front().program.ends_with(std::string("/") + veth_program);
}

bool uses_cni(const ContainerPlan& plan) {
  return !plan.plugins.empty() && !is_user_network(plan) && !is_veth_network(plan);
}

bool add_again(const ContainerPlan& plan, const NetworkPlugin& plugin, const std::string& path,
               const std::string& result, std::string& why) {
  const BridgeLock lock(plan, LOCK_EX);
  return run(plan, plugin.program, {"ADD", path, with_result(plugin.config, result)}, why);
}

bool add_network(const ContainerPlan& plan, const std::string& path, std::string& result,
                 std::string& why) {
  BridgeLock lock(plan, LOCK_SH);
  for (const NetworkPlugin& plugin : plan.plugins) {
    const std::string config = with_result(plugin.config, result);
    std::string answer;
    bool is_added = run(plan, plugin.program, {"ADD", path, config}, answer);
    if (!is_added) {
      // `portmap` fails if another task creates the same chains at that moment.
      lock.wait_for_others();
      run(plan, plugin.program, {"DEL", path, config}, answer);
      is_added = run(plan, plugin.program, {"ADD", path, config}, answer);
    }
    if (!is_added) {
      const std::string message = string_after(answer, "msg");
      why = plugin.program + ": " + (message.empty() ? answer : message);
      return false;
    }
    result = std::move(answer);
  }
  return true;
}

void remove_network(const ContainerPlan& plan, const std::string& path, const std::string& result) {
  if (!uses_cni(plan)) return;
  std::string ignored;
  for (auto plugin = plan.plugins.rbegin(); plugin != plan.plugins.rend(); ++plugin) {
    const bool has_result = takes_result_to_remove(plugin->config);
    const std::string config = has_result ? with_result(plugin->config, result) : plugin->config;
    run(plan, plugin->program, {"DEL", path, config}, ignored);
  }
  // Without the namespace the plugins leave rules, which would keep the shared chains in use.
  if (path.empty()) remove_packet_rules(network_name(plan), plan.network_id);
  remove_idle_bridge(plan);
}

std::string network_name(const ContainerPlan& plan) {
  return plan.plugins.empty() ? "" : string_after(plan.plugins.front().config, "name");
}

std::string subnet_address_in(const std::string& result) { return string_after(result, "address"); }

std::string address_in(const std::string& result) {
  const std::string address = subnet_address_in(result);
  return address.substr(0, address.find('/'));
}

}  // namespace cluster::agentlib
