#include "adapters/marathon/reading.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "adapters/marathon/deployment_ids.hpp"
#include "adapters/marathon/path_id.hpp"
#include "adapters/marathon/stored_settings.hpp"
#include "api/lists/text.hpp"
#include "api/model/hidden_values.hpp"
#include "cluster/project_names.hpp"
#include "master/service_rules/instances.hpp"
#include "master/state/access_objects.hpp"
#include "node/gateway/agent_address.hpp"

namespace cluster::marathon {
namespace {

const ServiceVersion& shown_version(const ServiceRecord& service) {
  const auto version = [&](std::uint32_t number) -> const ServiceVersion& {
    const ServiceVersion* found = find_version(service, number);
    return found == nullptr ? service.versions.back() : *found;
  };
  if (!service.deployment) return version(service.current);
  const ServiceDeployment& deployment = *service.deployment;
  if (deployment.state == DeploymentState::rolling_back) return version(deployment.from);
  return version(has_ended(deployment.state) && service.current != 0 ? service.current
                                                                     : deployment.to);
}

WallTime changed_at(const App& app) {
  const auto& decisions = app.row->record.decisions;
  const WallTime scaled = decisions.empty() ? WallTime() : decisions.back().at;
  return std::max(scaled, app.version->deployed_at);
}

// Instances of a service since its number of instances was changed last.
struct InstanceCounts {
  std::uint32_t wanted = 0;
  std::uint32_t starting = 0;  // Wanted, and not ready since they were added.
  std::uint32_t renewed = 0;   // Wanted, and launched since then.
  std::uint32_t retired = 0;   // Not wanted since then.
  std::uint32_t stopping = 0;  // Not wanted, and still there.
};

InstanceCounts count_instances(const App& app) {
  const WallTime since = changed_at(app);
  const TaskSettings& settings = app.job->spec.stages.front().settings;
  std::map<TaskId, const wire::TaskRow*> tasks;
  for (const wire::TaskRow* row : app.tasks) tasks.emplace(row->key.task, row);
  InstanceCounts counts;
  for (const JobTask& instance : app.job->tasks.front()) {
    const bool is_launched = instance.state == JobTask::State::launched;
    if (!is_wanted(instance)) {
      counts.stopping += is_launched ? 1 : 0;
      counts.retired += instance.retired_at > since ? 1 : 0;
      continue;
    }
    ++counts.wanted;
    if (instance.ended_at > since) continue;
    const auto task = tasks.find(instance.task);
    if (is_launched && (task == tasks.end() || task->second->launched_at < since)) continue;
    const TaskStatus* status = is_launched ? &task->second->status : nullptr;
    const bool is_starting =
        status == nullptr || (status->healthy != false && !services::is_ready(*status, settings));
    ++(is_starting ? counts.starting : counts.renewed);
  }
  return counts;
}

// True while instances start or stop because their number was changed. Instances that merely ended
// and start again do not count, nor do those that take the places of others, for example while an
// agent is drained.
bool is_scaling(const App& app) {
  if (app.job == nullptr || app.job->state != JobState::active) return false;
  const InstanceCounts now = count_instances(app);
  const std::uint32_t number = app.row->record.instances;
  return now.wanted - now.starting + now.retired < number ||
         now.wanted - now.starting - now.renewed > number || now.stopping > now.renewed;
}

Activity activity_of(const App& app) {
  const ServiceRecord& service = app.row->record;
  if (service.is_stopping) return Activity::stopping;
  if (service.deployment && !has_ended(service.deployment->state)) {
    return service.deployment->from == 0 ? Activity::starting : Activity::restarting;
  }
  return is_scaling(app) ? Activity::scaling : Activity::none;
}

// Describes a service of this cluster as an app.
Json foreign_definition(const App& app) {
  Json definition = {{"id", app.id}};
  if (app.job == nullptr) return definition;
  const StageSpec& stage = app.job->spec.stages.front();
  if (!stage.command.shell.empty()) definition["cmd"] = stage.command.shell;
  if (!stage.command.argv.empty()) definition["args"] = stage.command.argv;
  if (!stage.command.environment.empty()) definition["env"] = stage.command.environment;
  if (!stage.settings.user.empty()) definition["user"] = stage.settings.user;
  for (const char* name : {"cpus", "mem", "disk", "gpus"}) {
    definition[name] = stage.resources.scalar(name).to_double();
  }
  Json ports = Json::array();
  for (const PortMapping& port : stage.settings.network.ports) {
    ports.push_back({{"name", port.name}, {"protocol", port.protocol}, {"port", 0}});
  }
  definition["portDefinitions"] = std::move(ports);
  if (!stage.settings.image.empty()) {
    definition["container"] = {{"type", "MESOS"}, {"docker", {{"image", stage.settings.image}}}};
  }
  return definition;
}

void add_task(App& app, const wire::TaskRow& task, const JobRecord& job) {
  if (task.agent.empty()) return app.waiting.push_back(&task);
  app.jobs.emplace(job.spec.id, &job);
  const TaskSettings& settings = job.spec.stages.front().settings;
  const auto& instances = job.tasks.front();
  const bool is_retired =
      task.job->index < instances.size() && !is_wanted(instances[task.job->index]);
  if (is_retired && settings.stop_delay > Duration()) return app.retired.push_back(&task);
  app.tasks.push_back(&task);
  if (services::is_ready(task.status, settings)) app.ready.insert(&task);
}

void define(App& app) {
  const std::uint32_t instances = app.row->record.instances;
  app.definition = definition_of(*app.version, app_note);
  if (!app.definition.is_object()) {
    app.definition = definition_of(*app.version, pod_note);
    app.is_pod = app.definition.is_object();
  }
  app.is_foreign = !app.definition.is_object();
  if (app.is_foreign) app.definition = foreign_definition(app);
  const auto& notes = app.version->settings.notes;
  if (const auto team = notes.find(team_note);
      team != notes.end() && is_in_project("", app.service))
    app.team = team->second;
  app.definition["id"] = app.id;
  app.definition["version"] = version_of(*app.version);
  if (app.is_pod) {
    app.definition["scaling"] = {{"kind", "fixed"}, {"instances", instances}};
  } else {
    app.definition["instances"] = instances;
  }
}

}  // namespace

Json definition_of(const ServiceVersion& version, const char* note) {
  const auto text = version.settings.notes.find(note);
  if (text == version.settings.notes.end()) return nullptr;
  auto definition = parse_json(text->second);
  return definition && definition->is_object() ? *std::move(definition) : Json();
}

std::string version_of(const ServiceVersion& version) {
  for (const char* note : {app_note, pod_note}) {
    const Json definition = definition_of(version, note);
    if (!definition.is_object()) continue;
    const auto text = definition.find("version");
    if (text != definition.end() && text->is_string()) return text->get<std::string>();
  }
  return operators::iso_text(version.deployed_at);
}

GroupDependencies noted_groups(const App& app) {
  const auto note = app.version->settings.notes.find(group_note);
  return note == app.version->settings.notes.end() ? GroupDependencies()
                                                   : read_groups(note->second);
}

Reading::Reading(const operators::View& view, const registry::CallerRights& rights, TeamScope scope)
    : view_(view), scope_(std::move(scope)), may_view_agents_(rights.allows(Right::view, {})) {
  const auto listed = rights.within(scope_.project == every_project ? "" : scope_.project);
  services_ = operators::answer(wire::GetServices{}, view, listed).get<wire::ServiceRows>();
  tasks_ = operators::answer(wire::GetTasks{.ended = false}, view, listed).get<wire::TaskRows>();
  // Clients connect to the host of a task.
  std::map<AgentId, std::string> hosts;  // Only the few agents with another name.
  for (const auto& [id, agent] : view.state.agents) {
    const std::string& host = gateway::reachable_hostname(agent);
    if (host != agent.hostname) hosts.emplace(id, host);
  }
  for (wire::TaskRow& row : tasks_.rows) {
    const auto host = hosts.find(row.agent);
    if (host != hosts.end()) row.hostname = host->second;
  }
  std::map<JobId, const JobRecord*> jobs;
  for (const auto& [id, job] : view.state.jobs) {
    if (!job.spec.service.empty()) jobs.emplace(id, &job);
  }
  std::map<std::string, std::vector<const wire::TaskRow*>> tasks;  // By service.
  for (const wire::TaskRow& row : tasks_.rows) {
    const auto job = row.job ? jobs.find(row.job->job) : jobs.end();
    if (job != jobs.end()) tasks[job->second->spec.service].push_back(&row);
  }
  for (const wire::ServiceRow& row : services_.rows) {
    auto id = id_in_project(scope_.project, row.record.name);
    if (!id || row.record.versions.empty()) continue;
    App app{.id = *std::move(id), .service = row.record.name, .row = &row};
    app.version = &shown_version(row.record);
    const auto job = jobs.find(JobId(app.version->job));
    if (job != jobs.end()) app.job = job->second;
    for (const wire::TaskRow* task : tasks[app.service]) {
      add_task(app, *task, *jobs.at(task->job->job));
    }
    define(app);
    if (app.is_foreign &&
        !listed.allows(Right::exec, registry::object_of(view.state, row.record))) {
      const auto hidden = parse_json(json_without_values(printed(app.definition)));
      app.definition = hidden ? *hidden : Json::object();
    }
    app.activity = activity_of(app);
    LatestChange change = latest_change(row.record, *app.version);
    app.deployment = std::move(change.id);
    app.scaling = change.scaling;
    (row.record.is_stopping ? leaving_ : apps_).push_back(std::move(app));
  }
  std::ranges::sort(apps_, {}, &App::id);
  stored_groups_ =
      documents::marathon_groups.read(view.state.documents.get(groups_document_of(scope_)))
          .or_empty();
  std::erase_if(stored_groups_, [&](const auto& group) {
    return !rights.allows(Right::view, object_of_group(scope_, group.first));
  });
}

bool Reading::has_group(std::string_view id) const {
  const auto is_in = [&](const std::string& one) { return is_within(one, id); };
  return id == "/" || std::ranges::any_of(stored_groups_ | std::views::keys, is_in) ||
         std::ranges::any_of(apps_,
                             [&](const App& app) { return is_in(app.id) && !is_hidden(app); });
}

const App* Reading::find(std::string_view id) const {
  const auto found = std::ranges::lower_bound(apps_, id, {}, &App::id);
  return found == apps_.end() || found->id != id ? nullptr : &*found;
}

GroupDependencies Reading::group_dependencies() const {
  GroupDependencies all = stored_groups_;
  for (const App& app : apps_) {
    if (!shares_groups(app)) continue;
    for (auto& [group, dependencies] : noted_groups(app)) all[group].merge(dependencies);
  }
  return all;
}

std::string Reading::service_named(std::string_view id) const {
  return qualified_name(scope_.project, service_of(id));
}

bool Reading::shares_groups(const App& app) const {
  if (scope_.project == every_project) return is_in_project("", app.service) && app.team.empty();
  return !scope_.project.empty() || app.team == scope_.implied_role(app.service);
}

bool Reading::is_hidden(const App& app) const {
  const AccessObject object = registry::object_of(view_.state, app.row->record);
  return !scope_.rights.allows(Right::view, object) && !scope_.rights.allows(Right::run, object);
}

bool Reading::is_protected(const App& app) const {
  return app.is_foreign || is_hidden(app) || (!app.team.empty() && !shares_groups(app));
}

}  // namespace cluster::marathon
