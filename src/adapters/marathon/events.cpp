#include "adapters/marathon/events.hpp"

#include <algorithm>
#include <cctype>
#include <utility>

#include "adapters/marathon/deployment_ids.hpp"
#include "adapters/marathon/pages.hpp"
#include "adapters/marathon/path_id.hpp"
#include "adapters/mesos/task_message.hpp"
#include "api/lists/text.hpp"
#include "base/task/app_task_id.hpp"
#include "master/driver.hpp"
#include "master/operator/service.hpp"
#include "master/replica/driver.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/revoked_users.hpp"
#include "node/gateway/agent_address.hpp"

namespace cluster::marathon {
namespace {

using operators::iso_text;

constexpr Duration look_pause = std::chrono::milliseconds(500);
constexpr Duration beat_pause = std::chrono::seconds(15);  // Proxies close silent connections.
// The oldest listener leaves when there is a further one.
constexpr std::size_t listeners_max = 1000;

// "Running"
std::string condition_of(TaskState state) {
  std::string text(to_string(state));
  text.front() = static_cast<char>(std::toupper(static_cast<unsigned char>(text.front())));
  return text;
}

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

std::string json_of(const AppEvent& event, WallTime now) {
  Json data = event.fields;
  data["eventType"] = event.type;
  data["timestamp"] = iso_text(now);
  return printed(data);
}

bool may_see(const registry::CallerRights& rights, const std::vector<AccessObject>& services) {
  return rights.allows_some(Right::view) &&
         std::ranges::all_of(services, [&](const AccessObject& service) {
           return rights.allows(Right::view, service);
         });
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

MarathonEvents::MarathonEvents(const gateway::MasterParts& parts)
    : parts_(parts),
      guard_(parts),
      callbacks_(parts.host, parts.http),
      look_alarm_(parts.host.make_alarm([this] { look(); })),
      beat_alarm_(parts.host.make_alarm([this] { beat(); })) {
  parts_.registry.subscribe(lifeline_.guard(
      [this](Position, const std::vector<ClusterEvent>& events) { on_applied(events); }));
  parts_.master.on_leading(lifeline_.guard([this](bool is_leading) {
    if (is_leading) return read_callbacks();
    for (const Listener& one : listeners_) one.stream->close();
    listeners_.clear();
    callbacks_.set({}, {});
  }));
}

void MarathonEvents::begin() {
  healthy_.clear();
  removals_.clear();
  known_.reset();
  beat_alarm_->set(parts_.host.now() + beat_pause);
}

void MarathonEvents::read_callbacks() {
  const ClusterState& state = parts_.registry.state();
  const bool had_listeners = has_listeners();
  callbacks_.set(active_callbacks(state, parts_.host.wall_now()), [&](const Callback& callback) {
    return registry::AccessControl(state).rights_of(
        {.name = callback.principal, .groups = callback.groups});
  });
  if (had_listeners || callbacks_.empty()) return;
  begin();
  look_soon();
}

void MarathonEvents::open(std::shared_ptr<gateway::HttpStream> stream, const Caller& sender,
                          std::vector<std::string> types, const std::string& from) {
  if (listeners_.size() >= listeners_max) {
    listeners_.front().stream->close();
    listeners_.pop_front();
  }
  if (!has_listeners()) begin();
  const std::uint64_t id = ++last_id_;
  auto on_gone = lifeline_.guard([this, id] { drop(id); });
  stream->on_closed([&host = parts_.host, on_gone = std::move(on_gone)] { host.post(on_gone); });
  stream->write(":\n\n");  // So that the client sees the response at once.
  const auto rights = std::make_shared<registry::CallerRights>();
  guard_.add(stream, sender, [this, rights](const Caller& caller) {
    *rights = registry::AccessControl(parts_.registry.state()).rights_of(caller);
    return rights->allows_some(Right::view);
  });
  listeners_.push_back({.id = id,
                        .stream = std::move(stream),
                        .rights = rights,
                        .types = std::move(types),
                        .from = from});
  send({.type = "event_stream_attached", .fields = {{"remoteAddress", from}}});
  look_soon();
}

void MarathonEvents::drop(std::uint64_t id) {
  const auto one = std::ranges::find(listeners_, id, &Listener::id);
  if (one == listeners_.end()) return;
  const std::string from = one->from;
  listeners_.erase(one);
  send({.type = "event_stream_detached", .fields = {{"remoteAddress", from}}});
}

void MarathonEvents::send(const AppEvent& event) {
  if (!has_listeners()) return;
  const std::string json = json_of(event, parts_.host.wall_now());
  const std::string text = "event: " + event.type + "\ndata: " + json + "\n\n";
  std::vector<AccessObject> services;
  for (const std::string& service : event.services) {
    services.push_back(registry::object_of_service(parts_.registry.state(), service));
  }
  if (event.fields.contains("callbackUrl")) services.emplace_back();  // For the whole cluster.
  if (!callbacks_.empty()) read_callbacks();                          // A token may have expired.
  callbacks_.send(json, [&](const auto& rights) { return may_see(rights, services); });
  for (auto one = listeners_.begin(); one != listeners_.end();) {
    const bool is_wanted =
        (one->types.empty() || std::ranges::find(one->types, event.type) != one->types.end()) &&
        may_see(*one->rights, services);
    const bool is_open = !is_wanted || one->stream->write(text);
    one = is_open ? std::next(one) : listeners_.erase(one);
  }
}

void MarathonEvents::beat() {
  std::erase_if(listeners_, [](const Listener& one) { return !one.stream->write(":\n\n"); });
  if (!callbacks_.empty()) read_callbacks();
  if (has_listeners()) beat_alarm_->set(parts_.host.now() + beat_pause);
}

void MarathonEvents::on_applied(const std::vector<ClusterEvent>& events) {
  using Kind = ClusterEvent::Kind;
  for (const ClusterEvent& event : events) {
    const bool concerns_callbacks = event.kind == Kind::access_changed ||
                                    event.document == callbacks_document ||
                                    event.document.starts_with(registry::revoked_user_document(""));
    if (concerns_callbacks && parts_.master.is_leading()) read_callbacks();
    if (!has_listeners()) continue;
    if (event.kind == Kind::task_launched || event.kind == Kind::task_ended) {
      const TaskRecord* task = parts_.registry.state().find(event.task);
      if (task != nullptr) on_report(event.task, task->status);
    }
    if (event.kind == Kind::document_changed || event.job) look_soon();
  }
}

void MarathonEvents::on_report(const TaskKey& key, const TaskStatus& status) {
  if (!has_listeners()) return;
  const ClusterState& state = parts_.registry.state();
  const TaskRecord* task = state.find(key);
  const JobRecord* job = task != nullptr && task->job ? state.find(task->job->job) : nullptr;
  const auto app = job == nullptr ? std::nullopt : id_of(job->spec.service);
  if (!app) return;
  look_soon();
  const AgentRecord* agent = state.find(task->agent);
  const auto& environment = job->spec.stages.front().command.environment;
  const auto known_version = environment.find("MARATHON_APP_VERSION");
  const std::string version =
      known_version == environment.end() ? iso_text(job->submitted_at) : known_version->second;
  const std::string host = agent == nullptr ? "" : gateway::reachable_hostname(*agent);
  const std::string id = app_task_id(key.task);
  const std::vector<std::string> services = {job->spec.service};
  const auto tell = [&](const char* type, Json fields) {
    send({.type = type, .services = services, .fields = std::move(fields)});
  };
  const Json about = task_place(*task, job->spec.stages.front().settings.network, agent);
  tell("status_update_event", {{"appId", *app},
                               {"host", host},
                               {"ipAddresses", about["ipAddresses"]},
                               {"message", mesos::message_of(status)},
                               {"ports", about["ports"]},
                               {"slaveId", task->agent.value()},
                               {"taskId", id},
                               {"taskStatus", state_text(status.state)},
                               {"version", version}});
  tell("instance_changed_event", {{"agentId", task->agent.value()},
                                  {"condition", condition_of(status.state)},
                                  {"host", host},
                                  {"instanceId", id},
                                  {"runSpecId", *app},
                                  {"runSpecVersion", version}});
  if (is_terminal(status.state)) {
    if (status.reason == "unhealthy") {
      tell("unhealthy_instance_kill_event", {{"appId", *app},
                                             {"host", host},
                                             {"instanceId", id},
                                             {"reason", status.message},
                                             {"slaveId", task->agent.value()},
                                             {"taskId", id},
                                             {"version", version}});
    }
    healthy_.erase(key);
    return;
  }
  if (!status.healthy) return;
  const auto [known, is_first] = healthy_.emplace(key, *status.healthy);
  if (!is_first && known->second == *status.healthy) return;
  known->second = *status.healthy;
  if (!*status.healthy) {
    tell("failed_health_check_event", {{"appId", *app}, {"instanceId", id}, {"taskId", id}});
  }
  tell("health_status_changed_event", {{"alive", *status.healthy},
                                       {"appId", *app},
                                       {"instanceId", id},
                                       {"taskId", id},
                                       {"version", version}});
  tell("instance_health_changed_event", {{"healthy", *status.healthy},
                                         {"instanceId", id},
                                         {"runSpecId", *app},
                                         {"runSpecVersion", version}});
}

void MarathonEvents::on_removal(const std::string& service, const std::string& deployment) {
  if (has_listeners()) removals_[service] = deployment;
}

void MarathonEvents::look_soon() {
  if (std::exchange(has_changed_, true) || is_looking_) return;
  look_alarm_->set(parts_.host.now() + (known_ ? look_pause : Duration()));
}

void MarathonEvents::look() {
  if (is_looking_ || !has_listeners()) {
    has_changed_ = false;
    return;
  }
  is_looking_ = true;
  has_changed_ = false;
  auto on_seen = lifeline_.guard(
      [this](const std::shared_ptr<const KnownApps>& now, const std::vector<AppEvent>& events) {
        is_looking_ = false;
        known_ = now;
        for (const AppEvent& event : events) {
          if (event.type == "app_terminated_event") removals_.erase(event.services.front());
          send(event);
        }
        if (has_changed_) look_alarm_->set(parts_.host.now() + look_pause);
      });
  parts_.operators.read([&host = parts_.host, before = known_, removals = removals_,
                         on_seen](const operators::View* view) {
    std::vector<AppEvent> events;
    auto now = before;
    if (view != nullptr) {
      const Reading reading(*view, registry::CallerRights::everything());
      now = std::make_shared<const KnownApps>(
          compare(reading, before ? *before : KnownApps(), events, removals));
    }
    if (!before) events.clear();  // Whoever begins to listen is told what happens from now on.
    host.post([on_seen, now, events = std::move(events)]() mutable { on_seen(now, events); });
  });
}

}  // namespace cluster::marathon
