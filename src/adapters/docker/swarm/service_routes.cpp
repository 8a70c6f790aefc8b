// The routes below /services, except for logs.
#include <algorithm>
#include <utility>

#include "adapters/docker/resources/objects.hpp"
#include "adapters/docker/swarm/routes.hpp"
#include "adapters/docker/swarm/services.hpp"
#include "base/text/lower_case.hpp"

namespace cluster::docker {
namespace {

Result<Json> service_status_json(const Scope& scope, const SwarmService& service,
                                 const std::vector<InstanceInfo>& instances) {
  if (!service.is_batch) {
    const auto serves = [&](const InstanceInfo& one) {
      return one.is_ready && one.service == service.native.name;
    };
    return Json{{"RunningTasks", std::ranges::count_if(instances, serves)},
                {"DesiredTasks", service.native.instances},
                {"CompletedTasks", 0}};
  }
  const auto job = scope.client.job_api().get(service.job).get();
  if (!job && job.error().code != Errc::not_found) return job.error();
  const JobCount counts = job ? job->counts : JobCount();
  const bool is_job = service.object.contains("JobStatus");
  return Json{{"RunningTasks", counts.launched},
              {"DesiredTasks", counts.total - (is_job ? counts.succeeded : 0)},
              {"CompletedTasks", counts.succeeded}};
}

// Each machine has its own virtual addresses, so a service shows that of a ready task, which all
// machines reach.
Result<Labels> addresses_of_services(const Scope& scope, const std::vector<InstanceInfo>& instances,
                                     const std::string& only) {
  Labels of_services;
  if (instances.empty()) return of_services;
  const auto tasks =
      scope.client.task_api().list({.job = only, .open_only = true, .allow_missing = true}).get();
  if (!tasks) return tasks.error();
  Labels of_tasks;
  for (const TaskInfo& task : *tasks) of_tasks[task.id] = task.address;
  for (const InstanceInfo& one : instances) {
    const std::string address =
        of_tasks[one.task].empty() ? machine_address_of(one) : of_tasks[one.task];
    if (one.is_ready && !address.empty()) of_services.emplace(one.service, address);
  }
  return of_services;
}

Json service_json(const SwarmService& service, const Labels& addresses) {
  Json json = service.object;
  const auto address = addresses.find(service.native.name);
  if (address == addresses.end() || !field_in(json, "Endpoint").is_object() ||
      text_in(field_in(service.spec(), "EndpointSpec"), "Mode") == "dnsrr")
    return json;
  Json& all = json["Endpoint"]["VirtualIPs"] = Json::array();
  for (const std::string& id : swarm_networks_of(service, field_in(service.spec(), "TaskTemplate")))
    all.push_back({{"NetworkID", id}, {"Addr", address->second + "/32"}});
  return json;
}

Result<Reply> get_services(Request& request) {
  const auto filters = Filters::parse(request.query, {"id", "label", "mode", "name", "runtime"});
  if (!filters) return filters.error();
  const auto services = list_services(request);
  if (!services) return services.error();
  const bool has_status = query_flag(request.query, "status");
  const auto instances = request.client.service_api().list_instances().get();
  if (!instances) return instances.error();
  const auto addresses = addresses_of_services(request, *instances, "");
  if (!addresses) return addresses.error();
  Json list = Json::array();
  for (const SwarmService& service : *services) {
    std::string mode = lower_case(service_mode(service.spec()));
    if (mode.ends_with("job")) mode.insert(mode.size() - 3, 1, '-');
    if (!filters->is_prefix_of("id", service.id) || !filters->is_prefix_of("name", service.name) ||
        !filters->equals("mode", mode) || !filters->equals("runtime", "container") ||
        !filters->match_labels(map_in(service.spec(), "Labels")))
      continue;
    list.push_back(service_json(service, *addresses));
    if (!has_status) continue;
    const auto status = service_status_json(request, service, *instances);
    if (!status) return status.error();
    list.back()["ServiceStatus"] = *status;
  }
  return json_reply(list);
}

Result<Reply> inspect_service(Request& request) {
  const auto service = find_service(request, request.name);
  if (!service) return service.error();
  const auto instances =
      request.client.service_api().list_instances({.service = service->native.name}).get();
  if (!instances) return instances.error();
  const auto addresses = addresses_of_services(request, *instances, service->native.name);
  if (!addresses) return addresses.error();
  Json json = service_json(*service, *addresses);
  if (query_flag(request.query, "insertDefaults"))
    json["Spec"] = with_implied_defaults(service->spec());
  return json_reply(json);
}

// Swarm frees a name at once, but a native service keeps it until its tasks have ended.
Result<void> await_free_name(const Scope& scope, const std::string& name) {
  if (!is_object_name(name)) return {};  // The conversion reports it.
  const auto known = scope.client.service_api().get(name).get();
  if (!known) return known.error().code == Errc::not_found ? Result<void>() : known.error();
  if (!known->is_stopping)
    return Error{Errc::conflict,
                 "name conflicts with an existing object: service " + name + " already exists"};
  const auto gone = scope.client.service_api()
                        .wait(Deployment{.service = known->name, .goal = DeploymentGoal::removal})
                        .get();
  return gone ? Result<void>() : gone.error();
}

Result<Reply> apply_and_reply(Request& request, const SwarmService& before, Json spec,
                              ServiceChange change) {
  auto warnings = apply_service(request, before, std::move(spec), change);
  if (!warnings) return warnings.error();
  if (request.exchange.request().header("x-registry-auth").size() > 4)  // "e30=" means {}.
    warnings->emplace_back(
        "the registry login is not passed on; agents use the cluster's registry credentials");
  if (change != ServiceChange::creation) return json_reply({{"Warnings", *warnings}});
  return json_reply({{"ID", before.id}, {"Warnings", *warnings}}, 201);
}

Result<Reply> create_service(Request& request) {
  auto spec = complete_service_spec(request.body);
  if (!spec) return spec.error();
  SwarmService service{.id = new_swarm_id(), .name = text_in(*spec, "Name")};
  if (service.name.empty()) (*spec)["Name"] = service.name = "service-" + service.id.substr(0, 8);
  if (const auto available = await_free_name(request, service.name); !available)
    return available.error();
  return apply_and_reply(request, service, *std::move(spec), ServiceChange::creation);
}

Result<Reply> update_service(Request& request) {
  const auto service = find_service(request, request.name);
  if (!service) return service.error();
  if (const auto current =
          check_object_version(request, static_cast<std::uint64_t>(service->index()));
      !current)
    return current.error();
  const bool is_rollback = query_text(request.query, "rollback") == "previous";
  if (is_rollback && !service->object.contains("PreviousSpec"))
    return Error{Errc::invalid_argument,
                 "service " + service->name + " does not have a previous spec"};
  auto spec =
      complete_service_spec(is_rollback ? field_in(service->object, "PreviousSpec") : request.body);
  if (!spec) return spec.error();
  if (text_in(*spec, "Name") != service->name)
    return Error{Errc::unsupported, "renaming services is not supported"};
  if (service_mode(*spec) != service_mode(service->spec()))
    return Error{Errc::unsupported, "service mode change is not allowed"};
  return apply_and_reply(request, *service, *std::move(spec),
                         is_rollback ? ServiceChange::rollback : ServiceChange::update);
}

Result<Reply> delete_service(Request& request) {
  const auto service = find_service(request, request.name);
  if (!service) return service.error();
  if (const auto removed = remove_service(request, *service); !removed) return removed.error();
  return empty_reply(200);
}

}  // namespace

Routes service_routes() {
  return {{"GET", "/services", get_services},
          {"GET", "/services/*", inspect_service},
          {"POST", "/services/create", create_service},
          {"POST", "/services/*/update", update_service},
          {"DELETE", "/services/*", delete_service}};
}

}  // namespace cluster::docker
