#include "adapters/docker/engine/connections.hpp"

#include <algorithm>
#include <cctype>
#include <utility>

#include "adapters/docker/engine/container_runs.hpp"
#include "adapters/docker/engine/routes.hpp"
#include "adapters/docker/resources/resources.hpp"

namespace cluster::docker {
namespace {

// It is written as "NAME", "NAME:ALIAS" or "/NAME:/OWNER/ALIAS".
struct ContainerLink {
  explicit ContainerLink(const std::string& text)
      : target(text.substr(0, text.find(':'))), alias(text.substr(text.find_last_of(":/") + 1)) {
    if (target.starts_with('/')) target.erase(0, 1);
  }
  std::string target;
  std::string alias;
};

void add_dns_links(const std::vector<std::string>& links, NetworkSettings& network) {
  for (const std::string& text : links) {
    const ContainerLink link(text);
    if (link.alias != link.target) network.links[link.alias] = link.target;
  }
}

std::string link_variable(std::string name) {
  for (char& c : name)
    c = c == '-' || c == '/' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  return name;
}

Result<void> add_legacy_link(const Scope& scope, const Container& owner, const ContainerLink& link,
                             StageSpec& stage) {
  const auto other = find_running_container(scope, link.target);
  if (!other)
    return Error{other.error().code,
                 "cannot link to " + link.target + ": " + other.error().context};
  if (other->address.empty())
    return Error{
        Errc::unsupported,
        link.target + " has no address to link to; connect both to a network that you create"};
  const auto job = stored_job_of(scope, *other);
  if (!job) return job.error();
  for (const std::string& name : {link.alias, other->name})
    stage.settings.network.hosts.emplace(name, other->address);
  Labels& variables = stage.command.environment;
  const std::string prefix = link_variable(link.alias);
  variables.emplace(prefix + "_NAME", "/" + owner.name + "/" + link.alias);
  for (const auto& [name, value] : job->stages.front().command.environment) {
    if (name != "HOME" && name != "PATH") variables.emplace(prefix + "_ENV_" + name, value);
  }
  std::vector<PortMapping> ports = job->stages.front().settings.network.ports;
  std::ranges::sort(ports, {}, &PortMapping::port);
  for (const PortMapping& port : ports) {
    const std::string number = std::to_string(port.port);
    const std::string url = port.protocol + "://" + other->address + ":" + number;
    const std::string name = prefix + "_PORT_" + number + "_" + link_variable(port.protocol);
    variables.insert({{prefix + "_PORT", url},
                      {name, url},
                      {name + "_ADDR", other->address},
                      {name + "_PORT", number},
                      {name + "_PROTO", port.protocol}});
  }
  return {};
}

Result<Reply> change_connection(Request& request, bool connects) {
  Findings findings;
  ObjectReader in(request.body, "", findings);
  EndpointConfig wanted = read_endpoint(in, "EndpointConfig");
  if (const auto valid = warnings_of(request.body, findings); !valid) return valid.error();
  const auto network = find_network(request, request.name);
  if (!network) return network.error();
  wanted.network = network->id;
  const auto container = find_container(request, in.text("Container"));
  if (!container) return container.error();
  // The job changes before the record, so an interrupted request can be repeated.
  const auto change = [&](Container& now, Writes& writes) -> Result<void> {
    if (now.phase == ContainerPhase::starting)
      return Error{Errc::conflict, "the container is starting; try again"};
    const auto known = std::ranges::find(now.networks, network->id, &ContainerNetwork::id);
    if (connects) {
      if (now.is_running() && known != now.networks.end())
        return Error{Errc::permission, "endpoint with name " + now.name +
                                           " already exists in network " + network->name};
      if (auto joined = join_network(request, now, wanted); !joined) return joined.error();
    } else if (known == now.networks.end()) {
      return Error{Errc::invalid_argument,
                   "container " + now.id + " is not connected to the network " + network->name};
    } else {
      now.networks.erase(known);
      now.endpoints.erase(network->id);
    }
    if (now.is_running() && (network->name == "host" || network->name == "none"))
      return Error{Errc::conflict, "a running container cannot join or leave the network " +
                                       network->name + "; stop it first"};
    writes.push_back(event_record("network", connects ? "connect" : "disconnect", network->id,
                                  {{"container", now.id}, {"name", network->name}}));
    return apply_container_networks(request, now);
  };
  const auto changed = change_container(request, *container, change);
  if (!changed) return changed.error();
  return empty_reply(200);
}

}  // namespace

Result<NetworkAttachment> join_network(const Scope& scope, Container& container,
                                       const EndpointConfig& wanted) {
  auto found = find_network(scope, wanted.network);
  if (!found) return found;
  for (const auto& [name, value] : map_in(wanted.options, "DriverOpts")) {
    // Docker's own drivers ignore all others.
    if (name.starts_with("com.docker.network."))
      return Error{Errc::invalid_argument, "DriverOpts has " + name + ", which is not supported"};
  }
  if (!wanted.mac_address.empty() && wanted.mac_address != container.mac_address) {
    if (container.is_active() || !container.mac_address.empty())
      return Error{
          Errc::invalid_argument,
          "a container has one MAC address for all its networks, which is set before its start"};
    container.mac_address = wanted.mac_address;
  }
  auto known = std::ranges::find(container.networks, found->id, &ContainerNetwork::id);
  if (known == container.networks.end())
    known = container.networks.insert(known, {.id = found->id, .name = found->name});
  known->aliases = wanted.aliases;
  if (!wanted.options.empty()) container.endpoints[found->id] = printed(wanted.options);
  return found;
}

Result<void> add_container_networks(const Scope& scope, const Container& container, JobSpec& job) {
  job.name = container.job_name();
  TaskSettings& settings = job.stages.front().settings;
  settings.network.mac_address = container.mac_address;
  std::vector<NetworkAttachment> attachments;
  for (const ContainerNetwork& network : container.networks) {
    auto found = find_network(scope, network.id);
    if (!found) return found.error();
    found->aliases = network.aliases;
    // As in Docker, only networks that a user has created resolve names.
    for (const std::string& name : {container.name, container.short_id(), settings.hostname}) {
      if (found->name != "bridge" && name.size() <= 63) found->aliases.push_back(name);
    }
    add_dns_links(texts_in(endpoint_of(container, network.id), "Links"), settings.network);
    attachments.push_back(*std::move(found));
  }
  // Without an address it cannot be cut off, and loses only its names.
  if (attachments.empty() && container.is_running())
    attachments.push_back({.is_internal = !container.address.empty(), .is_isolated = true});
  auto attached = attach_networks(attachments, job);
  // Docker routes to a container regardless of its health.
  settings.network.route_unready = settings.network.mode == NetworkMode::cluster;
  return attached;
}

Result<void> apply_container_networks(const Scope& scope, const Container& container) {
  if (!container.is_running()) return {};
  auto job = stored_job_of(scope, container);
  if (!job) return job.error();
  if (auto added = add_container_networks(scope, container, *job); !added) return added;
  if (auto added = add_container_links(scope, container, job->stages.front()); !added) return added;
  const NetworkSettings& settings = job->stages.front().settings.network;
  if (settings.mode != NetworkMode::cluster) return {};
  JobNetwork network{
      .segments = settings.segments, .links = settings.links, .internal = settings.internal};
  for (const ServiceAlias& alias : settings.aliases) network.aliases.push_back(alias.name);
  return lasting_client(scope).job_api().change_network(container.job(), std::move(network)).get();
}

Result<void> add_container_links(const Scope& scope, const Container& container, StageSpec& stage) {
  const auto stored = read_record(scope, container_config_key(container.id));
  if (!stored) return stored.error();
  const auto links = texts_in(field_in(field_in(*stored, "body"), "HostConfig"), "Links");
  // The variables and /etc/hosts of a running container cannot change.
  if (container.is_running() ||
      std::ranges::count(container.networks, "bridge", &ContainerNetwork::name) == 0) {
    if (stage.settings.network.mode == NetworkMode::cluster)
      add_dns_links(links, stage.settings.network);
    return {};
  }
  for (const std::string& text : links) {
    if (auto added = add_legacy_link(scope, container, ContainerLink(text), stage); !added)
      return added;
  }
  return {};
}

Result<Reply> remove_link(Request& request) {
  const std::size_t slash = request.name.rfind('/');
  if (slash == 0 || slash == request.name.npos)
    return Error{Errc::invalid_argument, "name a link as CONTAINER/ALIAS"};
  const auto owner = find_container(request, request.name.substr(0, slash));
  if (!owner) return owner.error();
  const auto done =
      change_container_body(request, *owner, [&](const Container&, Json& body) -> Result<void> {
        auto links = texts_in(body["HostConfig"], "Links");
        const auto is_named = [&](const std::string& one) {
          return ContainerLink(one).alias == request.name.substr(slash + 1);
        };
        if (std::erase_if(links, is_named) == 0)
          return Error{Errc::not_found, "No such link: " + request.name};
        body["HostConfig"]["Links"] = links;
        return {};
      });
  if (!done) return done.error();
  return empty_reply();
}

Routes connection_routes() {
  return {{"POST", "/networks/*/connect",
           [](Request& request) { return change_connection(request, true); }},
          {"POST", "/networks/*/disconnect",
           [](Request& request) { return change_connection(request, false); }}};
}

}  // namespace cluster::docker
