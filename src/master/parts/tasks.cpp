// Tasks: from the proposed launch to the committed end.

#include "master/parts/tasks.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include "api/model/format.hpp"
#include "api/model/job_graph.hpp"
#include "api/model/restart_policy.hpp"
#include "api/model/task_digests.hpp"
#include "base/check.hpp"
#include "master/history/annotator.hpp"
#include "master/history/task_reports.hpp"
#include "master/parts/activity.hpp"
#include "master/parts/agents.hpp"
#include "master/parts/framework_network.hpp"
#include "master/parts/frameworks.hpp"
#include "master/parts/offers.hpp"
#include "master/parts/reserves.hpp"
#include "master/parts/secrets.hpp"
#include "master/parts/task_tokens.hpp"
#include "master/state/task_callers.hpp"

namespace cluster::master {
namespace {

// The end of a task also has its images, but the tasks that start meanwhile need the same ones.
void report_images(const ClusterState& state, const TaskKey& key, const TaskStatus& status,
                   Effects& effects) {
  const TaskRecord* task = state.find(key);
  const JobRecord* job = task != nullptr && task->job ? state.find(task->job->job) : nullptr;
  if (job == nullptr || !pins_first_images(*job) ||
      state.format() < registry::format_of_safe_defaults)
    return;
  auto images = decode_task_digests(status.digests.view()).images;
  if (!std::ranges::includes(job->images, images))
    effects.propose(ReportImages{key.task, std::move(images)});
}

}  // namespace

void Tasks::launch(Timestamp at, TaskRecord record, const Account& account, Effects& effects) {
  record.status = {
      .task = record.key.task, .state = TaskState::staging, .agent = record.agent, .at = at.wall};
  record.launched_at = at.wall;
  const TaskKey key = record.key;
  tasks_.insert({.key = key, .agent = record.agent, .resources = record.resources});
  launches_[record.agent].emplace(key, Launch{account, *record.details});
  if (record.details) parts_.reserves.on_changed(record.agent);
  parts_.activity.on_accepted(at, key);
  effects.propose(LaunchTask{std::move(record)},
                  if_refused([this, key](Timestamp later, const std::string& why, Effects& then) {
                    on_launch_refused(later, key, why, then);
                  }));
}

bool Tasks::is_ending(const TaskKey& key) const {
  const LivingTask* task = tasks_.get(key);
  return task && task->end_proposed;
}

bool Tasks::is_alive(const TaskKey& key) const {
  const TaskRecord* record = parts_.state.find(key);
  return tasks_.contains(key) || (record && !is_terminal(record->status.state));
}

AgentId Tasks::agent_of(const TaskKey& key) const {
  if (const LivingTask* task = tasks_.get(key)) return task->end_proposed ? AgentId() : task->agent;
  const TaskRecord* record = parts_.state.find(key);
  return record && !is_terminal(record->status.state) ? record->agent : AgentId();
}

LivingTask* Tasks::find_alive(const TaskKey& key) {
  if (LivingTask* known = tasks_.change(key)) return known;
  if (!is_alive(key)) return nullptr;
  // The key of the record shares its text; that of a message has its own.
  const TaskRecord& record = *parts_.state.find(key);
  return &tasks_.insert({.key = record.key, .agent = record.agent, .committed = true});
}

void Tasks::on_launched(Timestamp at, const ClusterEvent& event, Effects& effects) {
  const TaskKey& key = event.task;
  // The registration that follows charges the resources of a resumed task, and compares it.
  if (event.message == launch_is_resumed) {
    CLUSTER_CHECK(!tasks_.contains(key), "a lost task is not launched again", key.task);
    ++parts_.counters.tasks_resumed;
    return parts_.logger.info("task resumed", "task", key.task, "agent", event.agent);
  }
  parts_.activity.on_committed(at, key);
  if (const TaskRecord* record = parts_.state.find(key)) {
    send_task(at, parts_, *record, false, effects);
  }
  LivingTask* task = tasks_.change(key);
  if (!task) {  // An earlier leader proposed it.
    parts_.allocator.charge(key.framework, event.agent, event.resources, event.account);
    parts_.reserves.on_changed(event.agent);
    return;
  }
  parts_.frameworks.end_launch(key.framework);
  forget_launch(key, event.agent);
  task->committed = true;
  task->resources = {};
  if (std::exchange(task->kill_wanted, false)) kill(key, effects);
}

void Tasks::on_launch_refused(Timestamp at, const TaskKey& key, const std::string& why,
                              Effects& effects) {
  const std::optional<LivingTask> task = tasks_.erase(key);
  if (!task) return;
  parts_.allocator.recover(key.framework, task->agent, task->resources, Time::min(),
                           launches_.at(task->agent).at(key).account);
  parts_.offers.on_change(at);
  forget_launch(key, task->agent);
  parts_.reserves.on_changed(task->agent);
  ++parts_.counters.launches_refused;
  if (!parts_.frameworks.end_launch(key.framework)) return;
  parts_.frameworks.notify(at, key, TaskState::dropped, "launch_refused", why, effects);
}

void Tasks::forget_launch(const TaskKey& key, const AgentId& agent) {
  auto of_agent = launches_.find(agent);
  of_agent->second.erase(key);
  if (of_agent->second.empty()) launches_.erase(of_agent);
}

// The end is committed. Now the resources are free, the agent may forget the task, and the
// framework is informed.
void Tasks::on_ended(Timestamp at, const ClusterEvent& event, Effects& effects) {
  const TaskKey& key = event.task;
  parts_.allocator.recover(key.framework, event.agent, event.resources, Time::min(), event.account);
  parts_.reserves.on_changed(event.agent);
  parts_.offers.on_change(at);
  ++parts_.counters.tasks_ended;
  parts_.activity.on_ended(parts_.state, key);
  const std::optional<LivingTask> known = tasks_.erase(key);
  if (const SessionId session = parts_.agents.session_of(event.agent)) {
    if (known && known->end_proposed) {
      effects.send(session, wire::AgentMessage(wire::AgentUpdateAck{key.framework, key.task,
                                                                    known->end_sequence}));
    } else {  // The agent did not report this end and may still run the task.
      effects.send(session, wire::AgentMessage(wire::KillAgentTask{key.framework, key.task}));
    }
  }
  if (event.is_acknowledged) return;
  const TaskRecord* record = parts_.state.find(key);
  if (!record || !is_terminal(record->status.state)) return;
  parts_.frameworks.queue_update(key, record->status, effects);
}

// Handles an agent's report about a task, as an update or during registration.
void Tasks::on_update(Timestamp at, const AgentId& agent, const FrameworkId& framework,
                      const TaskStatus& said, Effects& effects) {
  const TaskKey key{framework, said.task};
  const SessionId session = parts_.agents.connection_of(agent);
  const wire::AgentMessage acknowledgement =
      wire::AgentUpdateAck{framework, said.task, said.sequence};
  LivingTask* known = find_alive(key);
  if (!known || known->agent != agent || !known->committed) {
    // The task has ended here, or was never committed for this agent: the record is authoritative.
    if (auto late = explanation_of_loss(parts_, at.wall, agent, key, said)) {
      // The agent repeats its report to the next leader until it is acknowledged.
      effects.propose(*std::move(late), [session, acknowledgement](
                                            Timestamp, const Result<void>& result, Effects& then) {
        if (result || result.error().outcome != Outcome::maybe) then.send(session, acknowledgement);
      });
    } else {
      effects.send(session, acknowledgement);
    }
    // An agent answers a repeated kill with its status, so a task that is ending gets no other one.
    if (!is_terminal(said.state) && said.state != TaskState::killing) {
      effects.send(session, wire::AgentMessage(wire::KillAgentTask{framework, said.task}));
    }
    return parts_.agents.on_stray(at, agent, key, !is_terminal(said.state), effects);
  }
  LivingTask& task = *known;
  TaskStatus status = normalized(task, said);
  if (is_terminal(status.state)) {
    if (status.data.size() > parts_.options.limits.status_data_max) {
      status.message += (status.message.empty() ? "" : "; ") + std::string("its data of ") +
                        std::to_string(status.data.size()) + " bytes was dropped; the most is " +
                        std::to_string(parts_.options.limits.status_data_max);
      status.data = Bytes();
      if (status.state == TaskState::finished) {
        status.state = TaskState::failed;
        status.reason = "result";
      }
    }
    task.end_sequence = std::max(task.end_sequence, said.sequence);
    // The agent gets its acknowledgement when the end is committed.
    if (std::exchange(task.end_proposed, true)) return;
    parts_.agents.on_launch_news(at, agent, task.key, status, effects);
    // An acknowledgement needs a sequence number, which starts at 1.
    status.sequence = std::max<std::uint64_t>(status.sequence, 1);
    if (status.at == WallTime{}) status.at = at.wall;
    record_oom_kills(parts_.state, key, task.latest, status, effects);
    status.oom_kills = 0;
    if (const TaskRecord* record = parts_.state.find(key)) {
      explain_kill(parts_.state, *record, status);
      if (const JobRecord* job = record->job ? parts_.state.find(record->job->job) : nullptr)
        classify_end(job->spec, status);
    }
    EndTask end{.key = key, .status = std::move(status)};
    add_step(task, end.status);
    end.steps = std::move(task.steps);
    effects.propose(std::move(end));
    return;
  }
  effects.send(session, acknowledgement);
  on_progress(at, task, std::move(status), effects);
}

// A new leader does this for every task of the cluster, so each record is looked up only once.
void Tasks::reconcile(Timestamp at, const AgentId& agent, std::vector<wire::AgentTask> reported,
                      Effects& effects) {
  const TasksOfAgent* its = parts_.state.tasks_of(agent);
  const std::span<const TaskKey> keys = its ? its->keys : std::span<const TaskKey>();
  std::vector<const TaskRecord*> records;
  records.reserve(keys.size());
  for (const TaskKey& key : keys) records.push_back(parts_.state.find(key));
  std::vector<bool> is_reported(keys.size());
  for (auto& [framework, status] : reported) {
    const TaskKey key{framework, status.task};
    const auto i = static_cast<std::size_t>(std::ranges::lower_bound(keys, key) - keys.begin());
    const TaskRecord* record = i < keys.size() && keys[i] == key ? records[i] : nullptr;
    if (record) is_reported[i] = true;
    status.at = parts_.agents.leader_time(at, agent, status.at, record);
    const bool is_open = record && !is_terminal(record->status.state) && !is_terminal(status.state);
    LivingTask* task =
        is_open ? tasks_.try_insert({.key = record->key, .agent = record->agent, .committed = true})
                : nullptr;
    if (!task) {
      on_update(at, agent, framework, status, effects);
      continue;
    }
    // This needs no acknowledgement: once it is registered, an agent repeats each update that no
    // leader has acknowledged.
    on_progress(at, *task, normalized(*task, std::move(status)), effects);
  }
  const bool has_secrets = !parts_.state.secrets().empty();
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const TaskRecord* record = records[i];
    if (!record || is_terminal(record->status.state)) continue;
    // A task that the agent knows is sent again only for the values of its secrets and its token.
    if (is_reported[i] && !record->kill_requested && !has_secrets &&
        registry::identity_settings_of(parts_.state, *record) == nullptr)
      continue;
    if (is_ending(keys[i])) continue;
    // If the agent does not know the task, it ends as killed immediately.
    if (record->kill_requested) {
      // The task may need its token while it shuts down.
      if (is_reported[i]) static_cast<void>(send_task_token(at, parts_, *record, effects));
      send_kill(keys[i], effects);
    } else {
      send_task(at, parts_, *record, is_reported[i], effects);
    }
  }
}

TaskStatus Tasks::normalized(const LivingTask& task, TaskStatus status) const {
  status.task = task.key.task;
  status.agent = task.agent;
  // Truncate the texts, because an end that is too large for a log entry could never be committed.
  for (std::string* text : {&status.reason, &status.message}) {
    text->resize(std::min(text->size(), parts_.options.limits.status_text_max));
  }
  return status;
}

void Tasks::on_progress(Timestamp at, LivingTask& task, TaskStatus status, Effects& effects) {
  if (task.end_proposed || (task.latest && task.latest->sequence >= status.sequence)) return;
  const TaskKey key = task.key;
  parts_.agents.on_launch_news(at, task.agent, key, status, effects);
  add_step(task, status);
  if (!status.digests.empty() && (!task.latest || task.latest->digests != status.digests))
    report_images(parts_.state, key, status, effects);
  if (task.latest) record_restart(parts_.state, key, *task.latest, status, effects);
  record_oom_kills(parts_.state, key, task.latest, status, effects);
  if (status.state == TaskState::running && status.message.empty())
    status.message = network_warning_of(parts_, key);
  task.latest = status;
  parts_.activity.on_report(at, key, status);
  if (parts_.options.on_report) parts_.options.on_report(key, status);
  if (status.sequence > 0) parts_.frameworks.queue_update(key, std::move(status), effects);
}

void Tasks::amend_status(Timestamp at, const TaskKey& key, TaskStatus status) {
  LivingTask* task = find_alive(key);
  if (task == nullptr || !task->latest || task->latest->sequence != status.sequence) return;
  task->latest = status;
  parts_.activity.on_report(at, key, status);
  if (parts_.options.on_report) parts_.options.on_report(key, status);
}

void Tasks::add_step(LivingTask& task, const TaskStatus& status) const {
  if (!task.steps.empty() && task.steps.back().state == status.state) return;
  if (task.steps.size() >= parts_.options.limits.task_steps_max) {
    task.steps.erase(task.steps.begin());
  }
  task.steps.push_back({.state = status.state, .at = status.at});
}

void Tasks::kill(const TaskKey& key, Effects& effects) {
  LivingTask& task = *find_alive(key);
  if (!task.committed) {
    task.kill_wanted = true;
    return;
  }
  const TaskRecord* record = parts_.state.find(key);
  if (!record || task.end_proposed) return;
  if (record->kill_requested) return send_kill(key, effects);
  if (std::exchange(task.kill_proposed, true)) return;
  effects.propose(KillTask{key}, if_refused([this, key](Timestamp, const std::string&, Effects&) {
                    if (LivingTask* killed = tasks_.change(key)) killed->kill_proposed = false;
                  }));
}

void Tasks::send_kill(const TaskKey& key, Effects& effects) {
  if (LivingTask* known = tasks_.change(key)) known->kill_proposed = false;
  const TaskRecord* record = parts_.state.find(key);
  if (const SessionId session = record ? parts_.agents.session_of(record->agent) : SessionId()) {
    effects.send(session, wire::AgentMessage(wire::KillAgentTask{key.framework, key.task}));
  }
}

void Tasks::evict(const TaskKey& key, const std::string& why, Effects& effects) {
  const AgentId agent = agent_of(key);
  if (const SessionId session = agent ? parts_.agents.session_of(agent) : SessionId()) {
    effects.send(session, wire::AgentMessage(wire::KillAgentTask{key.framework, key.task, why}));
  }
}

TaskStatus Tasks::status_of(const TaskRecord& record) const {
  const LivingTask* task = tasks_.get(record.key);
  return task && task->latest ? *task->latest : record.status;
}

std::vector<HeldResources> Tasks::held_on(const AgentId& id) const {
  std::vector<HeldResources> held;
  if (const TasksOfAgent* its = parts_.state.tasks_of(id)) held = its->held;
  if (auto launches = launches_.find(id); launches != launches_.end()) {
    for (const auto& [key, launch] : launches->second) {
      held.push_back({key.framework, tasks_.at(key).resources, 1, launch.account});
    }
  }
  return held;
}

std::vector<TaskDetails> Tasks::launching_on(const AgentId& id) const {
  std::vector<TaskDetails> all;
  const auto launches = launches_.find(id);
  if (launches == launches_.end()) return all;
  for (const auto& [key, launch] : launches->second) {
    const bool uses_any = !launch.details.reserved.empty() || !launch.details.volumes.empty();
    if (uses_any) all.push_back(launch.details);
  }
  return all;
}

std::map<TaskKey, std::uint32_t> Tasks::launching_addresses(const AgentId& id) const {
  std::map<TaskKey, std::uint32_t> addresses;
  const auto launches = launches_.find(id);
  if (launches == launches_.end()) return addresses;
  for (const auto& [key, launch] : launches->second) {
    if (launch.details.address != 0) addresses.emplace(key, launch.details.address);
  }
  return addresses;
}

std::size_t Tasks::launches_count() const {
  std::size_t count = 0;
  for (const auto& [agent, keys] : launches_) count += keys.size();
  return count;
}

}  // namespace cluster::master
