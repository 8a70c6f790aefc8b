#include "agentlib/network/proxy/dns_records.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <string_view>
#include <vector>

#include "agentlib/network/dns/task_zone.hpp"
#include "cluster/project_names.hpp"

namespace cluster::proxy {

std::string record_table(const RouteTable& routes, const AddressBook& book) {
  std::map<std::string, std::string> lines;
  std::map<std::string, std::string> derived;  // Services and aliases with these names win.
  for (const auto& [key, records] : routes.records()) {
    const std::string_view project = project_of_name(key);
    const std::string name(unqualified_name(key));
    std::string words;
    std::vector<std::string> hosts;
    if (records.is_headless) {
      for (const auto& [label, address] : records.instances) {
        words += " " + address;
        hosts.push_back(label.empty() ? key : qualified_name(project, label + "." + name));
        derived[hosts.back()] = " " + address;
      }
    } else if (const auto address = book.find(routes.services().at(key).front().service)) {
      words = " " + ipv4_text(*address);
      hosts.push_back(key);
    }
    for (const auto& [label, address] : records.instances)
      derived[dns::instances_key_prefix + key] += " " + address;
    for (const std::string& client : records.client_projects)
      derived[dns::name_clients_key_prefix + key] += " " + client;
    std::set<std::uint16_t> listed;
    for (const auto& [labels, port] : records.ports) {
      std::string places;
      for (const std::string& host : hosts) places += " " + std::to_string(port) + ":" + host;
      if (!labels.empty()) derived[qualified_name(project, labels + "." + name)] += places;
      if (listed.insert(port).second) words += places;
    }
    // Peers of a headless service without ports find each other by SRV, too.
    if (records.is_headless && listed.empty()) {
      for (const std::string& host : hosts) words += " 0:" + host;
    }
    const std::string_view instance = dns::short_name_of_instance(name);
    if (!instance.empty()) derived[qualified_name(project, instance)] = words;
    lines.emplace_hint(lines.end(), key, words);
  }
  lines.merge(derived);
  for (const auto& [task, words] : routes.dns_scopes())
    lines[project_separator + task] = " " + words;
  for (const auto& [project, clients] : routes.project_clients()) {
    for (const std::string& client : clients)
      lines[dns::project_clients_key_prefix + project] += " " + client;
  }
  for (const std::uint32_t subnet : routes.task_subnets()) {
    std::string zone;
    for (const int shift : {8, 16, 24}) zone += std::to_string(subnet >> shift & 0xff) + ".";
    lines[zone + "in-addr.arpa"].clear();
  }
  std::string text;
  for (const auto& [key, words] : lines) text.append(key).append(words).append("\n");
  return text;
}

}  // namespace cluster::proxy
