#include "adapters/marathon/service_ports.hpp"

#include <vector>

#include "adapters/marathon/pages.hpp"
#include "cluster/project_names.hpp"
#include "formats/marathon_records/marathon_records.hpp"

namespace cluster::marathon {
namespace {

constexpr std::uint32_t service_port_first = 10'000;
constexpr std::uint32_t service_port_last = 20'000;

// Calls `f(port)` with the service port of each port of an app.
template <class F>
void for_each_service_port(Json& definition, F f) {
  const auto in_list = [&](Json& of, const char* list, const char* field) {
    if (!of.is_object() || !of.contains(list) || !of[list].is_array()) return;
    for (Json& one : of[list]) {
      if (one.is_object()) f(one[field]);
      if (one.is_number()) f(one);
    }
  };
  in_list(definition, "portDefinitions", "port");
  in_list(definition, "ports", "");
  if (!definition.contains("container")) return;
  in_list(definition["container"], "portMappings", "servicePort");
  Json& container = definition["container"];
  if (container.is_object() && container.contains("docker")) {
    in_list(container["docker"], "portMappings", "servicePort");
  }
}

bool is_free_port(const Json& port) { return port.is_null() || port == 0; }

// All ports before `next` are taken.
std::uint32_t next_free_port(std::set<std::uint32_t>& taken, std::uint32_t next) {
  for (auto at = taken.lower_bound(next);
       at != taken.end() && *at == next && next < service_port_last; ++at)
    ++next;
  taken.insert(next);
  return next;
}

}  // namespace

void assign_service_ports(const App* current, std::set<std::uint32_t>& taken, Json& definition) {
  if (current != nullptr && current->is_foreign) return;
  if (definition.value("requirePorts", Json(false)) == true) return;  // They are real ports.
  if (!definition.contains("portDefinitions") && !definition.contains("ports") &&
      !definition.contains("container") && !definition.contains("networks")) {
    definition["portDefinitions"] =
        Json::array({{{"name", "default"}, {"port", 0}, {"protocol", "tcp"}}});
  }
  bool is_complete = true;
  for_each_service_port(definition, [&](Json& port) { is_complete &= !is_free_port(port); });
  if (is_complete) return;
  const std::vector<std::uint32_t> own =
      current == nullptr ? std::vector<std::uint32_t>() : service_ports(current->definition);
  std::set<std::uint32_t> chosen;
  for_each_service_port(definition, [&](const Json& port) {
    if (port.is_number_unsigned()) chosen.insert(port.get<std::uint32_t>());
  });
  std::size_t index = 0;
  std::uint32_t latest = service_port_first;
  for_each_service_port(definition, [&](Json& port) {
    const std::size_t at = index++;
    if (!is_free_port(port)) return;
    const bool has_own = at < own.size() && own[at] != 0 && chosen.insert(own[at]).second;
    if (!has_own) latest = next_free_port(taken, latest);
    port = has_own ? own[at] : latest;
  });
}

std::set<std::uint32_t> service_ports_elsewhere(const Reading& reading) {
  std::set<std::uint32_t> ports;
  for (const auto& service : documents::services.all(reading.view().state)) {
    if (is_in_project(reading.scope().project, service->name) || service->versions.empty())
      continue;
    const Json definition = definition_of(service->versions.back(), app_note);
    if (!definition.is_object()) continue;
    for (const std::uint32_t port : service_ports(definition)) ports.insert(port);
  }
  return ports;
}

std::set<std::uint32_t> assigned_ports_of(const App* current) {
  if (current == nullptr || current->is_foreign) return {};
  const Json note = current_ports_note(*current);
  std::set<std::uint32_t> ports;
  for (const Json& port : note["ports"]) {
    if (port.is_number_unsigned()) ports.insert(port.get<std::uint32_t>());
  }
  return ports;
}

}  // namespace cluster::marathon
