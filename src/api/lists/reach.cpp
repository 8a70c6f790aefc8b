#include "api/lists/reach.hpp"

#include <algorithm>
#include <cstddef>
#include <map>

#include "base/task/task_ports.hpp"
#include "cluster/client/listings.hpp"
#include "cluster/project_names.hpp"
#include "cluster/types.hpp"

namespace cluster::operators {
namespace {

constexpr std::size_t places_named_max = 20;
constexpr std::size_t hosts_named_max = 5;

std::string first_names(const std::vector<std::string>& all, std::size_t most) {
  std::string text;
  for (std::size_t i = 0; i < all.size() && i < most; ++i) text += (i == 0 ? "" : ", ") + all[i];
  return text + (all.size() > most ? " and " + std::to_string(all.size() - most) + " others" : "");
}

// A name with a dot works only with the cluster's domain.
std::string name_for_clients(const std::string& service) {
  if (!project_of_name(service).empty()) return std::string(unqualified_name(service));
  return service.find('.') == service.npos ? service : service + ".cluster";
}

std::vector<std::string> client_places(const ReachFacts& facts) {
  std::vector<std::string> places;
  for (const PortMapping& port : facts.network.ports) {
    if (service_port_of(port) == 0) continue;
    places.push_back(name_for_clients(facts.service) + ":" + std::to_string(service_port_of(port)) +
                     (port.protocol == "tcp" ? "" : "/" + port.protocol));
  }
  if (facts.network.mode == NetworkMode::cluster && places.empty())
    places.push_back(name_for_clients(facts.service));
  for (const ServiceAlias& alias : facts.network.aliases) {
    const std::string name =
        name_for_clients(qualified_name(project_of_name(facts.service), alias.name));
    if (alias.ports.empty() && std::ranges::count(places, name) == 0) places.push_back(name);
    for (const ServiceAliasPort& port : alias.ports) {
      places.push_back(name + ":" + std::to_string(port.port) +
                       (port.protocol == "tcp" ? "" : "/" + port.protocol));
    }
  }
  return places;
}

void describe_published(const ReachFacts& facts, std::vector<std::string>& lines) {
  std::vector<std::string> ports;
  for (const PublishedPort& port : published_ports_of(facts.service, facts.network)) {
    ports.push_back(published_port_text(port));
  }
  if (!ports.empty())
    lines.push_back("the agents' machines publish it at " + first_names(ports, places_named_max));
  std::map<std::string, std::vector<std::string>> problems;
  for (const NamesOfAgent& agent : facts.agents) {
    for (const wire::NameRow& row : agent.rows) {
      if (row.client == wire::published_port_client)
        problems[row.problem].push_back(agent.hostname);
    }
  }
  for (const auto& [why, hosts] : problems)
    lines.push_back(first_names(hosts, hosts_named_max) + " " + why);
}

std::string text_of_instance(const wire::InstanceRow& row) {
  std::vector<std::string> places;
  std::string own;
  for (const wire::InstancePort& port : row.ports) {
    places.push_back(to_string(Endpoint{row.address, port.port}) +
                     (port.protocol == "tcp" ? "" : "/" + port.protocol));
    if (row.index && own.empty() && port.protocol == "tcp" && port.service_port != 0) {
      own = ", and has the name " + row.own_name() + ":" + std::to_string(port.service_port);
    }
  }
  if (places.empty() && !row.machine.empty()) places.push_back(row.address);
  if (places.empty() && !row.local_address.empty()) places.push_back(row.local_address);
  return row.task +
         (places.empty() ? " has no port" : " listens at " + first_names(places, hosts_named_max)) +
         " on " + row.hostname + (row.is_ready ? "" : ", but is not ready") + own;
}

bool has_local_addresses(const ReachFacts& facts) {
  return std::ranges::any_of(facts.instances,
                             [](const auto& row) { return !row.local_address.empty(); });
}

// True if the row's problem is one of HAProxy, which tasks behind a rootless router do not need.
bool spares_router(const ReachFacts& facts, const NamesOfAgent& agent, const wire::NameRow& row) {
  return !agent.is_root && !row.address.empty() && has_local_addresses(facts);
}

// Groups the agents by what is wrong there.
std::map<std::string, std::vector<std::string>> names_missing_at(const ReachFacts& facts) {
  std::map<std::string, std::vector<std::string>> problems;
  for (const NamesOfAgent& agent : facts.agents) {
    std::string why;
    bool has_address = false;
    for (const wire::NameRow& row : agent.rows) {
      if (row.client == wire::published_port_client) continue;
      has_address = has_address || (row.service == facts.service && !row.address.empty());
      if (row.problem.empty() || spares_router(facts, agent, row)) continue;
      why += (why.empty() ? "" : "; ") + row.problem;
    }
    // Only agents with possible clients learn of a project's service on the task network.
    const bool should_know = std::ranges::any_of(facts.instances, [&](const auto& row) {
      return row.machine.empty() || row.agent == agent.agent ||
             project_of_name(row.service).empty();
    });
    if (why.empty() && !has_address && should_know) {
      why = "the agent has not given it an address yet";
    }
    if (!why.empty()) problems[why].push_back(agent.hostname);
  }
  return problems;
}

bool has_task_addresses(const ReachFacts& facts) {
  return std::ranges::any_of(facts.instances, [](const auto& row) { return !row.machine.empty(); });
}

void describe_mapped_instances(const ReachFacts& facts, std::vector<std::string>& lines) {
  if (facts.network.mode != NetworkMode::cluster) return;
  if (has_local_addresses(facts)) {
    lines.push_back(
        "without root, the task network ends at an instance's machine: for clients elsewhere or "
        "with another network mode, only declared and EXPOSE ports work, and projects are not "
        "isolated");
  }
  std::vector<std::string> hosts;
  for (const wire::InstanceRow& row : facts.instances) {
    if (row.machine.empty() && row.local_address.empty() &&
        std::ranges::count(hosts, row.hostname) == 0)
      hosts.push_back(row.hostname);
  }
  if (hosts.empty()) return;
  lines.push_back("the agent on " + first_names(hosts, hosts_named_max) +
                  " has no task network (see `cluster agents --features`): only declared ports are "
                  "sure to work "
                  "there, and projects are not isolated");
}

void describe_allow_from(const ReachFacts& facts, std::vector<std::string>& lines) {
  if (facts.allow_from.empty()) return;
  lines.push_back("allow_from refuses everybody but its own instances and the tasks of " +
                  first_names(facts.allow_from, places_named_max));
  std::map<std::string, std::vector<std::string>> unable;
  for (const NamesOfAgent& agent : facts.agents) {
    if (agent.is_root && has_task_addresses(facts)) continue;
    if (!agent.why_no_allow_from.empty()) unable[agent.why_no_allow_from].push_back(agent.hostname);
  }
  for (const auto& [why, hosts] : unable) {
    lines.push_back("it refuses all tasks of the agent on " + first_names(hosts, hosts_named_max) +
                    ", because " + why);
  }
  if (!facts.routes.empty()) {
    lines.push_back("it refuses `cluster ingress`, unless that runs as one of these services");
  }
}

void describe_routes(const ReachFacts& facts, std::vector<std::string>& lines) {
  std::vector<std::string> served;
  for (const IngressRouteInfo& route : facts.routes) {
    if (!route.problem.empty()) {
      lines.push_back("its route " + route_text(route) + " is not served: " + route.problem);
      continue;
    }
    if (!route.certificate_problem.empty())
      lines.push_back("its route " + route_text(route) + ": " + route.certificate_problem);
    served.push_back(route_text(route));
    if (route.groups != ingress_groups({}))
      served.back() += " (group " + first_names(route.groups, hosts_named_max) + ")";
    if (route.shared_by.empty()) continue;
    lines.push_back("it shares the requests for " + route_text(route) + " with " +
                    first_names(route.shared_by, hosts_named_max));
  }
  if (served.empty()) return;
  lines.push_back("people outside the cluster reach it through `cluster ingress` at " +
                  first_names(served, places_named_max));
}

}  // namespace

std::vector<std::string> outside_places(const ExposeSettings& expose) {
  if (expose.tcp != 0) return {"port " + std::to_string(expose.tcp)};
  std::vector<std::string> places;
  for (const std::string& host : expose.hosts) places.push_back(host + expose.path);
  if (places.empty()) places.push_back(expose.path);
  return places;
}

std::uint16_t first_tcp_port(const NetworkSettings& network) {
  for (const PortMapping& port : network.ports) {
    if (port.protocol == "tcp" && service_port_of(port) != 0) return service_port_of(port);
  }
  for (const PublishedPort& port : network.publish) {
    if (port.protocol == "tcp") return port.target;
  }
  return 0;
}

std::vector<std::string> describe_reach(const ReachFacts& facts) {
  std::vector<std::string> lines;
  const std::vector<std::string> places = client_places(facts);
  if (places.empty()) {
    lines.push_back(
        "it has no name for tasks of the cluster, because none of its ports has a number; "
        "write it in the job file, as in network = { ports = [\"http=8080\"] }");
  } else {
    const std::string who = project_of_name(facts.service).empty() ? "the cluster" : "its project";
    lines.push_back("tasks of " + who + " reach it at " + first_names(places, places_named_max));
    for (const auto& [why, hosts] : names_missing_at(facts)) {
      lines.push_back("the name does not work on " + first_names(hosts, hosts_named_max) + ": " +
                      why);
    }
  }
  describe_published(facts, lines);
  describe_routes(facts, lines);
  describe_allow_from(facts, lines);
  describe_mapped_instances(facts, lines);
  for (std::size_t i = 0; i < facts.instances.size() && i < places_named_max; ++i) {
    lines.push_back(text_of_instance(facts.instances[i]));
  }
  if (facts.instances.size() > places_named_max) {
    lines.push_back("`cluster instances " + facts.service + "` lists all " +
                    std::to_string(facts.instances.size()) + " instances");
  }
  if (std::ranges::none_of(facts.instances, &wire::InstanceRow::is_ready) &&
      (facts.instances.empty() || !facts.network.route_unready)) {
    lines.push_back("connections end at once, because no instance is ready");
  }
  return lines;
}

std::string why_without_name(const TaskSettings& client, const ReachFacts& facts) {
  const NetworkSettings& network = client.network;
  if (network.mode == NetworkMode::none) return "its network has the mode \"none\"";
  const bool is_private = network.mode != NetworkMode::host;
  if (client.image.empty() && !is_private && !network.names) {
    return "it has no image, so it needs network = { names = true } to know names of services";
  }
  const auto other = network.hosts.find(facts.service);
  if (other != network.hosts.end()) {
    return "network.hosts of its job file gives this name the address " + other->second;
  }
  if (client_places(facts).empty()) return "the service has no port with a number";
  for (const NamesOfAgent& agent : facts.agents) {
    for (const wire::NameRow& row : agent.rows) {
      if (row.client == wire::published_port_client) continue;
      if (network.mode == NetworkMode::cluster && spares_router(facts, agent, row)) continue;
      if (!row.problem.empty()) return row.problem + " (" + agent.hostname + ")";
      if (is_private && agent.is_root && row.address.starts_with("127.")) {
        return "it has a network of its own, where the service's address on " + agent.hostname +
               ", " + row.address + ", leads to the task itself";
      }
    }
  }
  return {};
}

std::string why_isolated(const TaskSettings& client, const ReachFacts& facts) {
  const bool is_behind_router =
      client.network.mode == NetworkMode::cluster && has_local_addresses(facts);
  if (!has_task_addresses(facts) && !is_behind_router) {
    return client.network.internal && !facts.instances.empty()
               ? "the client is internal, and the service is outside the task network"
               : "";
  }
  if (!facts.allow_from.empty() || !is_private_network(client.network.mode)) return {};
  const std::string project = client.network.mode == NetworkMode::cluster ? client.project : "";
  if (project != project_of_name(facts.service)) {
    const std::string name = project.empty() ? std::string(default_project) : project;
    const bool is_allowed = std::ranges::any_of(
        facts.allowed_projects, [&](const std::string& one) { return one == name || one == "*"; });
    return is_allowed ? "" : "its project does not allow connections from the project " + name;
  }
  const auto segments_of = [](const NetworkSettings& network) {
    return network.segments.empty() ? std::vector<std::string>{"default"} : network.segments;
  };
  const std::vector<std::string> own = segments_of(facts.network);
  if (std::ranges::find_first_of(own, segments_of(client.network)) != own.end() ||
      std::ranges::count(facts.allowed_projects, "*") > 0)
    return {};
  return "the client is in none of its network.segments: " + first_names(own, places_named_max);
}

std::string why_not_allowed(const std::string& client, const ReachFacts& facts) {
  if (facts.allow_from.empty()) return {};
  if (client != facts.service && std::ranges::count(facts.allow_from, client) == 0) {
    return "its allow_from has only " + first_names(facts.allow_from, places_named_max);
  }
  for (const NamesOfAgent& agent : facts.agents) {
    if (agent.why_no_allow_from.empty() || (agent.is_root && has_task_addresses(facts))) continue;
    return "its allow_from refuses all tasks of the agent on " + agent.hostname + ", because " +
           agent.why_no_allow_from;
  }
  return {};
}

}  // namespace cluster::operators

namespace cluster {

std::string route_text(const IngressRouteInfo& route) {
  return route.tcp == 0 ? route.host + route.path : "port " + std::to_string(route.tcp);
}

}  // namespace cluster
