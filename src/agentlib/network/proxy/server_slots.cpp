#include "agentlib/network/proxy/server_slots.hpp"

#include <algorithm>
#include <utility>

#include "cluster/types.hpp"

namespace cluster::proxy {

std::string ServerSlots::add(const ServerSection& section) {
  Servers& servers = sections_[section.name];
  servers.assign(section.targets.begin(), section.targets.end());
  servers.resize(2 * section.targets.size() + 1);  // Room for those that a deployment adds.
  std::string lines;
  for (std::size_t i = 0; i < servers.size(); ++i) {
    const std::string place = servers[i]
                                  ? to_string(Endpoint{servers[i]->address, servers[i]->port})
                                  : "127.0.0.1:1 disabled";
    lines += "  server s" + std::to_string(i + 1) + " " + place + "\n";
  }
  return lines;
}

std::optional<std::string> ServerSlots::change(const std::vector<ServerSection>& sections) {
  std::map<std::string, Servers> changed;  // Nothing changes if one of them does not fit.
  std::string commands;
  for (const ServerSection& section : sections) {
    const auto known = sections_.find(section.name);
    if (known == sections_.end()) return {};
    Servers& servers = changed.emplace(section.name, known->second).first->second;
    std::vector<Target> missing;
    for (const Target& target : section.targets) {
      if (std::ranges::find(servers, target) == servers.end()) missing.push_back(target);
    }
    const auto tell = [&](std::size_t index, const std::string& what) {
      commands +=
          "set server " + section.name + "/s" + std::to_string(index + 1) + " " + what + "\n";
    };
    const auto is_wanted = [&](const Target& target) {
      return std::ranges::binary_search(section.targets, target);
    };
    // New instances come first, so that the section never has none without need.
    for (std::size_t i = 0; i < servers.size() && !missing.empty(); ++i) {
      if (servers[i]) continue;
      servers[i] = missing.back();
      missing.pop_back();
      tell(i, "addr " + servers[i]->address + " port " + std::to_string(servers[i]->port));
      tell(i, "state ready");
    }
    if (!missing.empty()) return {};
    for (std::size_t i = 0; i < servers.size(); ++i) {
      if (!servers[i] || is_wanted(*servers[i])) continue;
      servers[i].reset();
      tell(i, "state maint");
    }
  }
  for (auto& [name, servers] : changed) sections_[name] = std::move(servers);
  return commands;
}

}  // namespace cluster::proxy
