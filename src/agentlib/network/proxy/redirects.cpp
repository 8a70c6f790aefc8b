#include "agentlib/network/proxy/redirects.hpp"

#include <algorithm>
#include <initializer_list>

#include "agentlib/container/run_tool.hpp"
#include "base/files/subprocess.hpp"

namespace cluster::proxy {
namespace {

std::string chain_of(const AddressBlock& block) { return "CLUSTER-" + ipv4_text(block.first); }

bool run_iptables(const char* action, const char* hook, const AddressBlock& block) {
  std::string output;
  return agentlib::run_tool({.program = agentlib::find_program("iptables"),
                             .arguments = {"--wait", "5", "-t", "nat", action, hook, "-d",
                                           block.text(), "-p", "tcp", "-j", chain_of(block)}},
                            output);
}

bool restore(const std::string& rules) {
  std::string output;
  return agentlib::run_tool({.program = agentlib::find_program("iptables-restore"),
                             .arguments = {"--noflush", "--wait=5"},
                             .input = rules},
                            output);
}

// Connections of this machine, and those of tasks with a network of their own.
constexpr std::initializer_list<const char*> hooks = {"OUTPUT", "PREROUTING"};

}  // namespace

std::string redirect_rules(const AddressBlock& block, const std::vector<Listener>& listeners) {
  const std::string chain = chain_of(block);
  std::string rules = "*nat\n:" + chain + " - [0:0]\n";
  for (const Listener& listener : listeners) {
    if (listener.port == listener.route.port) continue;
    rules += "-A " + chain + " -d " + listener.address + " -p tcp --dport " +
             std::to_string(listener.route.port) + " -j DNAT --to-destination " + listener.address +
             ":" + std::to_string(listener.port) + "\n";
  }
  return rules + "COMMIT\n";
}

bool set_redirects(const AddressBlock& block, const std::vector<Listener>& listeners) {
  if (!restore(redirect_rules(block, listeners))) return false;
  for (const char* hook : hooks) {
    if (!run_iptables("-C", hook, block) && !run_iptables("-I", hook, block)) return false;
  }
  return true;
}

bool has_redirects(const AddressBlock& block) {
  return std::ranges::all_of(hooks,
                             [&](const char* hook) { return run_iptables("-C", hook, block); });
}

void remove_redirects(const AddressBlock& block) {
  for (const char* hook : hooks) {
    while (run_iptables("-D", hook, block)) {
    }
  }
  restore("*nat\n-F " + chain_of(block) + "\n-X " + chain_of(block) + "\nCOMMIT\n");
}

}  // namespace cluster::proxy
