// Frameworks: subscription, calls, disconnection and removal.

#include "master/parts/frameworks.hpp"

#include <algorithm>
#include <cstdio>
#include <utility>

#include "base/task/framework_names.hpp"
#include "base/task/task_needs.hpp"
#include "master/parts/absences.hpp"
#include "master/parts/activity.hpp"
#include "master/parts/agents.hpp"
#include "master/parts/offers.hpp"
#include "master/parts/operations.hpp"
#include "master/parts/reserves.hpp"
#include "master/parts/sessions.hpp"
#include "master/parts/tasks.hpp"
#include "master/saturating.hpp"
#include "master/state/framework_teams.hpp"
#include "master/state/resumption.hpp"
#include "master/state/share_ledger.hpp"

namespace cluster::master {
namespace {

// True for the form of the ids that `new_id` creates. Such an id that is not recorded was never
// given out, or has been forgotten since.
bool is_given_id(std::string_view id) {
  const std::size_t start = framework_id_in(project_of_framework(id)).size();
  if (start == 0) return id.starts_with(framework_id_prefix);
  return id.size() > start && id.find_first_not_of("0123456789", start) == id.npos;
}

FrameworkRecord record_of(const wire::Subscribe& call, const FrameworkId& id, WallTime since) {
  return FrameworkRecord{.id = id,
                         .name = call.name,
                         .role = call.role,
                         .failover_timeout = call.failover_timeout,
                         .state = FrameworkRecord::State::active,
                         .since = since,
                         .info = call.info};
}

}  // namespace

void Frameworks::start(Timestamp at) {
  for (const auto& [id, record] : parts_.state.frameworks()) {
    if (record.state == FrameworkRecord::State::removed) continue;
    parts_.allocator.add_framework(id, record.role);
    parts_.allocator.set_framework_active(id, false);
    // Every framework gets at least an agent's timeout, because a failover is not its fault.
    const Duration away = parts_.absences.of(id, at.now);
    Framework& framework = frameworks_[id];
    framework.away_since = at.now;
    framework.away_until = saturating_add(
        at.now, std::max(record.failover_timeout - away, parts_.options.agent_timeout));
  }
}

FrameworkId Frameworks::new_id(std::string_view project) {
  const std::string prefix =
      project.empty() ? std::string(framework_id_prefix) : framework_id_in(project);
  last_number_ = std::max(last_number_, parts_.state.frameworks_made());
  FrameworkId id;
  do {
    char text[40];
    std::snprintf(text, sizeof text, "%06llu", static_cast<unsigned long long>(++last_number_));
    id = FrameworkId(prefix + text);
  } while (parts_.state.find(id) || frameworks_.contains(id));
  return id;
}

void Frameworks::subscribe(Timestamp at, SessionId id, const wire::Subscribe& call, Caller shown,
                           Caller caller, Effects& effects) {
  Session& session = *parts_.sessions.find(id);
  if (session.framework && session.framework != call.framework) {
    return end_session(at, id, Errc::protocol,
                       "the session belongs to framework " + session.framework.value(), effects);
  }
  const FrameworkRecord* record = parts_.state.find(call.framework);
  const auto known = frameworks_.find(call.framework);
  const bool is_going = known != frameworks_.end() && known->second.removing;
  if (is_going || (record && record->state == FrameworkRecord::State::removed)) {
    return end_session(at, id, Errc::closed, "the framework was removed", effects);
  }
  if (!record && known == frameworks_.end() && is_given_id(call.framework.value())) {
    return end_session(at, id, Errc::not_found,
                       "no framework " + call.framework.value() + "; subscribe without an id",
                       effects);
  }
  if (!record && known == frameworks_.end()) {
    const auto fits = registry::ShareLedger().take(
        parts_.state,
        {.limit = registry::SharedLimit::frameworks,
         .owner = registry::share_owner(parts_.state, AccessObject{.role = call.role})});
    if (!fits) return end_session(at, id, fits.error().code, fits.error().context, effects);
  }

  const std::string_view project = project_of_framework(call.framework.value());
  const bool needs_id = call.framework.value() == framework_id_in(project);
  const FrameworkId framework = needs_id ? new_id(project) : call.framework;
  Framework& link = frameworks_[framework];
  if (parts_.sessions.drop_if_older(at, id, link.newest_session, effects)) return;
  if (link.session && link.session != id) {
    const SessionId old = link.session;
    parts_.sessions.find(old)->framework = FrameworkId();
    disconnect(at, framework, effects);
    end_session(at, old, Errc::fenced, "another scheduler has subscribed as " + framework.value(),
                effects);
  }
  session.framework = framework;
  link.session = id;
  link.newest_session = session.number;
  link.subscribed = false;
  link.away_until = time_never;
  link.role = call.role;
  link.takes_reserved = call.takes_reserved;
  link.leaves_revocable = call.leaves_revocable;
  link.offer_size = call.offer_size;
  set_caller(link, std::move(shown), std::move(caller));
  ++parts_.counters.subscriptions;
  if (!link.registering && record && *record == record_of(call, framework, record->since)) {
    return complete_subscription(at, framework, effects);
  }
  link.registering = record_of(call, framework, at.wall);
  effects.propose(
      RegisterFramework{*link.registering},
      if_refused([this, framework](Timestamp later, const std::string& why, Effects& then) {
        on_registration_refused(later, framework, why, then);
      }));
}

// The framework may have come back while the command was in progress.
void Frameworks::on_disconnected(Timestamp at, const FrameworkId& id, Effects& effects) {
  auto link = frameworks_.find(id);
  if (link == frameworks_.end()) return;
  link->second.disconnecting = false;
  const FrameworkRecord* known = parts_.state.find(id);
  const bool is_back = link->second.session && !link->second.registering && known &&
                       known->state == FrameworkRecord::State::disconnected;
  if (!is_back) return;
  FrameworkRecord record = *known;
  record.since = at.wall;
  effects.propose(RegisterFramework{std::move(record)});
}

void Frameworks::on_registered(Timestamp at, const FrameworkId& id, Effects& effects) {
  const FrameworkRecord* record = parts_.state.find(id);
  if (!record || record->state != FrameworkRecord::State::active) return;
  Framework& link = frameworks_[id];
  link.registering.reset();
  parts_.allocator.add_framework(id, record->role);
  parts_.allocator.set_framework_active(id, link.subscribed);
  if (link.session && !link.subscribed) {
    complete_subscription(at, id, effects);
  } else if (!link.session) {
    // It left before its registration was complete; its time away starts now.
    on_away(at, id, effects);
  }
}

void Frameworks::complete_subscription(Timestamp at, const FrameworkId& id, Effects& effects) {
  Framework& link = frameworks_.at(id);
  // Offers that were made earlier on the same session are void now.
  parts_.offers.rescind_of(at, id, effects);
  link.subscribed = true;
  parts_.activity.on_framework(id);
  effects.send(
      link.session,
      wire::SchedulerMessage(wire::Subscribed{
          .framework = id, .term = parts_.term, .ping_interval = parts_.options.ping_interval}));
  parts_.logger.info("framework subscribed", "framework", id);
  if (!std::exchange(link.is_caught_up, true)) {
    const auto& ended = parts_.state.ended_tasks();
    for (auto key = ended.lower_bound(TaskKey{id, {}}); key != ended.end() && key->framework == id;
         ++key) {
      if (id == jobs_framework()) {
        if (registry::is_resumable(parts_.state, *parts_.state.find(*key))) continue;
        effects.propose(AcknowledgeTask{*key});
        continue;
      }
      link.streams[key->task].add(parts_.state.find(*key)->status,
                                  parts_.options.limits.updates_max);
    }
  }
  for (auto& [task, stream] : link.streams) {
    stream.rewind();
    send_next(TaskKey{id, task}, stream, effects);
  }
  parts_.allocator.set_offer_size(id, link.offer_size);
  parts_.allocator.set_framework_active(id, true);
  // The job scheduler claims what it needs.
  if (id == jobs_framework()) {
    parts_.allocator.suppress(id);
  } else {
    parts_.allocator.revive(id);
  }
  if (link.takes_reserved) parts_.reserves.add(id, link.role);
  parts_.operations.on_subscribed(id, effects);
  parts_.offers.on_change(at);
}

void Frameworks::disconnect(Timestamp at, const FrameworkId& id, Effects& effects) {
  Framework& link = frameworks_.at(id);
  link.session = SessionId();
  link.subscribed = false;
  parts_.activity.on_framework(id);
  parts_.allocator.set_framework_active(id, false);
  parts_.reserves.remove(id);
  parts_.offers.rescind_of(at, id, effects);
}

void Frameworks::on_away(Timestamp at, const FrameworkId& id, Effects& effects) {
  disconnect(at, id, effects);
  Framework& link = frameworks_.at(id);
  const FrameworkRecord* record = parts_.state.find(id);
  if (!record) {
    if (!link.registering) frameworks_.erase(id);
    return;
  }
  link.away_since = at.now;
  link.away_until = saturating_add(at.now, record->failover_timeout);
  parts_.logger.info("framework away", "framework", id);
  if (link.away_until <= at.now) remove(at, id, effects);
}

void Frameworks::remove(Timestamp at, const FrameworkId& id, Effects& effects) {
  Framework& link = frameworks_.at(id);
  // The jobs' framework is never removed, because the cluster's jobs must stay when its scheduler
  // disconnects.
  if (id == jobs_framework()) {
    link.away_until = time_never;
    return;
  }
  if (std::exchange(link.removing, true)) return;
  effects.propose(RemoveFramework{.framework = id, .at = at.wall},
                  if_refused([this, id](Timestamp, const std::string&, Effects&) {
                    if (auto entry = frameworks_.find(id); entry != frameworks_.end()) {
                      entry->second.removing = false;
                    }
                  }));
}

// Separate events end the framework's open tasks; nobody is left to be informed of their ends.
void Frameworks::on_removed(Timestamp at, const FrameworkId& id, Effects& effects) {
  parts_.reserves.remove(id);
  parts_.offers.rescind_of(at, id, effects);
  parts_.allocator.remove_framework(id);
  parts_.logger.info("framework removed", "framework", id);
  if (auto entry = frameworks_.find(id); entry != frameworks_.end()) {
    const SessionId session = entry->second.session;
    if (session) parts_.sessions.find(session)->framework = FrameworkId();
    frameworks_.erase(entry);
    if (session) end_session(at, session, Errc::closed, "the framework was removed", effects);
  }
}

void Frameworks::check(Timestamp at, Effects& effects) {
  std::vector<FrameworkId> overdue;
  bool has_expired_token = false;
  for (auto& [id, link] : frameworks_) {
    if (registry::is_of_removed_project(parts_.state, id)) overdue.push_back(id);
    if (link.session) {
      has_expired_token = has_expired_token || link.token_ends <= at.wall;
      continue;
    }
    if (link.away_until <= at.now) overdue.push_back(id);
    // Records since when the framework is away, for the next leader. This is not done for short
    // absences, to avoid the log entry.
    const FrameworkRecord* record = parts_.state.find(id);
    const bool is_worth_it = !link.disconnecting && !link.removing && record &&
                             record->state == FrameworkRecord::State::active &&
                             link.away_since + parts_.options.agent_timeout <= at.now;
    if (!is_worth_it) continue;
    link.disconnecting = true;
    const auto away =
        std::chrono::duration_cast<std::chrono::milliseconds>(at.now - link.away_since);
    effects.propose(DisconnectFramework{.framework = id, .at = at.wall - away},
                    if_refused([this, gone = id](Timestamp, const std::string&, Effects&) {
                      if (auto entry = frameworks_.find(gone); entry != frameworks_.end()) {
                        entry->second.disconnecting = false;
                      }
                    }));
  }
  for (const FrameworkId& id : overdue) remove(at, id, effects);
  if (has_expired_token) check_rights(at, effects);

  std::vector<SessionId> silent;
  for (const auto& [id, session] : parts_.sessions.all()) {
    if (session.lane != Lane::scheduler || is_inner(id)) continue;
    if (session.heard + parts_.options.scheduler_timeout <= at.now) {
      silent.push_back(id);
    } else if (session.framework && session_of(session.framework) == id) {
      effects.send(id, wire::SchedulerMessage(wire::SchedulerPing{}));
    }
  }
  for (SessionId session : silent) {
    parts_.logger.warning("scheduler silent", "session", session);
    parts_.sessions.drop(at, session, effects);
  }
}

void Frameworks::on(Timestamp at, const FrameworkId& id, const wire::SchedulerMessage& call,
                    Effects& effects) {
  if (const auto* accepted = call.get_if<wire::Accept>()) {
    parts_.offers.accept(at, id, *accepted, effects);
  } else if (const auto* declined = call.get_if<wire::Decline>()) {
    parts_.offers.decline(at, id, *declined);
  } else if (call.is<wire::Suppress>()) {
    parts_.allocator.suppress(id);
    parts_.reserves.suppress(id);
  } else if (call.is<wire::Revive>()) {
    parts_.allocator.revive(id);
    parts_.reserves.revive(id);
    parts_.offers.on_change(at);
  } else if (const auto* killed = call.get_if<wire::Kill>()) {
    kill(at, TaskKey{id, killed->task}, effects);
  } else if (const auto* acknowledged = call.get_if<wire::Acknowledge>()) {
    acknowledge(TaskKey{id, acknowledged->task}, acknowledged->sequence, effects);
  } else if (const auto* asked = call.get_if<wire::Reconcile>()) {
    reconcile(at, id, *asked, effects);
  } else if (const auto* message = call.get_if<wire::ExecutorMessage>()) {
    pass_on(id, *message, effects);
  } else if (const auto* heard = call.get_if<wire::OperationAcknowledgement>()) {
    parts_.operations.on(id, *heard, effects);
  } else if (call.is<wire::Explain>()) {
    effects.send(session_of(id),
                 wire::SchedulerMessage(wire::Explained{parts_.allocator.explain(id)}));
  } else if (call.is<wire::Teardown>()) {
    if (id == jobs_framework()) {
      return refuse_call(id, Errc::permission, "the cluster's own framework can't be removed",
                         effects);
    }
    remove(at, id, effects);
  } else {
    parts_.sessions.protocol_error(at, session_of(id),
                                   Error{Errc::protocol, "not a call of a scheduler"}, effects);
  }
}

void Frameworks::pass_on(const FrameworkId& id, const wire::ExecutorMessage& message,
                         Effects& effects) {
  const AgentId agent = parts_.tasks.agent_of({id, message.executor});
  if (!agent || (message.agent && message.agent != agent)) return;
  // Only agents that support executors know the message.
  if (!unmet_need({"is_executor"}, parts_.agents.features(agent)).empty()) return;
  if (const SessionId session = parts_.agents.session_of(agent)) {
    effects.send(session, wire::AgentMessage(
                              wire::AgentExecutorMessage{id, message.executor, message.data}));
  }
}

void Frameworks::on(const AgentId& agent, const wire::AgentExecutorMessage& message,
                    Effects& effects) {
  if (const SessionId session = session_of(message.framework)) {
    effects.send(session, wire::SchedulerMessage(
                              wire::ExecutorMessage{agent, message.executor, message.data}));
  }
}

void Frameworks::kill(Timestamp at, const TaskKey& key, Effects& effects) {
  if (parts_.tasks.is_alive(key)) {
    parts_.tasks.kill(key, effects);
  } else if (!parts_.state.find(key)) {  // Otherwise the update with its end is already being
                                         // delivered.
    notify(at, key, TaskState::lost, "reconciliation", "no such task", effects);
  }
}

void Frameworks::reconcile(Timestamp at, const FrameworkId& id, const wire::Reconcile& asked,
                           Effects& effects) {
  const SessionId session = session_of(id);
  auto answer_one = [&](const TaskRecord& record) {
    TaskStatus status = parts_.tasks.status_of(record);
    status.sequence = 0;
    effects.send(session, wire::SchedulerMessage(wire::Update{std::move(status)}));
  };
  if (asked.tasks.empty()) {
    for (auto task = parts_.state.tasks().lower_bound(TaskKey{id, TaskId()});
         task != parts_.state.tasks().end() && task->first.framework == id; ++task) {
      if (!is_terminal(task->second.status.state)) answer_one(task->second);
    }
  }
  for (const TaskId& task : asked.tasks) {
    const TaskKey key{id, task};
    if (const TaskRecord* record = parts_.state.find(key)) {
      answer_one(*record);
    } else if (parts_.tasks.is_known(key)) {
      notify(at, key, TaskState::staging, "", "the launch is being committed", effects);
    } else {
      notify(at, key, TaskState::lost, "reconciliation", "no such task", effects);
    }
  }
}

void Frameworks::refuse_call(const FrameworkId& id, Errc code, std::string why, Effects& effects) {
  effects.send(session_of(id), wire::SchedulerMessage(wire::SchedulerError{
                                   .error = Error{code, std::move(why)}, .fatal = false}));
}

void Frameworks::end_session(Timestamp at, SessionId id, Errc code, std::string why,
                             Effects& effects) {
  parts_.logger.info("scheduler session ended", "session", id, "why", why);
  effects.send(id, wire::SchedulerMessage(
                       wire::SchedulerError{.error = Error{code, std::move(why)}, .fatal = true}));
  parts_.sessions.drop(at, id, effects);
}

void Frameworks::forgive_silence(Time until) {
  for (auto& [id, framework] : frameworks_) {
    if (framework.session) continue;
    framework.away_since = std::max(framework.away_since, until);
    framework.away_until = std::max(framework.away_until, until + parts_.options.agent_timeout);
  }
}

void Frameworks::on_registration_refused(Timestamp at, const FrameworkId& id,
                                         const std::string& why, Effects& effects) {
  auto entry = frameworks_.find(id);
  if (entry == frameworks_.end() || !std::exchange(entry->second.registering, {})) return;
  const SessionId session = entry->second.session;
  if (!parts_.state.find(id)) frameworks_.erase(entry);
  if (session) end_session(at, session, Errc::invalid_argument, why, effects);
}

bool Frameworks::begin_launch(const FrameworkId& id) {
  Framework& framework = frameworks_.at(id);
  if (framework.launches >= parts_.options.limits.launches_max) return false;
  ++framework.launches;
  return true;
}

bool Frameworks::end_launch(const FrameworkId& id) {
  auto entry = frameworks_.find(id);
  if (entry == frameworks_.end()) return false;
  --entry->second.launches;
  return true;
}

std::size_t Frameworks::connected_count() const {
  return static_cast<std::size_t>(std::ranges::count_if(
      frameworks_, [](const auto& entry) { return entry.second.subscribed; }));
}

void Frameworks::add_to(LiveView& view) const {
  for (const auto& [id, framework] : frameworks_) {
    if (framework.subscribed) view.frameworks.push_back(id);
  }
}

void Frameworks::queue_update(const TaskKey& key, TaskStatus status, Effects& effects) {
  auto link = frameworks_.find(key.framework);
  if (link == frameworks_.end()) return;  // The framework was removed.
  // The job scheduler reads the state instead, which shows it the end of a task at once.
  if (key.framework == jobs_framework()) {
    const bool is_over = link->second.is_caught_up && is_terminal(status.state);
    if (is_over && !registry::is_resumable(parts_.state, *parts_.state.find(key))) {
      effects.propose(AcknowledgeTask{key});
    }
    return;
  }
  UpdateStream& stream = link->second.streams[key.task];
  stream.add(status, parts_.options.limits.updates_max);
  send_next(key, stream, effects);
}

void Frameworks::send_next(const TaskKey& key, UpdateStream& stream, Effects& effects) {
  const SessionId session = session_of(key.framework);
  if (!session) return;
  if (auto status = stream.next()) {
    ++parts_.counters.updates_sent;
    effects.send(session, wire::SchedulerMessage(wire::Update{*std::move(status)}));
  }
}

void Frameworks::acknowledge(const TaskKey& key, std::uint64_t sequence, Effects& effects) {
  Framework& link = frameworks_.at(key.framework);
  auto stream = link.streams.find(key.task);
  if (stream == link.streams.end()) return;
  const auto heard = stream->second.acknowledge(sequence);
  if (!heard) return;
  if (is_terminal(heard->state)) {
    link.streams.erase(stream);
    effects.propose(AcknowledgeTask{key});
  } else {
    send_next(key, stream->second, effects);
  }
}

void Frameworks::notify(Timestamp at, const TaskKey& key, TaskState state, std::string reason,
                        std::string message, Effects& effects) {
  const SessionId session = session_of(key.framework);
  if (!session) return;  // When the framework is back, it asks for what it does not know.
  effects.send(session,
               wire::SchedulerMessage(wire::Update{TaskStatus{.task = key.task,
                                                              .state = state,
                                                              .reason = std::move(reason),
                                                              .message = std::move(message),
                                                              .at = at.wall}}));
}

SessionId Frameworks::session_of(const FrameworkId& id) const {
  auto entry = frameworks_.find(id);
  return entry != frameworks_.end() && entry->second.subscribed ? entry->second.session
                                                                : SessionId();
}

}  // namespace cluster::master
