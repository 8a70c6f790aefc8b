// The routes below /tasks, and the logs of services.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "adapters/docker/engine/output_stream.hpp"
#include "adapters/docker/resources/resources.hpp"
#include "adapters/docker/swarm/routes.hpp"
#include "adapters/docker/swarm/services.hpp"

namespace cluster::docker {
namespace {

constexpr std::size_t ended_tasks_per_slot = 4;

struct SwarmTask {
  std::string id{};
  std::string name{};
  const SwarmService* service = nullptr;
  TaskInfo native{};
  Json json{};
};

Json attachments_json(const std::vector<std::string>& ids, const std::string& address,
                      const std::vector<StoredObject>& networks) {
  Json all = Json::array();
  for (const std::string& id : ids) {
    const auto network = std::ranges::find(networks, id, &StoredObject::id);
    if (network == networks.end()) continue;
    const Json spec = {{"Name", network->name},
                       {"Labels", field_in(network->json, "Labels")},
                       {"Scope", "swarm"},
                       {"Ingress", field_in(network->json, "Ingress") == true}};
    all.push_back(
        {{"Network", {{"ID", network->id}, {"Spec", spec}}}, {"Addresses", Json::array()}});
    if (!address.empty()) all.back()["Addresses"].push_back(address + "/32");
  }
  return all;
}

// May also return other tasks. A long queue in the project must not hide those of the services.
Result<std::vector<TaskInfo>> all_tasks_of(const Scope& scope,
                                           const std::vector<SwarmService>& services) {
  if (services.size() > 1) {
    auto of_project = scope.client.task_api().list().get();
    if (of_project || of_project.error().code != Errc::truncated) return of_project;
  }
  std::vector<TaskInfo> all;
  for (const SwarmService& service : services) {
    auto its = scope.client.task_api().list({.job = service.native.name}).get();
    if (!its) return its;
    std::ranges::move(*its, std::back_inserter(all));
  }
  return all;
}

// Lists the tasks of the services, the latest first. They point into `services`.
Result<std::vector<SwarmTask>> list_swarm_tasks(const Scope& scope,
                                                const std::vector<SwarmService>& services,
                                                bool has_all_history) {
  std::vector<SwarmTask> tasks;
  if (services.empty()) return tasks;
  const std::string only = services.size() == 1 ? services.front().native.name : "";
  auto all = all_tasks_of(scope, services);
  if (!all) return all.error();
  // This list is the later one, so a running task that it lacks is being stopped.
  const auto instances = scope.client.service_api().list_instances({.service = only}).get();
  if (!instances) return instances.error();
  const auto networks = list_networks(scope);
  if (!networks) return networks.error();
  std::map<std::string, const InstanceInfo*> instance_of;
  for (const InstanceInfo& one : *instances) instance_of[one.task] = &one;
  std::ranges::stable_sort(*all, std::greater<>(), &TaskInfo::launched_at);
  std::map<std::string, std::size_t> ended;
  for (TaskInfo& native : *all) {
    const auto service = std::ranges::find_if(
        services, [&](const SwarmService& one) { return is_job_of(one, native.job); });
    if (service == services.end()) continue;
    Json json = swarm_task_json(*service, native, instance_of[native.id]);
    const std::string slot =
        service->name + "." +
        (json.contains("Slot") ? std::to_string(number_in(json, "Slot")) : native.agent);
    if (!has_all_history && is_terminal(native.state) && ++ended[slot] > ended_tasks_per_slot)
      continue;
    // A task of an agent without root has no address of its own.
    const InstanceInfo* instance = instance_of[native.id];
    const std::string address =
        native.address.empty() && instance ? machine_address_of(*instance) : native.address;
    json["NetworksAttachments"] =
        attachments_json(swarm_networks_of(*service, json["Spec"]), address, *networks);
    const std::string id = text_in(json, "ID");
    tasks.push_back({id, slot + "." + id, &*service, std::move(native), std::move(json)});
  }
  return tasks;
}

Result<Reply> get_tasks(Request& request) {
  const auto filters = Filters::parse(request.query, {"desired-state", "id", "label", "name",
                                                      "node", "service", "runtime", "_up-to-date"});
  if (!filters) return filters.error();
  auto services = list_services(request);
  if (!services) return services.error();
  std::vector<std::string> wanted;
  for (const std::string& name : filters->values("service")) {
    const auto service = select_object(services, "service", name);
    if (!service) return service.error();
    wanted.push_back(service->id);
  }
  std::erase_if(*services, [&](const SwarmService& one) {
    return (!wanted.empty() && std::ranges::count(wanted, one.id) == 0) ||
           !filters->match_labels(map_in(one.spec(), "Labels"));
  });
  auto tasks = list_swarm_tasks(request, *services, false);
  if (!tasks) return tasks.error();
  Json list = Json::array();
  for (SwarmTask& task : *tasks) {
    // The CLI would wait for a successor of each task that was stopped or lost.
    const bool is_current = task.native.job == task.service->job &&
                            task.native.state != TaskState::killed &&
                            task.native.state != TaskState::lost;
    if (filters->is_prefix_of("id", task.id) && filters->is_prefix_of("name", task.name) &&
        (filters->equals("node", task.native.agent) ||
         filters->equals("node", task.native.hostname)) &&
        filters->equals("desired-state", text_in(task.json, "DesiredState")) &&
        filters->equals("runtime", "container") &&
        (is_current || filters->values("_up-to-date").empty()))
      list.push_back(std::move(task.json));
  }
  return json_reply(list);
}

Result<Reply> inspect_task(Request& request) {
  const auto services = list_services(request);
  if (!services) return services.error();
  const auto task = select_object(list_swarm_tasks(request, *services, true), "task", request.name);
  if (!task) return task.error();
  return json_reply(task->json);
}

// Writes each line as one frame, because clients look for the details at the start of a frame.
class ServiceLogWriter {
 public:
  ServiceLogWriter(Request& request, const SwarmService& service)
      : request_(request),
        service_(service),
        out_(request,
             field_in(field_in(field_in(service.spec(), "TaskTemplate"), "ContainerSpec"), "TTY") ==
                 true,
             false) {}

  void write(const LogEvent& event) {
    constexpr std::size_t line_size_max = 16u << 10;  // Docker splits longer lines too.
    if (event.kind != LogEventKind::output && event.kind != LogEventKind::closed) return;
    const auto [stream, is_new] = streams_.try_emplace({event.task, event.standard_error});
    auto& [details, rest, at] = stream->second;
    if (is_new) details = details_of(event.task);
    if (event.kind == LogEventKind::output) at = event.at;
    std::string prefix = query_flag(request_.query, "timestamps") ? time_text(at) + " " : "";
    if (query_flag(request_.query, "details")) prefix += details;
    if (!details.empty()) rest += event.data.view();
    if (!rest.empty() && event.kind == LogEventKind::closed) rest += '\n';
    std::size_t begin = 0;
    for (std::size_t end;
         (end = std::min(rest.find('\n', begin), begin + line_size_max)) < rest.size();
         begin = end + 1)
      out_.write(event.standard_error, prefix + rest.substr(begin, end + 1 - begin));
    rest.erase(0, begin);
    if (event.kind == LogEventKind::closed) streams_.erase(stream);
  }

 private:
  // Returns an empty text for a task that clients cannot look up, such as one of an earlier service
  // with the same name.
  std::string details_of(const std::string& id) {
    const auto task = request_.client.task_api().get(id).get();
    if (!task) return "";
    if (!is_job_of(service_, task->info.job)) {
      if (auto updated = find_service(request_, service_.id)) service_ = *std::move(updated);
      if (!is_job_of(service_, task->info.job)) return "";
    }
    return "com.docker.swarm.node.id=" + task->info.agent +
           ",com.docker.swarm.service.id=" + service_.id +
           ",com.docker.swarm.task.id=" + swarm_task_id(service_, task->info.id) + " ";
  }

  struct TaskStream {
    std::string details;
    std::string rest;  // The beginning of a line.
    WallTime at;
  };
  Request& request_;
  SwarmService service_;
  OutputStream out_;
  std::map<std::pair<std::string, bool>, TaskStream> streams_;
};

Result<Reply> relay_service_logs(Request& request, const SwarmService& service,
                                 const std::string& source) {
  auto options = parse_log_query(request.query, wall_now());
  if (!options) return options.error();
  if (const auto allowed = request.exchange.require(Right::output); !allowed)
    return allowed.error();
  options->all_attempts = true;
  ServiceLogWriter writer(request, service);
  std::set<std::pair<std::string, bool>> begun;
  bool has_hole = false;
  for (auto logs = request.client.task_api().logs(source, *options);;) {
    const auto event = logs.next().get();
    if (event && *event) {
      const std::pair stream((*event)->task, (*event)->standard_error);
      if (!(*event)->data.empty()) begun.insert(stream);
      has_hole = has_hole || ((*event)->is_gap && begun.contains(stream));
      writer.write(**event);
      continue;
    }
    // A service without tasks has no output, and Docker also drops old tasks and rotated lines.
    // Stream 3 carries the daemon's errors.
    if (!event && event.error().code != Errc::not_found &&
        (has_hole || event.error().code != Errc::truncated))
      request.exchange.write("\3" + stream_frame(true, event.error().message()).substr(1));
    return streamed_reply();
  }
}

Result<Reply> get_service_logs(Request& request) {
  const auto service = find_service(request, request.name);
  if (!service) return service.error();
  return relay_service_logs(request, *service,
                            service->is_batch ? service->job : service->native.name);
}

Result<Reply> get_task_logs(Request& request) {
  const auto services = list_services(request);
  if (!services) return services.error();
  const auto task = select_object(list_swarm_tasks(request, *services, true), "task", request.name);
  if (!task) return task.error();
  return relay_service_logs(request, *task->service, task->native.id);
}

}  // namespace

Routes task_routes() {
  return {{"GET", "/tasks", get_tasks},
          {"GET", "/tasks/*/logs", get_task_logs},
          {"GET", "/tasks/*", inspect_task},
          {"GET", "/services/*/logs", get_service_logs}};
}

}  // namespace cluster::docker
