// Derives the events of apps and deployments from two readings of the cluster. Pure.
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "adapters/marathon/deployment_ids.hpp"
#include "adapters/marathon/events.hpp"
#include "adapters/marathon/pages.hpp"

namespace cluster::marathon {
namespace {

// The changes of the apps of one deployment.
struct DeploymentNews {
  std::vector<const App*> started{};
  std::vector<std::string> services{};
  Json plan{};
  bool is_busy = false;
  bool has_ended = false;
  std::string failure{};  // Why it failed; empty: it did not.
};

std::string failure_of(const App& app) {
  const auto& deployment = app.row->record.deployment;
  const bool has_failed = deployment && (deployment->state == DeploymentState::failed ||
                                         deployment->state == DeploymentState::rolled_back);
  if (!has_failed || app.scaling != nullptr) return {};
  return deployment->message.empty() ? "it was rolled back" : deployment->message;
}

void append_events(const std::string& id, DeploymentNews& news, std::vector<AppEvent>& events) {
  const auto add = [&](const char* type, Json fields) {
    events.push_back({.type = type, .services = news.services, .fields = std::move(fields)});
  };
  if (!news.started.empty()) {
    news.plan = plan_page(id, news.started);
    add("deployment_info", {{"plan", news.plan}, {"currentStep", news.plan["steps"][0]}});
  }
  if (news.is_busy || !news.has_ended) return;
  const Json step = {{"plan", news.plan}, {"currentStep", Json::object()}};
  const Json end = {{"id", id}, {"plan", news.plan}};
  if (!news.failure.empty()) {
    add("deployment_step_failure", step);
    add("deployment_failed", end);
    add("group_change_failed",
        {{"groupId", "/"}, {"version", time_of_deployment(id)}, {"reason", news.failure}});
  } else {
    add("deployment_step_success", step);
    add("deployment_success", end);
    add("group_change_success", {{"groupId", "/"}, {"version", time_of_deployment(id)}});
  }
}

// Adds the deployments that were followed by another one since the last look.
void add_missed(const App& app, const KnownApp& old,
                std::map<std::string, DeploymentNews>& deployments) {
  std::set<std::string> added{"", app.deployment};
  const auto add = [&](const std::string& id, const char* action, bool has_succeeded) {
    if (!added.insert(id).second) return;
    DeploymentNews& news = deployments[id];
    news.has_ended = true;
    news.services.push_back(app.service);
    news.plan = past_plan_page(id, action, app.id);
    if (!has_succeeded) news.failure = "it was cancelled";
  };
  if (old.version == app.deployment) return;
  for (const ServiceVersion& version : app.row->record.versions) {
    const std::string id = deployment_of(version);
    if (version.number <= old.number && id != old.deployment) continue;
    add(id, "RestartApplication", version.outcome == DeploymentState::succeeded);
  }
  for (const ScalingDecision& decision : app.row->record.decisions) {
    if (const std::string id = deployment_in(decision.why); id > old.version)
      add(id, "ScaleApplication", true);
  }
  add(old.deployment, "ScaleApplication", true);
}

// Tells load balancers about tasks whose stop delay has begun, or that a rollback has recalled.
void add_retirements(const App& app, const KnownApp& old, std::vector<AppEvent>& events) {
  const auto tell = [&](const wire::TaskRow& task, TaskState state) {
    const Json page = task_page(app, task);
    Json fields = {{"taskId", page["id"]}, {"taskStatus", state_text(state)}, {"message", ""}};
    for (const char* name : {"appId", "host", "ipAddresses", "ports", "slaveId", "version"})
      fields[name] = page[name];
    events.push_back({.type = "status_update_event", .services = {app.service}, .fields = fields});
  };
  for (const wire::TaskRow* task : app.retired) {
    if (!old.retired.contains(task->key.task)) tell(*task, TaskState::killing);
  }
  for (const wire::TaskRow* task : app.tasks) {
    if (old.retired.contains(task->key.task)) tell(*task, task->status.state);
  }
}

}  // namespace

KnownApps compare(const Reading& reading, const KnownApps& before, std::vector<AppEvent>& events,
                  const Removals& removals) {
  KnownApps now;
  std::map<std::string, DeploymentNews> deployments;
  for (const auto* apps : {&reading.apps(), &reading.leaving()}) {
    for (const App& app : *apps) {
      const bool is_busy = app.activity != Activity::none;
      KnownApp known{.service = app.service,
                     .version = app.deployment,
                     .number = app.row->record.versions.back().number,
                     .deployment = is_busy ? app.deployment : "",
                     .plan = {}};
      if (app.job != nullptr) known.role = role_of(app.job->spec);
      DeploymentNews& news = deployments[app.deployment];
      news.is_busy |= is_busy;
      const auto old = before.find(app.id);
      const bool is_new = old == before.end() || old->second.version != known.version;
      const KnownApp none;
      add_missed(app, old == before.end() ? none : old->second, deployments);
      add_retirements(app, old == before.end() ? none : old->second, events);
      for (const wire::TaskRow* task : app.retired) known.retired.insert(task->key.task);
      const bool was_busy = !is_new && !old->second.deployment.empty();
      if (is_new || (is_busy && !was_busy)) {
        news.started.push_back(&app);
        known.plan = plan_page(app.deployment, {&app});
      } else {
        known.plan = old->second.plan;
      }
      if (is_new || is_busy || was_busy) news.services.push_back(app.service);
      if (!is_busy && (is_new || was_busy)) {
        news.has_ended = true;
        if (news.failure.empty()) news.failure = failure_of(app);
        news.plan = known.plan;
      }
      if (!is_busy) known.plan = {};
      now.emplace(app.id, std::move(known));
    }
  }
  for (const auto& [id, old] : before) {
    if (now.contains(id)) continue;
    events.push_back(
        {.type = "app_terminated_event", .services = {old.service}, .fields = {{"appId", id}}});
    const auto removal = removals.find(old.service);
    const std::string& last = removal == removals.end() ? old.version : removal->second;
    for (const std::string& deployment : std::set{last, old.deployment}) {
      if (deployment.empty()) continue;
      DeploymentNews& news = deployments[deployment];
      news.has_ended = true;
      news.services.push_back(old.service);
      news.plan = deployment == old.deployment ? old.plan
                                               : past_plan_page(deployment, "StopApplication", id);
    }
  }
  for (auto& [id, news] : deployments) append_events(id, news, events);
  return now;
}

}  // namespace cluster::marathon
