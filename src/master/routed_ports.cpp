#include "master/routed_ports.hpp"

#include <set>
#include <string>
#include <variant>

#include "api/model/service.hpp"
#include "master/state/document_index.hpp"
#include "master/state/teams.hpp"

namespace cluster::master {
namespace {

// Earlier versions count too, because a rollback opens their ports again.
IndexTerms routed_port_terms(const ServiceRecord& service) {
  std::set<std::string> terms;
  for (const ServiceVersion& version : service.versions) {
    for (const ExposeSettings& route : ingress_routes(version.settings)) {
      if (route.tcp != 0) terms.insert(number_term(route.tcp));
    }
  }
  return {terms.begin(), terms.end()};
}
constexpr DocumentIndex<documents::services, routed_port_terms> services_by_tcp_port{
    "services by TCP port"};

}  // namespace

Resources routed_ports(const ClusterState& state, Interval within) {
  return ports_in_terms(services_by_tcp_port.terms(state), within);
}

Resources withheld_ports(const ClusterState& state, const Resources& among) {
  if (services_by_tcp_port.terms(state).empty()) return {};
  Resources routed;
  for (const auto& [name, value] : among.values()) {
    const auto* ranges = std::get_if<Ranges>(&value);
    if (ranges == nullptr || name != "ports") continue;
    for (const Interval& range : *ranges) routed += routed_ports(state, range);
  }
  if (routed.empty() || !registry::has_teams(state)) return {};
  return routed;
}

}  // namespace cluster::master
