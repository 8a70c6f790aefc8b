#include "master/controllers/services/core.hpp"

#include <algorithm>
#include <utility>

#include "api/model/image_volumes.hpp"
#include "base/metrics/metrics.hpp"
#include "master/controllers/services/departures.hpp"
#include "master/controllers/services/evacuation/facts.hpp"
#include "master/controllers/services/round.hpp"
#include "master/jobs/kept_files.hpp"
#include "master/service_rules/rollout.hpp"
#include "master/state/project_gate.hpp"

namespace cluster::services {
namespace {

// A new record may have another `healthy_for`.
void forget_unproven(LiveService& live) {
  for (auto& [version, instances] : live.readiness) {
    for (LiveService::Readiness& known : instances) {
      if (known.proven_at != time_never) known.unchanged.reset();
    }
  }
}

}  // namespace

struct ServiceCore::Part {
  std::uint32_t version = 0;
  const Instances* now = nullptr;
  std::uint32_t missing = 0;
  std::uint32_t leaving = 0;  // Includes the surplus.
  std::uint32_t surplus = 0;  // More than the goal, on agents where they could stay.
};

ServiceCore::ServiceCore(const ClusterState& state, master::KeyQueue& keys, Time now, Logger logger,
                         ServiceTuning tuning)
    : state_(state),
      keys_(keys),
      logger_(std::move(logger)),
      tuning_(tuning),
      homes_(state),
      bookings_(jobs::ledger_of_bookings(state)),
      evacuator_(state, keys, tuning_, now, logger_) {
  for (const DocumentRecord* row : documents::services.rows(state)) add(row->name, now);
  for (const auto& [id, agent] : state.agents()) follow_drain(id, now);
  keys_.wake(master::own_key, now + tuning_.balance_after);
}

void ServiceCore::add(const std::string& document, Time now) {
  services_[*service_of_document(document)].key = document;
  keys_.wake(document, now);
}

void ServiceCore::wake(const std::string& service, Time due) {
  if (const auto found = services_.find(service); found != services_.end())
    wake(found->second, due);
}

void ServiceCore::mark(const JobId& id, Time now, std::optional<std::uint32_t> index,
                       bool is_awaited) {
  Live* live = forget_instance(id, index);
  if (live == nullptr) return;
  const bool is_last = is_awaited && live->awaited > 0 && --live->awaited == 0;
  wake(*live, is_last ? now : std::max(now + tuning_.settle_interval, live->interval_end));
}

void ServiceCore::mark_all_on(const AgentId& agent, Time now) {
  const TasksOfAgent* its = state_.tasks_of(agent);
  if (its == nullptr) return;
  for (const TaskKey& key : its->keys) {
    const TaskRecord* task = state_.find(key);
    if (task != nullptr && task->job) mark(task->job->job, now, task->job->index);
  }
}

// Instances have to leave the agents that other roles have reserved, or may stay again.
void ServiceCore::on_bookings(Time now) {
  std::map<AgentId, std::string> booked = bookings_.offered_to();
  jobs::hold_bookings(bookings_in(state_.documents()), bookings_);
  booked.merge(bookings_.offered_to());
  for (const auto& [agent, role] : booked) mark_all_on(agent, now);
}

void ServiceCore::on(Time now, const std::vector<ClusterEvent>& events) {
  using Kind = ClusterEvent::Kind;
  for (const ClusterEvent& event : events) {
    evacuator_.on(now, event);
    if (event.kind == Kind::document_changed) {
      on_document(now, event.document);
    } else if (event.job) {
      const JobRecord* job = state_.find(event.job);
      if (job == nullptr || job->spec.service.empty()) continue;  // Finding a task takes longer.
      const TaskRecord* task = event.task.task ? state_.find(event.task) : nullptr;
      if (task != nullptr && event.kind == Kind::task_ended &&
          parse_image_volumes(task->status.message) && services_.contains(job->spec.service))
        services_[job->spec.service].missing_volumes = {job->spec.version, task->status.message};
      const bool has_index = task != nullptr && task->job;
      mark(event.job, now, has_index ? std::optional(task->job->index) : std::nullopt,
           event.kind == Kind::task_ended);
    } else if (event.kind == Kind::agent_lost || event.kind == Kind::agent_registered ||
               event.kind == Kind::agent_changed) {
      on_agent(now, event);
    }
  }
}

void ServiceCore::on_document(Time now, const std::string& document) {
  if (const AgentId agent = agent_of_evacuation(document)) on_evacuation(now, agent);
  if (booking_of_document(document)) on_bookings(now);
  if (document.starts_with(migration_documents)) on_migration(now, document);
  if (const auto owner = service_of_volumes(document)) wake(*owner, now);
  const auto name = service_of_document(document);
  if (!name) return;
  if (state_.documents().contains(document)) return add(document, now);
  services_.erase(*name);
  agent_watchers_.erase(*name);
  evacuation_watchers_.erase(*name);
  keys_.reschedule(document, time_never);
}

void ServiceCore::on_agent(Time now, const ClusterEvent& event) {
  const bool is_lost = event.kind == ClusterEvent::Kind::agent_lost;
  if (follow_drain(event.agent, now) || is_lost) mark_all_on(event.agent, now);
  on_volumes(now, event.agent, {});
  // These compare all agents, so in a large cluster they handle several events at once.
  const Duration delay = static_cast<int>(state_.agents().size() / 200) * tuning_.settle_interval;
  for (const std::string& service : agent_watchers_) wake(service, now + delay);
  if (!is_lost) keys_.reschedule(master::own_key, now + tuning_.balance_after);  // It may be new.
}

void ServiceCore::on_report(Time now, const TaskKey& key, const TaskStatus& status) {
  if (services_.empty() || key.framework != jobs_framework()) return;
  const TaskRecord* task = state_.find(key);
  if (task == nullptr || !task->job) return;
  const JobRecord* job = state_.find(task->job->job);
  if (job == nullptr) return;
  mark(task->job->job, now, task->job->index, is_ready(status, job->spec.stages.front().settings));
}

void ServiceCore::on_result(Time now, const std::string& service, const Result<void>& result) {
  if (const AgentId agent = agent_of_evacuation(service)) evacuator_.on_result(now, agent, result);
  const std::string key = document_of_service(service);
  if (!keys_.is_held(key)) return;
  wake(service, result ? now : now + tuning_.refusal_interval);
  keys_.release(key);
  // An operator may have changed the record at the same time, which is no problem.
  if (!result) logger_.debug("proposal refused", "service", service, "why", result.error().context);
}

void ServiceCore::reconcile(const std::string& key, master::Timestamp at, const StatusOf& status_of,
                            const IsConnected& is_connected, ServiceEffects& effects,
                            const AgentNews& news) {
  if (key == master::own_key) return begin_balancing(at.now);
  if (key.starts_with(drain_keys)) return end_drain(key, at.now, effects);
  if (const AgentId agent = agent_of_evacuation(key)) {
    return evacuator_.reconcile(
        agent, {state_, homes_, bookings_, tuning_, at, status_of, is_connected, news}, effects);
  }
  const std::string name = *service_of_document(key);
  Live& live = services_.at(name);
  if (!read_record(name, live)) return;
  Round round{.name = name,
              .live = live,
              .at = at,
              .status_of = status_of,
              .is_connected = is_connected,
              .news = news,
              .effects = effects,
              .service = *live.stored};
  examine(round);
  live.interval_end =
      at.now + tuning_.settle_interval + live.instances * tuning_.settle_interval_each;
  if (round.has_silent_agent) {
    // After a failover all services are in this state. Examining them for each agent that returns
    // would keep the leader from registering the others. The last report still wakes it at once.
    const Duration rest = std::ssize(services_) * std::chrono::microseconds(500);
    live.interval_end = std::max(live.interval_end, at.now + rest);
    round.wake(at.now + std::max(tuning_.silence_interval, rest));
  }
  wake(live, round.next);
  agent_watchers_.erase(name);
  evacuation_watchers_.erase(name);
  if (live.follows_agents || !live.volume_moves.empty()) agent_watchers_.insert(name);
  if (live.moves_with_set) evacuation_watchers_.insert(name);
}

// Returns false if this version can't manage the service.
bool ServiceCore::read_record(const std::string& name, Live& live) {
  const DocumentRecord* document = state_.documents().get(live.key);
  if (document == nullptr) return false;
  const bool is_new = std::exchange(live.revision, document->revision) != document->revision;
  live.size = document->value.size();
  if (is_new) forget_unproven(live);
  live.stored = documents::services.read(document);
  if (!live.stored.is_foreign()) return true;
  live.stored = {};
  if (is_new)
    logger_.warning("service left as it is", "why", find_service(state_, name).error().message());
  return false;
}

void ServiceCore::examine(Round& round) {
  round.goals = goals_of(round.service);
  count_instances(round);
  keep_set_members(round);
  keep_versions_apart(round);
  if (!round.service.is_stopping && registry::is_fenced(state_.tables(), round.name))
    return stop_fenced(round);
  if (check_volumes(round)) return;
  // A move would make an outdated copy the newest generation.
  const bool awaits_reports = round.news.volumes != nullptr && round.news.volumes->are_awaited();
  if (round.is_ordered && awaits_reports) round.wake(round.at.now + tuning_.silence_interval);
  if (round.is_ordered && !round.are_homes_changing && !awaits_reports && move_volumes(round))
    return;
  if (round.service.is_stopping) {
    remove(round);
    return;
  }
  const bool has_homes = round.is_ordered || round.is_alone;
  if (has_homes && !round.are_homes_changing && give_up_homes(round)) return;
  if (add_image_mounts(round) || follow_agents(round)) return;
  const bool is_active = is_deploying(round.service);
  if (is_active && (postpone_deployment(round) || check_deployment(round))) return;
  // An instance can take over the files of another only after that one has ended.
  const bool is_in_order =
      round.is_ordered || (is_active && round.goals.size() == 1 &&
                           (round.settings().deployment.in_place ||
                            (!round.is_alone && jobs::passes_files_on(state_, round.service))));
  if (is_in_order ? adjust_in_order(round) : adjust(round)) return;
  if (is_active && advance(round)) return;
  if (!is_active && (adopt(round) || plan_moves(round))) return;
  if (!prune(round)) record_homes(round);
}

// Chooses one version if two would have instances that write to the same persistent volumes. Until
// the last batch of a deployment that is the old one, so what the deployment waits for still comes
// before the replacement.
void ServiceCore::keep_versions_apart(Round& round) {
  if (round.is_ordered) return;
  bool has_choice = false;
  for (const auto& [version, now] : round.versions) {
    const bool has_instances = !now.all.empty() || round.goal_of(version) > 0;
    if (!has_instances || !writes_alone(now.job->spec.stages.front().settings)) continue;
    round.is_alone = true;
    // All other versions are ending, and the current batch begins after that.
    has_choice =
        has_choice || std::ranges::find(round.goals, version, &Goal::version) != round.goals.end();
  }
  if (!has_choice || round.goals.size() < 2) return;
  Goal& fresh = round.goals.front();
  const std::optional<ServiceDeployment>& deployment = round.service.deployment;
  const bool is_paused = deployment && deployment->state == DeploymentState::paused;
  const bool has_failed = deployment && deployment->state == DeploymentState::failed;
  // Both versions may run if a master of an earlier version began the deployment.
  const Instances* old = round.find(round.goals.back().version);
  const bool is_replaced = old == nullptr || old->wanted == 0;
  if ((is_paused || has_failed) && fresh.count > 0 && is_replaced) {
    if (has_failed) fresh.count = round.service.instances;
    round.goals.resize(1);
    return;
  }
  fresh.count = 0;
  round.goals.back().count = round.service.instances;
}

// Starts missing instances and stops those that others replace, as far as the service's settings
// allow now.
bool ServiceCore::adjust(Round& round) {
  const DeploymentSettings& settings = round.settings().deployment;
  RolloutCounts counts{.wanted = round.service.instances};
  std::vector<Part> parts;
  for (const auto& [version, now] : round.versions) {
    const std::uint32_t goal = round.goal_of(version);
    const std::uint32_t staying = std::min(goal, now.wanted - now.leaving);
    const Part part{.version = version,
                    .now = &now,
                    .missing = goal - staying,
                    .leaving = now.wanted - staying,
                    .surplus = now.wanted - now.leaving - staying};
    // No client misses the instances of such a version.
    if (!round.is_alone && !serves_clients(round.service, version)) {
      if (start_missing(round, {part}, part.missing)) return true;
      if (stop_leaving(round, {part}, part.leaving, part.leaving)) return true;
      continue;
    }
    // Nothing replaces these, so those that are down need not wait for others to become ready.
    const bool has_only_surplus = goal == round.service.instances && now.leaving == 0;
    if (has_only_surplus && stop_leaving(round, {part}, part.surplus, 0)) return true;
    const std::uint32_t staying_ready = std::min(staying, now.ready - now.leaving_ready);
    counts.missing += part.missing;
    counts.staying_ready += staying_ready;
    counts.leaving += part.leaving;
    counts.leaving_ready += now.ready - staying_ready;
    // A task on an agent that cannot be reached may still write.
    counts.running +=
        round.is_alone ? static_cast<std::uint32_t>(now.all.size()) : now.wanted + now.stopping;
    if (goal == 0) {
      counts.old += static_cast<std::uint32_t>(now.all.size());
      counts.old_away += static_cast<std::uint32_t>(std::ranges::count_if(
          now.all, [](const Instance& one) { return !one.agent.empty() && !one.is_running; }));
    }
    parts.push_back(part);
  }
  round.live.is_healthy =
      counts.staying_ready + counts.leaving_ready >= ready_min(settings, counts.wanted);
  round.is_even = counts.missing == 0 && counts.leaving == 0;
  // New versions get instances first, and lose them last.
  std::ranges::stable_sort(parts, {}, [&](const Part& part) {
    return std::ranges::find(round.goals, part.version, &Goal::version) - round.goals.begin();
  });
  const RolloutStep step =
      round.is_alone ? next_step_alone(counts, settings) : next_step(counts, settings);
  if (start_missing(round, parts, step.start)) return true;
  std::ranges::reverse(parts);
  // An instance on a silent agent would start elsewhere if it were still wanted when that is lost.
  return stop_leaving(round, parts, step.stop, 0) ||
         stop_leaving(round, parts, step.stop, step.stop_ready_max, !round.live.is_healthy);
}

bool ServiceCore::start_missing(Round& round, const std::vector<Part>& parts, std::uint32_t count) {
  for (const Part& part : parts) {
    const std::uint32_t number = std::min(part.missing, count);
    if (number == 0) continue;
    SetInstances command = start(*part.now, number, round.at.wall);
    if (command.ranges.empty()) continue;  // Others must end first.
    propose(round, std::move(command));
    return true;
  }
  return false;
}

bool ServiceCore::stop_leaving(Round& round, const std::vector<Part>& parts, std::uint32_t count,
                               std::uint32_t ready_max, bool keeps_doubtful) {
  for (const Part& part : parts) {
    const Choice choice{.count = std::min(part.leaving, count),
                        .ready_max = ready_max,
                        .surplus = part.surplus,
                        .keeps_doubtful = keeps_doubtful};
    if (choice.count == 0) continue;
    SetInstances command = stop(state_, *part.now, choice, round.at.wall);
    if (command.ranges.empty()) continue;
    if (round.live.moves.empty()) {  // The other instances may be unevenly spread now.
      round.live.balance_at = round.at.now + tuning_.balance_after;
      round.live.unevenness.reset();
    }
    propose(round, std::move(command));
    return true;
  }
  return false;
}

void ServiceCore::save(Round& round, const ServiceRecord& changed) {
  const bool has_same_goal = changed.instances == round.service.instances &&
                             intended_version(changed) == intended_version(round.service);
  SetDocument command =
      documents::services.write(round.name, changed, round.live.revision, round.at.wall);
  command.is_progress = has_same_goal;
  propose(round, std::move(command));
}

void ServiceCore::propose(Round& round, ClusterCommand command) {
  keys_.hold(round.live.key);
  round.effects.proposals.push_back({.service = round.name, .command = std::move(command)});
}

std::vector<wire::VersionCount> ServiceCore::counts(const std::string& service) const {
  const auto found = services_.find(service);
  return found == services_.end() ? std::vector<wire::VersionCount>() : found->second.counts;
}

Metrics ServiceCore::metrics() const {
  Metrics all{{.name = "cluster_services",
               .help = "Services.",
               .kind = Metric::Kind::gauge,
               .value = static_cast<double>(services_.size())}};
  for (const DeploymentState state :
       {DeploymentState::succeeded, DeploymentState::rolled_back, DeploymentState::failed}) {
    const auto count = ended_.find(state);
    all.push_back({.name = "cluster_deployments_" + std::string(to_string(state)) + "_total",
                   .help = "Deployments that ended so, in this term.",
                   .kind = Metric::Kind::counter,
                   .value = count == ended_.end() ? 0 : static_cast<double>(count->second)});
  }
  for (const auto& [name, live] : services_) {
    all.push_back(gauge(labelled("cluster_service_instances_desired", "service", name),
                        "Instances that a service should have.", live.desired));
  }
  for (const auto& [name, live] : services_) {
    std::uint32_t ready = 0;
    for (const wire::VersionCount& count : live.counts) ready += count.ready;
    all.push_back(gauge(labelled("cluster_service_instances_ready", "service", name),
                        "Ready instances of a service, of all versions.", ready));
  }
  return all;
}

}  // namespace cluster::services
