#include "adapters/marathon/events.hpp"

#include <algorithm>
#include <cctype>
#include <map>
#include <utility>

#include "adapters/marathon/pages.hpp"
#include "adapters/marathon/path_id.hpp"
#include "adapters/marathon/team_scope.hpp"
#include "adapters/mesos/task_message.hpp"
#include "api/lists/text.hpp"
#include "api/model/hidden_values.hpp"
#include "base/task/app_task_id.hpp"
#include "cluster/project_names.hpp"
#include "master/driver.hpp"
#include "master/operator/service.hpp"
#include "master/replica/driver.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/host_policy.hpp"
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

}  // namespace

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
  const std::set<std::string> projects = callbacks_.projects();
  const auto rights_of = [&](const Callback& callback) {
    return registry::AccessControl(state).rights_of(
        {.name = callback.principal, .groups = callback.groups});
  };
  callbacks_.set(active_callbacks(state, parts_.host.wall_now()), rights_of,
                 registry::is_shared_cluster(state));
  if (callbacks_.empty()) return;
  if (!had_listeners) begin();
  if (callbacks_.projects() != projects) look_at_new_projects();
}

void MarathonEvents::open(std::shared_ptr<gateway::HttpStream> stream, const Caller& sender,
                          std::vector<std::string> types, const std::string& from,
                          const std::string& project) {
  if (listeners_.size() >= listeners_max) {
    std::map<std::string, std::size_t> counts;  // The project with the most loses its oldest.
    for (const auto& one : listeners_) ++counts[one.project];
    const auto evicted = std::ranges::max_element(
        listeners_, {}, [&](const auto& one) { return counts.at(one.project); });
    evicted->stream->close();
    listeners_.erase(evicted);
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
                        .from = from,
                        .project = project});
  send(project, {.type = "event_stream_attached", .fields = {{"remoteAddress", from}}});
  look_at_new_projects();
}

void MarathonEvents::drop(std::uint64_t id) {
  const auto one = std::ranges::find(listeners_, id, &Listener::id);
  if (one == listeners_.end()) return;
  const std::string from = one->from;
  const std::string project = one->project;
  listeners_.erase(one);
  send(project, {.type = "event_stream_detached", .fields = {{"remoteAddress", from}}});
}

std::set<std::string> MarathonEvents::followed_projects() const {
  std::set<std::string> projects = callbacks_.projects();
  for (const Listener& one : listeners_) projects.insert(one.project);
  return projects;
}

AccessObject MarathonEvents::object_of_app(const std::string& project,
                                           const std::string& service) const {
  const ClusterState& state = parts_.registry.state();
  AccessObject object = registry::object_of_service(state, service);
  if (state.documents().contains(document_of_service(service)) || !known_ ||
      !known_->contains(project))
    return object;
  const KnownApps& apps = known_->at(project);
  const auto app = apps.find(id_in_project(project, service).value_or(""));
  if (app != apps.end() && object.role.empty()) object.role = app->second.role;
  return object;
}

void MarathonEvents::send(const std::string& project, const AppEvent& event) {
  if (!has_listeners()) return;
  const std::string json = json_of(event, parts_.host.wall_now());
  const std::string hidden = json_without_values(json);
  std::vector<AccessObject> services;
  for (const std::string& service : event.services) {
    services.push_back(object_of_app(project, service));
  }
  if (event.fields.contains("callbackUrl")) services.emplace_back();  // For the whole cluster.
  if (!callbacks_.empty()) read_callbacks();                          // A token may have expired.
  const auto text_for = [&](const registry::CallerRights& rights) {
    const auto may_exec = [&](const AccessObject& one) { return rights.allows(Right::exec, one); };
    return std::ranges::all_of(services, may_exec) ? &json : &hidden;
  };
  for (const std::string* text : {&json, &hidden}) {
    callbacks_.send(
        *text,
        [&](const auto& rights) { return may_see(rights, services) && text_for(rights) == text; },
        project);
  }
  for (auto one = listeners_.begin(); one != listeners_.end();) {
    const bool is_wanted =
        one->project == project &&
        (one->types.empty() || std::ranges::find(one->types, event.type) != one->types.end()) &&
        may_see(*one->rights, services);
    const bool is_open =
        !is_wanted ||
        one->stream->write("event: " + event.type + "\ndata: " + *text_for(*one->rights) + "\n\n");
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
  const auto app = job == nullptr ? std::nullopt : id_of(unqualified_name(job->spec.service));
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
    AppEvent event{.type = type, .services = services, .fields = std::move(fields)};
    send(std::string(project_of_name(services.front())), event);
    event.fields[event.fields.contains("appId") ? "appId" : "runSpecId"] =
        id_in_project(every_project, services.front()).value_or("");
    send(std::string(every_project), event);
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
  for (const std::string& project : followed_projects()) {
    if (id_in_project(project, service)) removals_[service] = deployment;
  }
}

// Changes before the first look at a project cause no events, so that look does not wait.
void MarathonEvents::look_at_new_projects() {
  const auto is_known = [&](const std::string& one) { return known_ && known_->contains(one); };
  if (std::ranges::all_of(followed_projects(), is_known)) return;
  has_changed_ = true;
  if (!is_looking_) look_alarm_->set(parts_.host.now());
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
      [this](const std::shared_ptr<const KnownProjects>& now, const ProjectEvents& events) {
        for (const auto& [project, its] : events) {
          for (const AppEvent& event : its) {
            if (event.type == "app_terminated_event") removals_.erase(event.services.front());
            send(project, event);
          }
        }
        is_looking_ = false;
        const bool has_seen = std::exchange(known_, now) != now;
        if (has_changed_) look_alarm_->set(parts_.host.now() + look_pause);
        if (has_seen) look_at_new_projects();
      });
  parts_.operators.read([&host = parts_.host, before = known_, removals = removals_,
                         projects = followed_projects(), on_seen](const operators::View* view) {
    ProjectEvents events;
    auto now = before;
    if (view != nullptr) {
      KnownProjects seen;
      for (const std::string& project : projects) {
        const Reading reading(*view, registry::CallerRights::everything(), {.project = project});
        const bool is_known = before && before->contains(project);
        seen[project] = compare(reading, is_known ? before->at(project) : KnownApps(),
                                events[project], removals);
        // Whoever begins to listen is told what happens from now on.
        if (!is_known) events.erase(project);
      }
      now = std::make_shared<const KnownProjects>(std::move(seen));
    }
    host.post([on_seen, now, events = std::move(events)]() mutable { on_seen(now, events); });
  });
}

}  // namespace cluster::marathon
