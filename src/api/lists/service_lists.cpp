#include "api/lists/service_lists.hpp"

#include <utility>

#include "api/lists/lists.hpp"
#include "api/lists/reach.hpp"
#include "cluster/client/listings.hpp"

namespace cluster::operators {
namespace {

// Without the versions, whose settings may be large.
ServiceInfo service_summary(const wire::ServiceRow& row) {
  const ServiceRecord& service = row.record;
  ServiceInfo info{.name = service.name,
                   .revision = row.revision,
                   .version = service.current,
                   .instances = service.instances,
                   .counts = row.counts,
                   .role = row.standing.role,
                   .task_class = row.standing.task_class,
                   .priority = row.standing.priority,
                   .deployment = service.deployment,
                   .is_stopping = service.is_stopping};
  info.restarts = row.restarts;
  info.problem = row.problem;
  for (const VersionCount& count : row.counts) {
    info.running += count.running;
    info.ready += count.ready;
  }
  for (const ExposeSettings& route : ingress_routes(service)) {
    for (std::string& place : outside_places(route)) info.exposed.push_back(std::move(place));
  }
  return info;
}

}  // namespace

ServiceInfo info_of(wire::ServiceRow row) {
  ServiceInfo info = service_summary(row);
  info.versions = std::move(row.record.versions);
  return info;
}

std::vector<InstanceInfo> instances_in(const wire::InstanceRows& instances) {
  std::vector<InstanceInfo> all;
  all.reserve(instances.rows.size());
  for (const wire::InstanceRow& row : instances.rows) {
    all.push_back({.service = row.service,
                   .version = row.version,
                   .job = row.job,
                   .task = row.task,
                   .agent = row.agent,
                   .hostname = row.hostname,
                   .address = row.address,
                   .is_ready = row.is_ready,
                   .index = row.index,
                   .allow_from = row.allow_from});
    for (const wire::InstancePort& port : row.ports)
      all.back().ports.push_back({port.name, port.port, port.protocol, port.service_port});
  }
  return all;
}

Listing list_of(const wire::ServiceRows& services, WallTime now) {
  std::vector<ServiceInfo> rows;
  for (const wire::ServiceRow& row : services.rows) {
    ServiceInfo& info = rows.emplace_back(service_summary(row));
    if (row.record.versions.empty()) continue;
    // The list shows only this setting.
    info.versions.emplace_back().settings.depends_on =
        row.record.versions.back().settings.depends_on;
  }
  return cluster::list_of(rows, now);
}

Listing versions_of(const ServiceRecord& service, WallTime now) {
  return cluster::versions_of(info_of(wire::ServiceRow{.record = service}), now);
}

}  // namespace cluster::operators
