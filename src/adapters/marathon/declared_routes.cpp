#include "adapters/marathon/declared_routes.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "api/model/service.hpp"
#include "base/text/parse.hpp"
#include "cluster/text.hpp"

namespace cluster::marathon {
namespace {

// Converts a text to the type of its key. The parser of job files rejects what does not fit.
Json typed_route_value(const std::string& key, const std::string& text) {
  const std::set<std::string> lists{"host", "groups", "allow_addresses", "share_with"};
  if (key == "path" || key.starts_with("tls_")) return text;
  if (key != "auth" && !lists.contains(key)) {
    if (text == "true" || text == "false") return text == "true";
    const auto number = parse_whole_number(text, 0, UINT32_MAX);
    return number ? Json(*number) : Json(text);
  }
  Json all;
  for (const std::string& part : split<std::string>(text, ",")) {
    const std::string item(without_spaces(part));
    if (key == "auth") {
      const std::size_t colon = item.find(':');
      all[item.substr(0, colon)] = colon == item.npos ? "" : item.substr(colon + 1);
    } else {
      all.push_back(item);
    }
  }
  return all;
}

// Returns the value for `ExposeSettings::port`. It declares and names the port if necessary.
Result<std::string> declare_route_port(const Json& wanted, NetworkSettings& network) {
  std::vector<PortMapping>& ports = network.ports;
  const bool is_number = wanted.is_number_integer() && wanted >= 1 && wanted <= UINT16_MAX;
  auto port = std::ranges::find_if(ports, [&](const PortMapping& one) {
    return one.protocol == "tcp" &&
           (wanted.is_null() || wanted == one.port || (!one.name.empty() && wanted == one.name));
  });
  if (port == ports.end() && is_number)
    port = ports.insert(port, PortMapping{.port = wanted.get<std::uint16_t>()});
  if (port == ports.end())
    return Error{Errc::invalid_argument,
                 "expose.port must be the number of the TCP port on which the container listens"};
  // A new name replaces the instances, so the first port gets none. The host's network sorts them.
  const bool is_default = port == ports.begin() && network.mode != NetworkMode::host;
  if (port->name.empty() && !is_default) port->name = "tcp" + std::to_string(port->port);
  return port->name;
}

Result<ExposeSettings> parse_declared_route(Json fields, NetworkSettings& network) {
  if (!fields.is_object())
    return Error{Errc::invalid_argument,
                 "write an object such as {host: shop.example.org, port: 80}"};
  if (network.mode == NetworkMode::none)
    return Error{Errc::invalid_argument, "the service has no network"};
  for (auto field = fields.begin(); field != fields.end(); ++field) {
    if (field->is_string()) *field = typed_route_value(field.key(), field->get<std::string>());
  }
  for (const auto& [key, value] : fields.items()) {
    if (value.is_null()) return Error{Errc::invalid_argument, "expose." + key + " has no value"};
  }
  const Json wanted = fields["port"];
  fields.erase("port");
  auto parsed = parse_service_settings(printed(Json{{"expose", fields}}));
  if (!parsed) return std::move(parsed).error();
  ExposeSettings route = parsed->expose.value_or(ExposeSettings());
  if (std::string problem = problem_of(route); !problem.empty())
    return Error{Errc::invalid_argument, std::move(problem)};
  auto port = declare_route_port(wanted, network);
  if (!port) return std::move(port).error();
  route.port = *std::move(port);
  return route;
}

}  // namespace

void DeclaredRoutes::read(const Json& route_or_list, const std::string& place) const {
  const auto add = [this](const Json& fields, const std::string& at) {
    auto route = parse_declared_route(fields, network);
    if (route) return add_ingress_route(service, *std::move(route));
    findings.push_back(fatal_finding(at, "has an invalid route: " + route.error().context));
  };
  if (!route_or_list.is_array()) return add(route_or_list, place);
  for (std::size_t i = 0; i < route_or_list.size(); ++i) add(route_or_list[i], pointer(place, i));
}

bool DeclaredRoutes::read_labels(const Json& labels, const std::string& place) const {
  constexpr std::string_view prefix = "cluster.expose.";
  std::map<std::string, Json> routes;
  for (const auto& [label, value] : labels.items()) {
    if (label == "cluster.expose")
      findings.push_back(
          fatal_finding(place, "has cluster.expose; add a key, as in cluster.expose.host"));
    if (!label.starts_with(prefix)) continue;
    const std::size_t dot = label.rfind('.');
    routes[label.substr(0, dot)][label.substr(dot + 1)] = value;
  }
  for (const auto& [name, fields] : routes) read(fields, place);
  return !routes.empty();
}

void read_container_labels(ObjectReader& container) {
  for (const auto& [label, value] : container.map("Labels")) {
    if (label.starts_with("cluster.expose."))
      return container.note("Labels",
                            "declare no route for a container; use `cluster deploy`, or the labels "
                            "of a Swarm service (deploy.labels)");
  }
}

}  // namespace cluster::marathon
