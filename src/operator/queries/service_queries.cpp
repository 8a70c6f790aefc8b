#include "operator/queries/service_queries.hpp"

#include "operator/queries/standing.hpp"
#include "registry/state/access_objects.hpp"

namespace cluster::operators {
namespace {

std::vector<VolumeHome> unassigned_volumes(const master::LiveView& live) {
  constexpr std::size_t listed_max = 1000;
  std::vector<VolumeHome> found;
  for (const auto& [agent, report] : live.volumes) {
    for (const auto& [name, copy] : report->copies) {
      if (!copy.exists || !copy.identity.role.empty() || copy.identity.superseded_by != 0) continue;
      if (found.size() == listed_max) return found;
      found.push_back({.volume = name, .agent = agent.value()});
    }
  }
  return found;
}

}  // namespace

wire::ServiceRows service_rows(const View& view, const wire::GetServices& request,
                               const registry::CallerRights& rights) {
  wire::ServiceRows response;
  if (request.volumes && request.name.empty() && rights.allows(Right::agents, {})) {
    response.unassigned = unassigned_volumes(view.live);
  }
  for (const auto& [name, document] : view.state.documents) {
    if (const auto owner = request.volumes ? service_of_volumes(name) : std::nullopt) {
      if (!rights.allows(Right::view, registry::object_of(JobId(*owner)))) continue;
      auto volumes = parse_service_volumes(document.value.view());
      if (volumes) response.volumes.push_back(*std::move(volumes));
      continue;
    }
    const auto service = service_of_document(name);
    if (!service || (!request.name.empty() && request.name != *service)) continue;
    auto record = parse_service_record(document.value.view());
    if (!record || !rights.allows(Right::view, registry::object_of(view.state, *record))) continue;
    wire::ServiceRow row{.record = *std::move(record), .revision = document.revision};
    row.standing = standing_of(view.state, row.record);
    row.restarts = registry::restarts_of(view.state, row.record);
    const auto counts = view.services.find(*service);
    if (counts != view.services.end()) row.counts = counts->second;
    response.rows.push_back(std::move(row));
  }
  return response;
}

}  // namespace cluster::operators
