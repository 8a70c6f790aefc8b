#include "adapters/ecs/call.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "base/bytes/sha256.hpp"
#include "base/task/permitted_host_users.hpp"

namespace cluster::ecs {

Result<void> Call::validate() const {
  in.finish();
  return check_findings(in.findings());
}

std::vector<std::string> Call::names(std::string_view list, std::size_t count_max) const {
  std::vector<std::string> all = in.texts(list);
  if (!all.empty() && all.size() <= count_max) return all;
  in.fatal(list, fmt::format("has 1 to {} entries", count_max));
  return {};
}

bool Call::includes_tags() const { return std::ranges::count(in.texts("include"), "TAGS") > 0; }

ChangeOptions Call::once(const std::string& step) const {
  return {.idempotency_key = sha256_hex(invocation + step)};
}

Result<EcsCluster> open_cluster(const Call& call, const std::string& name_or_arn) {
  const std::string name =
      name_or_arn.empty() ? std::string(default_project) : last_part(name_or_arn);
  const auto project = call.client.project_api().get(label_of(name)).get();
  if (!project && project.error().code != Errc::not_found) return project.error();
  if (!project || project->state == ProjectState::removed ||
      project->notes.contains(definitions_note))
    return fault("ClusterNotFoundException", "Cluster not found.");
  auto records = call.exchange.records_of(project->name);
  if (!records) return records.error();
  return EcsCluster{
      {call.region, name}, *project, call.client.with_project(project->name), *std::move(records)};
}

Result<EcsCluster> open_cluster(const Call& call) {
  return open_cluster(call, call.in.text("cluster"));
}

Result<Stored> load(hosting::Records& records, const std::string& key) {
  const auto found = records.get(key);
  if (!found) return found.error();
  const hosting::Record record = found->value_or(hosting::Record{.value = "{}"});
  return Stored{.key = key, .value = parse_object(record.value), .revision = record.revision};
}

Result<void> save(hosting::Records& records, Stored& record, WallTime now) {
  record.value["at"] = seconds_of(now);
  const auto revision = records.put(record.key, printed(record.value), record.revision);
  if (!revision) return revision.error();
  record.revision = *revision;
  return {};
}

Result<Json> describe_all(const Call& call, const char* list, const char* kind,
                          std::size_t count_max, Describe describe) {
  const auto cluster = open_cluster(call);
  if (!cluster) return cluster.error();
  const std::vector<std::string> names = call.names(list, count_max);
  const bool has_tags = call.includes_tags();
  if (auto valid = call.validate(); !valid) return valid.error();
  Json response = {{list, Json::array()}, {"failures", Json::array()}};
  for (const std::string& name : names) {
    auto object = describe(*cluster, last_part(name));
    if (object) {
      if (!has_tags) (*object)["tags"] = Json::array();
      response[list].push_back(*std::move(object));
    } else if (object.error().code == Errc::not_found) {
      response["failures"].push_back(
          failure(name.starts_with("arn:") ? name : cluster->arn(kind, name)));
    } else {
      return object;
    }
  }
  return response;
}

Result<void> admit_launch(const EcsCluster& cluster, Launch& launch) {
  if (auto dropped = drop_forbidden_host_users(cluster.client, launch.job); !dropped)
    return dropped.error();
  TaskSettings& settings = launch.job.stages.front().settings;
  if (launch.required_volumes.empty() && settings.colocate.empty()) return {};
  const auto list = cluster.client.volume_api().list().get();
  if (!list) return launch.required_volumes.empty() ? Result<void>() : list.error();
  std::map<std::string, std::size_t> copies;
  for (const VolumeInfo& one : list->volumes) copies[one.name] += one.is_stale ? 0 : 1;
  for (const std::string& name : launch.required_volumes) {
    if (copies[qualified_name(cluster.project.name, name)] == 0)
      return invalid("no agent has the volume " + name + "; set autoprovision to create it");
  }
  // A group would wait for ever for a volume that several agents have. As in ECS, each task then
  // uses that of its agent.
  for (const VolumeMount& mount : settings.volumes) {
    if (copies[qualified_name(cluster.project.name, mount.source)] < 2) continue;
    settings.colocate.clear();
    settings.unreachable_max = {};
  }
  return {};
}

}  // namespace cluster::ecs
