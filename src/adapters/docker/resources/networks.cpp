// The routes below /networks.
#include <fmt/ranges.h>
#include <algorithm>
#include <utility>

#include "adapters/docker/engine/container_store.hpp"
#include "adapters/docker/resources/resources.hpp"
#include "api/model/agent_network.hpp"
#include "base/bytes/sha256.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/text_pattern.hpp"

namespace cluster::docker {
namespace {

constexpr const char* binding_option = "com.docker.network.bridge.host_binding_ipv4";
constexpr const char* icc_option = "com.docker.network.bridge.enable_icc";

bool is_true_option(const std::string& value) { return has_word("1 t true", lower_case(value)); }

// Docker ignores options that it does not know, and the remaining ones only name or tune devices.
void check_network_options(ObjectReader& in) {
  for (const auto& [name, value] : in.map("Options")) {
    if (name == "encrypted")
      in.fatal("Options", "has encrypted; remove it, and start the agents with --wireguard-port");
    if (name == binding_option && !parse_subnet_address(value + "/24"))
      in.fatal("Options", "has " + name + "=" + value + "; write an IPv4 address");
    if (!name.starts_with("com.docker.network.")) continue;
    if ((name.ends_with(".enable_ip_masquerade") && !is_true_option(value)) ||
        (name.ends_with(".inhibit_ipv4") && is_true_option(value)) ||
        (name.ends_with(".gateway_mode_ipv4") && value != "nat") ||
        (name.ends_with(".container_iface_prefix") && value != "eth") ||
        name.ends_with(".host_ipv4"))
      in.fatal("Options", "has " + name + "=" + value +
                              ", which is not supported; an internal network has no way out");
  }
}

Result<void> check_isolation(const Scope& scope, const std::string& network) {
  const auto agents = scope.client.agent_api().list().get();
  if (!agents) return agents.error();
  for (const AgentInfo& agent : *agents) {
    if (agent.state == AgentPresence::gone || !agent.subnet.empty()) continue;
    return Error{Errc::unsupported, "the network " + network + " has enable_icc=false, but " +
                                        agent.hostname +
                                        " cannot isolate containers; `cluster agents --features` "
                                        "says why it lacks network.address"};
  }
  return {};
}

StoredObject new_network(const std::string& id, const std::string& name, const std::string& driver,
                         WallTime at) {
  return {
      .kind = "network",
      .id = id,
      .name = name,
      .json = {{"Name", name},
               {"Id", id},
               {"Created", time_text(at)},
               {"Scope", driver == "overlay" ? "swarm" : "local"},
               {"Driver", driver},
               {"EnableIPv6", false},
               {"IPAM", {{"Driver", "default"}, {"Options", nullptr}, {"Config", Json::array()}}},
               {"Internal", false},
               {"Attachable", false},
               {"Ingress", false},
               {"ConfigOnly", false},
               {"ConfigFrom", {{"Network", ""}}},
               {"Containers", Json::object()},
               {"Options", Json::object()},
               {"Labels", Json::object()}}};
}

std::vector<StoredObject> predefined_networks() {
  std::vector<StoredObject> all;
  for (const std::string name : {"bridge", "host", "none"})
    all.push_back(new_network(sha256_hex(name), name, name == "none" ? "null" : name, {}));
  return all;
}

Result<StoredObject> select_network(const Scope& scope, const std::string& name) {
  for (StoredObject& one : predefined_networks()) {
    if (name == one.name || name == one.id || name.empty() || name == "default")
      return std::move(one);
  }
  return select_object(list_networks(scope), "network", name);
}

Result<Reply> get_networks(Request& request) {
  const auto filters =
      Filters::parse(request.query, {"dangling", "driver", "id", "label", "name", "scope", "type"});
  if (!filters) return filters.error();
  auto networks = list_networks(request);
  if (!networks) return networks.error();
  if (const auto done = filter_dangling(request, *filters, *networks); !done) return done.error();
  Json list = Json::array();
  for (const StoredObject& one : *networks) {
    if (filters->any("name",
                     [&](const std::string& part) {
                       return TextPattern(".*(" + part + ").*").matches(one.name);
                     }) &&
        filters->any("id",
                     [&](const std::string& part) { return one.id.find(part) != part.npos; }) &&
        filters->match_labels(map_in(one.json, "Labels")) &&
        filters->equals("driver", text_in(one.json, "Driver")) &&
        filters->equals("scope", text_in(one.json, "Scope")) &&
        filters->equals("type", one.revision == 0 ? "builtin" : "custom"))
      list.push_back(one.json);
  }
  return json_reply(list);
}

Result<Reply> inspect_network(Request& request) {
  auto network = select_network(request, request.name);
  if (!network) return network.error();
  if (const std::string scope = query_text(request.query, "scope");
      !scope.empty() && scope != text_in(network->json, "Scope"))
    return Error{Errc::not_found, "network " + request.name + " not found"};
  const auto containers = list_containers(request);
  if (!containers) return containers.error();
  for (const Container& one : *containers) {
    if (!one.is_running() ||
        std::ranges::count(one.networks, network->id, &ContainerNetwork::id) == 0)
      continue;
    network->json["Containers"][one.id] = {
        {"Name", one.name},
        {"EndpointID", one.id},
        {"MacAddress", one.mac_address},
        {"IPv4Address", one.address.empty() ? "" : one.address + "/32"},
        {"IPv6Address", ""}};
  }
  return json_reply(network->json);
}

Result<Reply> create_network(Request& request) {
  Findings findings;
  ObjectReader in(request.body, "", findings);
  const std::string name = in.text("Name");
  const std::string driver = in.text("Driver").empty() ? "bridge" : in.text("Driver");
  if (has_word("bridge host none default", name))
    return Error{Errc::permission, name + " is a pre-defined network and cannot be created"};
  if (driver != "bridge" && driver != "overlay")
    in.fatal("Driver", "is " + driver + "; write bridge or overlay");
  StoredObject network =
      new_network(driver == "overlay" ? new_swarm_id() : random_id(), name, driver, wall_now());
  for (const char* flag : {"Internal", "Attachable"}) network.json[flag] = in.truth(flag, false);
  for (const char* map : {"Labels", "Options"}) network.json[map] = in.map(map);
  if (in.text("Scope") == "swarm") network.json["Scope"] = "swarm";
  check_network_options(in);
  if (in.truth("EnableIPv6", false))
    in.fatal("EnableIPv6", "must be false: containers have only IPv4 addresses");
  if (!in.truth("EnableIPv4", true)) in.fatal("EnableIPv4", "must be true");
  ObjectReader addresses(in, "IPAM");
  if (const std::string ipam = addresses.text("Driver"); !ipam.empty() && ipam != "default")
    addresses.fatal("Driver", "is " + ipam + "; write default");
  if (addresses.has("Options")) network.json["IPAM"]["Options"] = addresses.map("Options");
  addresses.each("Config", [&](const Json& pool, const std::string&) {
    Json& shown = network.json["IPAM"]["Config"].emplace_back(Json::object());
    for (const auto& item : pool.items()) {
      if (is_really_set(item.value())) shown[item.key()] = item.value();
    }
  });
  warn_if_set(addresses, {"Config", "Options"});
  in.finish();
  const auto warnings = warnings_of(request.body, findings);
  if (!warnings) return warnings.error();
  if (const auto stored = store_object(request, network); !stored) return stored.error();
  const std::string warning = fmt::to_string(fmt::join(*warnings, "; "));
  return json_reply({{"Id", network.id}, {"Warning", warning}}, 201);
}

Result<Reply> remove_network(Request& request) {
  const auto network = select_network(request, request.name);
  if (!network) return network.error();
  if (network->revision == 0)
    return Error{Errc::permission,
                 network->name + " is a pre-defined network and cannot be removed"};
  auto done = check_unused(find_object_users(request), *network);
  if (done) done = erase_object(request, *network);
  if (!done) return done.error();
  return empty_reply();
}

Result<Reply> prune_networks(Request& request) {
  const auto filters = Filters::parse(request.query, {"label", "label!", "until"});
  if (!filters) return filters.error();
  const auto until = filters->until(wall_now());
  if (!until) return until.error();
  const auto networks = list_objects(request, "network");
  if (!networks) return networks.error();
  const auto users = find_object_users(request);
  if (!users) return users.error();
  Json deleted = Json::array();
  for (const StoredObject& one : *networks) {
    if (!check_unused(users, one) || !filters->match_labels(map_in(one.json, "Labels")) ||
        text_in(one.json, "Created") > time_text(std::min(*until, wall_now())))
      continue;
    if (const auto erased = erase_object(request, one); !erased) return erased.error();
    deleted.push_back(one.name);
  }
  return json_reply({{"NetworksDeleted", deleted}});
}

}  // namespace

Result<std::vector<StoredObject>> list_networks(const Scope& scope) {
  auto all = list_objects(scope, "network");
  if (!all) return all;
  for (StoredObject& one : predefined_networks()) all->push_back(std::move(one));
  // Tasks with published ports are shown in this network. A user's network may have its name.
  if (std::ranges::count(*all, "ingress", &StoredObject::name) == 0)
    all->emplace_back(new_network(sha256_hex("ingress"), "ingress", "overlay", {}))
        .json["Ingress"] = true;
  return all;
}

Result<NetworkAttachment> find_network(const Scope& scope, const std::string& name) {
  const auto network = select_network(scope, name);
  if (!network) return network.error();
  Labels options = map_in(network->json, "Options");
  const bool is_isolated = text_in(network->json, "Driver") == "bridge" &&
                           options.contains(icc_option) && !is_true_option(options[icc_option]);
  if (auto possible = is_isolated ? check_isolation(scope, network->name) : Result<void>();
      !possible)
    return possible.error();
  return NetworkAttachment{
      .id = network->id,
      .name = network->name,
      .is_internal = field_in(network->json, "Internal") == true,
      .is_isolated = is_isolated,
      .binding = options[binding_option],
      .has_subnets = is_really_set(field_in(field_in(network->json, "IPAM"), "Config"))};
}

Routes network_routes() {
  return {{"GET", "/networks", get_networks},          {"GET", "/networks/", get_networks},
          {"GET", "/networks/*", inspect_network},     {"POST", "/networks/create", create_network},
          {"POST", "/networks/prune", prune_networks}, {"DELETE", "/networks/*", remove_network}};
}

}  // namespace cluster::docker
