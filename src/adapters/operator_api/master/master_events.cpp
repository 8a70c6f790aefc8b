#include "adapters/operator_api/master/master_events.hpp"

#include <google/protobuf/arena.h>

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <utility>

#include "adapters/mesos/arena.hpp"
#include "adapters/operator_api/app_tasks.hpp"
#include "adapters/operator_api/convert.hpp"
#include "adapters/operator_api/master/master_messages.hpp"
#include "adapters/operator_api/task_facts.hpp"
#include "api/model/job_task_ids.hpp"
#include "api/model/service.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/reservation_access.hpp"
#include "runtime/http/shared_chunks.hpp"

namespace cluster::gateway {
namespace {

using MasterEvent = mesos::master::Event;

constexpr Duration beat_interval = std::chrono::seconds(15);
// A subscriber leaves when there is a further one, as with Mesos.
constexpr std::size_t subscribers_max = 1000;
constexpr std::array formats{mesos::Format::json, mesos::Format::protobuf};

std::string subscribed_record(const ClusterIndex& cluster, mesos::Format format) {
  google::protobuf::Arena arena;
  auto& event = mesos::create_in<MasterEvent>(arena);
  event.set_type(MasterEvent::SUBSCRIBED);
  write(cluster, *event.mutable_subscribed()->mutable_get_state());
  event.mutable_subscribed()->set_heartbeat_interval_seconds(
      std::chrono::duration<double>(beat_interval).count());
  return mesos::to_record(event, format);
}

// Returns the task's job if that is a version of an app, and otherwise null.
const JobSpec* app_job_of(const ClusterState& state, const TaskKey& key) {
  const JobRecord* job =
      key.framework == jobs_framework() ? state.find(job_of_task_id(key.task.value())) : nullptr;
  return job != nullptr && is_app(job->spec) ? &job->spec : nullptr;
}

MasterEvent agent_added_event(const AgentRecord& agent) {
  MasterEvent added;
  added.set_type(MasterEvent::AGENT_ADDED);
  write(agent, true, Resources(), Resources(), *added.mutable_agent_added()->mutable_agent());
  return added;
}

}  // namespace

MasterEvents::MasterEvents(runtime::Host& host, registry::RegistryDriver& registry,
                           ClusterReader& reader)
    : host_(host),
      registry_(registry),
      reader_(reader),
      alarm_(host.make_alarm([this] { beat(); })) {
  registry_.subscribe(lifeline_.guard(
      [this](Position at, const std::vector<ClusterEvent>& events) { on_applied(at, events); }));
}

void MasterEvents::subscribe(const AnswerFormat& format, const registry::CallerRights& rights,
                             std::shared_ptr<HttpStream> stream) {
  if (subscribers_.size() >= subscribers_max) evict_subscriber();
  if (subscribers_.empty()) {
    agents_.clear();
    frameworks_.clear();
    for (const auto& [id, agent] : registry_.state().agents()) {
      if (agent.state == AgentRecord::State::registered) agents_.insert(id);
    }
    for (const auto& [id, framework] : registry_.state().frameworks()) {
      if (framework.state != FrameworkRecord::State::removed) frameworks_.insert(id);
    }
    alarm_->set(host_.now() + beat_interval);
  }
  // The first state lists the framework of apps only if there are some.
  bool has_apps = false;
  for (const auto& [name, job] : registry_.state().jobs()) has_apps = has_apps || is_app(job.spec);
  if (!has_apps) frameworks_.erase(marathon::apps_framework());
  if (has_apps && subscribers_.empty()) frameworks_.insert(marathon::apps_framework());
  const std::uint64_t id = ++last_id_;
  auto on_gone = lifeline_.guard([this, id] { drop(id); });
  stream->on_closed([&host = host_, on_gone = std::move(on_gone)] { host.post(on_gone); });
  subscribers_.push_back({.id = id,
                          .format = format.format,
                          .stream = std::move(stream),
                          .sees_all = rights.allows(Right::view, {}),
                          .rights = rights});

  auto on_ready = lifeline_.guard(
      [this, id](Position at, std::string record) { on_state(id, at, std::move(record)); });
  reader_.read(rights, [&host = host_, format = format.format, on_ready](Reading* reading) {
    if (reading == nullptr) return;  // `close_all` follows.
    const std::string name = "subscribed " + std::string(mesos::media_type(format));
    const std::string& record =
        reading->page(name, [&] { return subscribed_record(reading->cluster(), format); });
    const Position at = reading->cluster().view().state.applied;
    host.post([on_ready, at, record]() mutable { on_ready(at, std::move(record)); });
  });
}

// Ends the oldest stream of the user who has the most.
void MasterEvents::evict_subscriber() {
  std::map<std::string, std::size_t> counts;
  for (const Subscriber& one : subscribers_) ++counts[one.rights.caller().name];
  const auto evicted = std::ranges::max_element(
      subscribers_, {}, [&](const Subscriber& one) { return counts.at(one.rights.caller().name); });
  evicted->stream->close();
  subscribers_.erase(evicted);
}

// Events cannot correct a first state that other grants have filtered.
void MasterEvents::end_outdated_streams() {
  const registry::AccessControl access(registry_.state());
  std::erase_if(subscribers_, [&](const Subscriber& one) {
    const registry::CallerRights now = access.rights_of(one.rights.caller());
    if (one.sees_all ? now.allows(Right::view, {}) : now.has_same_grants(one.rights)) return false;
    one.stream->abort();
    return true;
  });
}

void MasterEvents::on_state(std::uint64_t id, Position at, std::string record) {
  const auto subscriber = std::ranges::find(subscribers_, id, &Subscriber::id);
  if (subscriber == subscribers_.end()) return;
  flush();  // This subscriber holds these events, too.
  HttpStream& stream = *subscriber->stream;
  subscriber->has_state = true;
  stream.write(std::move(record));
  MasterEvent heartbeat;
  heartbeat.set_type(MasterEvent::HEARTBEAT);
  stream.write(mesos::to_record(heartbeat, subscriber->format));
  for (const auto& [position, event] : std::exchange(subscriber->held, {})) {
    if (position > at) stream.write(*event);
  }
}

void MasterEvents::send(Position at, const MasterEvent& event, const TaskKey& subject) {
  std::optional<AccessObject> object;
  const auto may_see = [&](const Subscriber& subscriber) {
    if (subscriber.sees_all) return true;
    if (event.has_agent_added()) return false;  // `on_agent` sends each its own version.
    if (!subject.task && (!subject.framework || subject.framework == jobs_framework())) return true;
    if (!object) {
      object = subject.task ? registry::object_of(registry_.state(), subject)
                            : registry::object_of(registry_.state(), subject.framework);
    }
    return subscriber.rights.allows(Right::view, *object);
  };
  for (std::size_t i = 0; i < formats.size(); ++i) {
    if (std::ranges::find(subscribers_, formats[i], &Subscriber::format) == subscribers_.end()) {
      continue;
    }
    std::string record = mesos::to_record(event, formats[i]);
    Record held;
    for (Subscriber& subscriber : subscribers_) {
      if (subscriber.format != formats[i] || !may_see(subscriber)) continue;
      if (subscriber.has_state && !subscriber.sees_all) subscriber.stream->write(record);
      if (subscriber.has_state) continue;
      if (!held) held = std::make_shared<const std::string>(record);
      subscriber.held.emplace_back(at, held);
    }
    for (Group& group : groups_) group.unwritten[i].push_back(record);
  }
  for (Group& group : groups_) {
    if (group.writes == 0) flush(group);
  }
}

void MasterEvents::flush() {
  for (Group& group : groups_) flush(group);
}

void MasterEvents::flush(Group& group) {
  for (std::size_t i = 0; i < formats.size(); ++i) {
    const std::vector<std::string> records = std::exchange(group.unwritten[i], {});
    if (records.empty()) continue;
    std::vector<std::shared_ptr<HttpStream>> streams;
    for (const Subscriber& subscriber : subscribers_) {
      const bool is_ready = subscriber.has_state && subscriber.sees_all &&
                            subscriber.format == formats[i] &&
                            &groups_[subscriber.id % groups_.size()] == &group;
      if (is_ready) streams.push_back(subscriber.stream);
    }
    if (streams.empty()) continue;
    ++group.writes;
    auto on_sent = lifeline_.guard([this, &group] {
      if (--group.writes == 0) flush(group);
    });
    HttpStream::write_to_all(std::move(streams), http::SharedChunks(records),
                             [&host = host_, on_sent] { host.post(on_sent); });
  }
}

void MasterEvents::beat() {
  MasterEvent event;
  event.set_type(MasterEvent::HEARTBEAT);
  send(Position(), event);
  if (!subscribers_.empty()) alarm_->set(host_.now() + beat_interval);
}

void MasterEvents::drop(std::uint64_t id) {
  std::erase_if(subscribers_, [id](const Subscriber& one) { return one.id == id; });
}

void MasterEvents::close_all() {
  flush();
  for (const Subscriber& subscriber : subscribers_) subscriber.stream->close();
  subscribers_.clear();
}

void MasterEvents::on_applied(Position at, const std::vector<ClusterEvent>& events) {
  if (subscribers_.empty()) return;
  for (const ClusterEvent& event : events) on_event(at, event);
}

void MasterEvents::on_event(Position at, const ClusterEvent& event) {
  using Kind = ClusterEvent::Kind;
  switch (event.kind) {
    case Kind::access_changed: return end_outdated_streams();
    case Kind::task_launched: return on_task(at, event.task);
    case Kind::task_ended: {
      const TaskRecord* record = registry_.state().find(event.task);
      if (record != nullptr) send_status(at, event.task, record->status);
      return;
    }
    case Kind::agent_registered: return on_agent(at, event.agent);
    case Kind::agent_lost: {
      if (agents_.erase(event.agent) == 0) return;
      MasterEvent removed;
      removed.set_type(MasterEvent::AGENT_REMOVED);
      removed.mutable_agent_removed()->mutable_agent_id()->set_value(mesos_id(event.agent));
      return send(at, removed);
    }
    case Kind::framework_registered:
    case Kind::framework_disconnected:
    case Kind::framework_removed: return on_framework(at, event.framework);
    default: return;
  }
}

void MasterEvents::on_task(Position at, const TaskKey& key) {
  const ClusterState& state = registry_.state();
  const TaskRecord* record = state.find(key);
  const FrameworkRecord* framework = state.find(key.framework);
  if (record == nullptr || framework == nullptr) return;
  Submitted submitted = read_submitted(key, record->own_spec());
  if (submitted.executor) return;
  hide_submitted_values(submitted);  // All subscribers get the same event.
  const JobSpec* app = app_job_of(state, key);
  if (app != nullptr) {
    const DocumentRecord* service = state.documents().get(document_of_service(app->service));
    describe(app_version_of(*app, service), *record->resources, submitted.task);
    if (frameworks_.insert(marathon::apps_framework()).second) {
      MasterEvent event;
      event.set_type(MasterEvent::FRAMEWORK_ADDED);
      write(apps_framework_of(*framework), true,
            *event.mutable_framework_added()->mutable_framework());
      send(at, event);
    }
  }
  MasterEvent added;
  added.set_type(MasterEvent::TASK_ADDED);
  write(
      TaskFacts{.key = record->key,
                .name = record->name,
                .agent = record->agent,
                .resources = *record->resources,
                .role = role_of_task(*record, record->job ? state.find(record->job->job) : nullptr,
                                     framework->role),
                .state = record->status.state,
                .status = record->status,
                .steps = record->details->steps,
                .address = {},
                .info = std::move(submitted.task),
                .process = submitted.process,
                .is_app = app != nullptr},
      *added.mutable_task_added()->mutable_task());
  send(at, added, key);
}

void MasterEvents::on_report(const TaskKey& key, const TaskStatus& status) {
  if (!subscribers_.empty()) send_status(registry_.applied().next(), key, status);
}

void MasterEvents::send_status(Position at, const TaskKey& key, const TaskStatus& status) {
  if (mesos::executor_id_of(key.task.value())) return;
  MasterEvent updated;
  updated.set_type(MasterEvent::TASK_UPDATED);
  auto& task = *updated.mutable_task_updated();
  const TaskKey shown = app_job_of(registry_.state(), key) != nullptr ? app_task_key(key) : key;
  task.mutable_framework_id()->set_value(mesos_id(shown.framework));
  write(status, *task.mutable_status());
  task.mutable_status()->mutable_task_id()->set_value(mesos_id(shown.task));
  task.set_state(state_of(status.state));
  send(at, updated, key);
}

void MasterEvents::on_agent(Position at, const AgentId& id) {
  const AgentRecord* record = registry_.state().find(id);
  if (record == nullptr || !agents_.insert(id).second) return;
  send(at, agent_added_event(*record));
  for (Subscriber& one : subscribers_) {
    if (one.sees_all) continue;
    const AgentRecord visible = registry::without_hidden_reservations(*record, one.rights);
    std::string text = mesos::to_record(agent_added_event(visible), one.format);
    if (one.has_state) {
      one.stream->write(std::move(text));
    } else {
      one.held.emplace_back(at, std::make_shared<const std::string>(std::move(text)));
    }
  }
}

void MasterEvents::on_framework(Position at, const FrameworkId& id) {
  const FrameworkRecord* record = registry_.state().find(id);
  if (record == nullptr || is_further_role(id)) return;
  MasterEvent event;
  if (record->state == FrameworkRecord::State::removed) {
    if (frameworks_.erase(id) == 0) return;
    event.set_type(MasterEvent::FRAMEWORK_REMOVED);
    write(*record, *event.mutable_framework_removed()->mutable_framework_info());
    return send(at, event, {id, TaskId()});
  }
  const bool is_connected = record->state == FrameworkRecord::State::active;
  const bool is_new = frameworks_.insert(id).second;
  event.set_type(is_new ? MasterEvent::FRAMEWORK_ADDED : MasterEvent::FRAMEWORK_UPDATED);
  write(*record, is_connected,
        is_new ? *event.mutable_framework_added()->mutable_framework()
               : *event.mutable_framework_updated()->mutable_framework());
  send(at, event, {id, TaskId()});
}

}  // namespace cluster::gateway
