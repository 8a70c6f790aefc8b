#include "agentlib/network/proxy/task_interfaces.hpp"

#include <cstddef>
#include <filesystem>
#include <string_view>
#include <system_error>

#include "agentlib/container/network.hpp"
#include "agentlib/container/network_plugins.hpp"
#include "agentlib/container/service_names.hpp"
#include "agentlib/network/proxy/ipv4.hpp"
#include "base/files/whole_file.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::proxy {
namespace {

// Returns the bridge of a CNI configuration; empty: it has none.
std::string bridge_in(std::string json) {
  constexpr std::string_view key = R"("bridge":")";
  std::erase_if(json, [](char c) { return c == ' ' || c == '\t' || c == '\n'; });
  const std::size_t at = json.find(key);
  if (at == json.npos) return json.find(R"("type":"bridge")") == json.npos ? "" : "cni0";
  json.erase(0, at + key.size());
  return json.substr(0, json.find('"'));
}

}  // namespace

std::set<std::string> cni_task_matches(const std::string& agent_directory) {
  std::set<std::string> matches;
  bool has_other_plugins = false;
  std::error_code error;
  for (std::filesystem::directory_iterator at(agentlib::cni_config_directory, error), end;
       !error && at != end; at.increment(error)) {
    const std::string bridge = bridge_in(agentlib::read_file(at->path().string()).value_or(""));
    if (rules::is_id(bridge) && bridge.size() < 16) {
      matches.insert("iifname \"" + bridge + "\"");
    } else {
      has_other_plugins = true;
    }
  }
  if (!has_other_plugins) return matches;
  for (const std::string& run : agentlib::all_run_directories(agent_directory)) {
    const std::string address =
        agentlib::address_in(agentlib::read_file(run + "/" + agentlib::network_file).value_or(""));
    if (parse_ipv4(address)) matches.insert("ip saddr " + address + " fib saddr . iif oif exists");
  }
  return matches;
}

}  // namespace cluster::proxy
