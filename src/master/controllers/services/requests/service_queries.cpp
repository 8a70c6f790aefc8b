#include "master/controllers/services/requests/service_queries.hpp"

#include "api/model/hidden_values.hpp"
#include "api/wire/search_messages.hpp"
#include "master/history/trouble.hpp"
#include "master/operator/queries/service_standing.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/project_gate.hpp"
#include "master/state/volume_access.hpp"
#include "master/state/volume_sets.hpp"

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

// Describes one set of each evacuated agent, and prefers one with a problem.
std::map<std::string, std::string> leaving_volumes(const View& view, bool may_name) {
  std::map<std::string, std::string> found;
  for (const auto& [id, agent] : view.state.agents) {
    if (agent.service == AgentRecord::Service::active) continue;
    const EvacuationRecord* record =
        documents::evacuations.find(view.state, id.value()).understood();
    if (!record) {
      if (registry::moves_volume_sets(&agent)) found[id.value()] = "its volumes are not listed yet";
      continue;
    }
    if (record->sets.empty() && registry::moves_volume_sets(&agent) &&
        !view.live.volumes.contains(id))
      found[id.value()] =
          "its volumes are unknown; start it, declare it gone, or drain with --force";
    for (const VolumeSet& set : record->sets) {
      if (found.contains(id.value()) && set.problem.empty()) continue;
      found[id.value()] = may_name ? progress_of(set) : "volumes have yet to move";
    }
  }
  return found;
}

}  // namespace

wire::ServiceRows service_rows(const View& view, const wire::GetServices& request,
                               const registry::CallerRights& rights) {
  wire::ServiceRows response;
  if (request.volumes && request.name.empty())
    response.leaving = leaving_volumes(view, rights.allows(Right::agents, {}));
  if (request.volumes && request.name.empty() && rights.allows(Right::agents, {})) {
    response.unassigned = unassigned_volumes(view.live);
  }
  if (request.volumes) {
    for (const auto& volumes : documents::volumes.all(view.state)) {
      if (rights.allows(Right::view, registry::object_of_volumes(view.state, *volumes)))
        response.volumes.push_back(*volumes);
    }
  }
  std::size_t size = 0;
  for (const auto& record : documents::services.all(view.state, request.name)) {
    const std::string& service = record.key();
    if (!request.name.empty() && request.name != service) continue;
    if (service < request.first) continue;
    if (!request.project.empty() && !is_in_project(request.project, service)) continue;
    const AccessObject object = registry::object_of(view.state, *record);
    if (!rights.allows(Right::view, object)) continue;
    if (size >= wire::list_page_size) {
      response.next = service;
      break;
    }
    constexpr std::size_t size_beside_record = 500;
    if (request.paged)
      size +=
          view.state.documents.get(document_of_service(service))->value.size() + size_beside_record;
    wire::ServiceRow row{.record = *record, .revision = record.revision()};
    if (!rights.allows(Right::exec, object)) {
      for (ServiceVersion& version : row.record.versions) hide_values(version.settings);
    }
    if (row.record.deployment && registry::is_fenced(view.state, service))
      row.record.deployment->message = registry::migration_notice(project_of_name(service));
    row.standing = standing_of(view.state, row.record);
    row.restarts = registry::restarts_of(view.state, row.record);
    row.problem = trouble::crash_loop_of(view.state, row.record);
    const auto counts = view.services.find(service);
    if (counts != view.services.end()) row.counts = counts->second;
    response.rows.push_back(std::move(row));
  }
  return response;
}

}  // namespace cluster::operators
