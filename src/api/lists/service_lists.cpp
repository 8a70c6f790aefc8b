#include "api/lists/service_lists.hpp"

#include <algorithm>
#include <utility>

#include "api/lists/json/json_parts.hpp"
#include "api/lists/reach.hpp"
#include "api/lists/work_cells.hpp"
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

namespace cluster {
namespace {

// Returns the services that this one depends on.
operators::Json services_before(const ServiceInfo& service) {
  return service.versions.empty() ? operators::Json::array()
                                  : operators::Json(service.versions.back().settings.depends_on);
}

operators::Json count_json(const VersionCount& count) {
  return {{"version", count.version}, {"wanted", count.wanted},       {"running", count.running},
          {"ready", count.ready},     {"completed", count.completed}, {"failed", count.failed}};
}

std::string service_message(const ServiceInfo& service) {
  std::string text = service.deployment ? service.deployment->message : "";
  const auto add = [&](std::uint32_t count, const char* what) {
    if (count > 0) text += (text.empty() ? "" : "; ") + std::to_string(count) + what;
  };
  for (const VersionCount& count : service.counts) {
    add(count.completed, " completed");
    add(count.failed, " failed");
  }
  return text;
}

}  // namespace

Listing list_of(const std::vector<ServiceInfo>& services, WallTime now) {
  work_cells::StandingColumns columns;
  for (const ServiceInfo& service : services) columns.add(service);
  const bool has_restarts =
      std::ranges::any_of(services, [](const ServiceInfo& one) { return one.restarts > 0; });
  Listing list({{"name", "SERVICE"},
                columns.role(),
                columns.task_class(),
                columns.priority(),
                {"version", "VERSION"},
                {"instances", "WANTED"},
                {"running", "RUNNING"},
                {"ready", "READY"},
                {"restarts", has_restarts ? "RESTARTS" : ""},
                {"deployment", "DEPLOYMENT"},
                {"since", "SINCE"},
                {"message", "MESSAGE"},
                {"next", ""},
                {"counts", ""},
                {"exposed", ""},
                {"depends_on", ""}});
  for (const ServiceInfo& service : services) {
    const std::optional<ServiceDeployment>& deployment = service.deployment;
    const bool is_active = deployment && !has_ended(deployment->state);
    // No version serves before the first deployment has succeeded.
    std::string version = service.version == 0 ? "" : std::to_string(service.version);
    if (is_active) version += (version.empty() ? "" : " -> ") + std::to_string(deployment->to);
    list.add({service.name, service.role, work_cells::text_or_none(service.task_class),
              operators::number_cell(service.priority),
              Cell::number(service.version, version.empty() ? "-" : version),
              Cell::number(service.instances), Cell::number(service.running),
              Cell::number(service.ready), operators::number_cell(service.restarts),
              service.is_stopping ? Cell("removing")
              : deployment        ? Cell(std::string(to_string(deployment->state)))
                                  : Cell::none(),
              deployment ? operators::time_cell(
                               is_active ? deployment->started_at : deployment->ended_at, now)
                         : Cell::none(),
              service_message(service), is_active ? Cell::number(deployment->to) : Cell::none(),
              Cell::structure(operators::text_of(operators::list_json(service.counts, count_json))),
              Cell::structure(operators::text_of(operators::Json(service.exposed))),
              Cell::structure(operators::text_of(services_before(service)))});
  }
  return list;
}

Listing versions_of(const ServiceInfo& service, WallTime now) {
  Listing list({{"version", "VERSION"},
                {"state", "STATE"},
                {"job", "JOB"},
                {"deployed", "DEPLOYED"},
                {"by", "BY"},
                {"images", "IMAGES"}});
  for (const ServiceVersion& version : service.versions) {
    std::string images;
    for (const auto& [name, digest] : version.images) {
      images += (images.empty() ? "" : " ") + name + "@" + digest;
    }
    const bool is_next = service.deployment && !has_ended(service.deployment->state) &&
                         service.deployment->to == version.number;
    list.add({Cell::number(version.number),
              version.number == service.version ? "current"
              : is_next                         ? "being deployed"
                                                : std::string(to_string(version.outcome)),
              version.job, operators::time_cell(version.deployed_at, now), version.by, images});
  }
  return list;
}

}  // namespace cluster
