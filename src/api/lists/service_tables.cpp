// The field tables of services, their versions and their deployments.
#include "api/lists/json/object_json.hpp"
#include "api/lists/service_lists.hpp"
#include "api/lists/tables.hpp"
#include "api/model/service.hpp"
#include "base/field_json.hpp"
#include "base/reasons/sentences.hpp"

namespace cluster::operators {

struct ShownService {
  ServiceInfo info;
  const ServiceRecord& record;
};

namespace {

struct ShownVersion {
  const ServiceInfo& service;
  const ServiceVersion& version;
};

struct ShownDeployment : ServiceDeployment {
  std::size_t batches;
};

std::string service_message(const ServiceInfo& service) {
  std::string text = service.deployment ? service.deployment->message : "";
  if (text.empty()) text = service.problem;
  const auto add = [&](std::uint32_t count, const char* what) {
    if (count > 0) text += (text.empty() ? "" : "; ") + std::to_string(count) + what;
  };
  for (const VersionCount& count : service.counts) {
    add(count.completed, " completed");
    add(count.failed, " failed");
  }
  return text;
}

std::optional<std::uint32_t> version_being_deployed(const ServiceInfo& service) {
  if (!service.deployment || has_ended(service.deployment->state)) return std::nullopt;
  return service.deployment->to;
}

WithText<std::uint32_t> shown_current_version(const ServiceInfo& service) {
  // No version serves before the first deployment has succeeded.
  std::string text = service.version == 0 ? "" : std::to_string(service.version);
  if (const auto next = version_being_deployed(service))
    text += (text.empty() ? "" : " -> ") + std::to_string(*next);
  return {service.version, text.empty() ? "-" : text};
}

std::optional<std::string_view> shown_deployment_state(const ServiceInfo& service) {
  if (service.is_stopping) return "removing";
  if (!service.deployment) return std::nullopt;
  return to_string(service.deployment->state);
}

std::optional<WithText<WallTime>> deployment_age(const ServiceInfo& service, WallTime now) {
  if (!service.deployment) return std::nullopt;
  const ServiceDeployment& latest = *service.deployment;
  return with_age(has_ended(latest.state) ? latest.ended_at : latest.started_at, now);
}

std::optional<ShownDeployment> shown_deployment(const ShownService& service) {
  if (!service.record.deployment) return std::nullopt;
  const ServiceVersion* version = find_version(service.record, service.record.deployment->to);
  return ShownDeployment{*service.record.deployment,
                         version == nullptr ? 1 : version->settings.deployment.batches.size() + 1};
}

std::vector<ShownVersion> shown_versions(const ServiceInfo& service) {
  std::vector<ShownVersion> rows;
  for (const ServiceVersion& version : service.versions) rows.push_back({service, version});
  return rows;
}

std::string shown_version_state(const ShownVersion& row) {
  if (row.version.number == row.service.version) return "current";
  if (version_being_deployed(row.service) == row.version.number) return "being deployed";
  return std::string(to_string(row.version.outcome));
}

std::string pinned_images_text(const ShownVersion& row) {
  std::string images;
  for (const auto& [name, digest] : row.version.images)
    images += (images.empty() ? "" : " ") + name + "@" + digest;
  return images;
}

const FieldTable<VersionCount>& version_count_table() {
  using Row = VersionCount;
  static const auto& table = *new FieldTable<Row>("VersionCount", "",
                                                  {{"version", &Row::version},
                                                   {"wanted", &Row::wanted},
                                                   {"running", &Row::running},
                                                   {"ready", &Row::ready},
                                                   {"completed", &Row::completed},
                                                   {"failed", &Row::failed}});
  return table;
}

const FieldTable<ShownVersion>& version_row_table() {
  using Row = ShownVersion;
  static const auto& table = *new FieldTable<Row>{
      {"version", [](const Row& row) { return row.version.number; }, "VERSION"},
      {"state", shown_version_state, "STATE"},
      {"job", [](const Row& row) { return row.version.job; }, "JOB"},
      {"deployed",
       [](const Row& row, WallTime now) { return with_age(row.version.deployed_at, now); },
       "DEPLOYED"},
      {"by", [](const Row& row) { return row.version.by; }, "BY"},
      {"images", pinned_images_text, "IMAGES"}};
  return table;
}

const FieldTable<ShownVersion>& version_details_table() {
  using Row = ShownVersion;
  static const auto& table = *new FieldTable<Row>(
      "VersionDetails", "A version of a service. `settings` has the keys of job files.",
      {{version_row_table()},
       {"deployed",
        [](const Row& row) {
          return null_unless(row.version.deployed_at != WallTime(), row.version.deployed_at);
        }},
       {"images",
        [](const Row& row) {
          return RawJson{printed(row.version.images.empty() ? Json("") : Json(row.version.images))};
        },
        SchemaType{"string|{string}"}},
       {"outcome", [](const Row& row) { return to_string(row.version.outcome); }},
       {"settings", [](const Row& row) { return RawJson{to_json(row.version.settings)}; }}});
  return table;
}

const FieldTable<ShownDeployment>& deployment_table() {
  using Row = ShownDeployment;
  static const auto& table =
      *new FieldTable<Row>("DeploymentDetails", "The latest deployment of a service.",
                           {{"from", &Row::from},
                            {"to", &Row::to},
                            {"state", &Row::state},
                            {"has_ended", [](const Row& row) { return has_ended(row.state); }},
                            {"waits_for", &Row::waits_for},
                            {"batch", [](const Row& row) { return row.batch + 1; }},
                            {"batches", &Row::batches},
                            {"started", or_null(&Row::started_at)},
                            {"since", or_null(&Row::state_since)},
                            {"ended", or_null(&Row::ended_at)},
                            {"message", &Row::message}});
  return table;
}

const FieldTable<ScalingDecision>& scaling_event_table() {
  using Row = ScalingDecision;
  static const auto& table = *new FieldTable<Row>(
      "ScalingEvent", "A decision of the autoscaler.",
      {{"at", or_null(&Row::at)},
       {"from", &Row::from},
       {"to", &Row::to},
       {"why", &Row::why},
       {"cause",
        [](const Row& row) { return std::string(word_of(reasons::cause_of_scaling(row))); }}});
  return table;
}

// Leaves out what follows from other rows of the state.
const FieldTable<ShownService>& stored_service_table() {
  using Row = ShownService;
  static const auto& table = *new FieldTable<Row>{
      {service_details_table(),
       std::identity(),
       {"running", "ready", "counts", "role", "class", "priority", "revision"}}};
  return table;
}

}  // namespace

const FieldTable<ServiceInfo>& service_row_table() {
  using Row = ServiceInfo;
  static const auto& table = *new FieldTable<Row>(
      "ServiceRow", "A service. `next` is the version that is being deployed.",
      {{"name", &Row::name, "SERVICE"},
       {standing_table<Row>()},
       {"version", shown_current_version, "VERSION"},
       {"instances", &Row::instances, "WANTED"},
       {"running", &Row::running, "RUNNING"},
       {"ready", &Row::ready, "READY"},
       {"restarts", &Row::restarts,
        HeadingIfAny("RESTARTS", [](const Row& row) { return row.restarts > 0; })},
       {"deployment", shown_deployment_state, "DEPLOYMENT"},
       {"since", deployment_age, "SINCE"},
       {"message", service_message, "MESSAGE"},
       {"problem", &Row::problem, omit_empty, SchemaType{"string|null"}},
       {"next", version_being_deployed},
       {"counts", &Row::counts, version_count_table()},
       {"exposed", &Row::exposed},
       {"depends_on", [](const Row& row) {
          return row.versions.empty() ? std::vector<std::string>()
                                      : row.versions.back().settings.depends_on;
        }}});
  return table;
}

const FieldTable<ShownService>& service_details_table() {
  using Row = ShownService;
  static const auto& table = *new FieldTable<Row>(
      "ServiceDetails", "A service with its history.",
      {{service_row_table(), &Row::info},
       {"deployment", shown_deployment, deployment_table()},
       {"is_stopping", [](const Row& row) { return row.record.is_stopping; }},
       // Masters of this version cannot change such a service.
       {"is_newer", [](const Row& row) { return !row.record.newer.empty(); }},
       {"versions", [](const Row& row) { return shown_versions(row.info); },
        version_details_table()},
       {"decisions", [](const Row& row) { return row.record.decisions; }, scaling_event_table()},
       {"revision", [](const Row& row) { return row.info.revision; }}});
  return table;
}

Json json_of(const wire::ServiceRow& service) {
  return json_from<Json>(service_details_table().json({info_of(service), service.record}));
}

Json json_of(const ServiceRecord& service) {
  return json_from<Json>(
      stored_service_table().json({info_of(wire::ServiceRow{.record = service}), service}));
}

}  // namespace cluster::operators

namespace cluster {

Listing list_of(const std::vector<ServiceInfo>& services, WallTime now) {
  return operators::service_row_table().list(services, now);
}

Listing versions_of(const ServiceInfo& service, WallTime now) {
  return operators::version_row_table().list(operators::shown_versions(service), now);
}

}  // namespace cluster
