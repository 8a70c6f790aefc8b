#include "master/controllers/services/plans/simulation.hpp"

#include <algorithm>
#include <set>

#include "master/allocator_input.hpp"
#include "master/state/copy.hpp"

namespace cluster::planner {
namespace {

constexpr int moments_max = 20'000;
constexpr std::size_t noted_max = 1'000;  // Waiting tasks.
constexpr Duration time_max = std::chrono::hours(24);
// Nothing more happens if nothing has happened for so long: tasks rest for ten seconds at most.
constexpr Duration quiet_max = std::chrono::seconds(15);

bool is_usable(const master::LiveView& live, const AgentId& agent) {
  if (!std::ranges::binary_search(live.agents, agent)) return false;
  const auto problems = live.problems.find(agent);
  return problems == live.problems.end() ||
         std::ranges::none_of(problems->second, &wire::AgentProblem::blocks_launches);
}

}  // namespace

Simulation::Simulation(const ClusterView& view, const master::LiveView& live, WallTime now)
    : Simulation(registry::copy_of(view), live, now) {}

Simulation::Simulation(ClusterState state, const master::LiveView& live, WallTime now)
    : state_(std::move(state)), position_(state_.applied()), wall_(now) {
  // A new cluster's state has no time yet, and an instance that retires at 0 would stay wanted.
  if (wall_ == WallTime()) wall_ += WallTime::duration(1);
  allocator_.add_framework(jobs_framework(), "*");
  allocator_.suppress(jobs_framework());
  for (const auto& [name, role] : state_.roles()) master::pass_role(allocator_, state_, name);
  for (const auto& [id, agent] : state_.agents()) {
    const auto features = live.features.find(id);
    machines_[id] = {.is_usable = is_usable(live, id)};
    if (features != live.features.end()) machines_[id].features = features->second;
    const TasksOfAgent* its = state_.tasks_of(id);
    allocator_.add_agent(
        id, agent.total,
        its == nullptr ? std::vector<Allocator::Usage>() : master::usage_of(its->held));
    if (const auto load = live.utilization.find(id); load != live.utilization.end()) {
      const wire::LoadReport& report = load->second.report;
      allocator_.set_idle(id, IdleEstimate{report.reserved, report.idle});
    }
    update_reserved(id);
    update_agent(agent);
  }
  for (const auto& [key, task] : state_.tasks()) {
    if (task.kill_requested && !is_terminal(task.status.state)) killed_.push_back(key);
  }
  jobs_.emplace(state_, now_, wall_, Logger());
  // Moves to machines that have joined lately are no part of a plan.
  services_.emplace(state_, service_keys_, now_, Logger(),
                    services::ServiceTuning{.balance_after = 2 * time_max});
  jobs_->on(now_, wall_, jobs::TellSubscribed{jobs_framework(), true}, effects_);
}

std::string Simulation::apply(const ClusterCommand& command) {
  position_ = position_.next();
  const std::vector<ClusterEvent> events = state_.apply(position_, command);
  for (const ClusterEvent& event : events) {
    if (event.kind == ClusterEvent::Kind::refused) return event.message;
    if (event.kind == ClusterEvent::Kind::task_kill_requested) killed_.push_back(event.task);
    if (event.job && (event.kind == ClusterEvent::Kind::job_submitted ||
                      event.kind == ClusterEvent::Kind::task_ended)) {
      affected_.insert(event.job.value());
    }
    update_allocator(event);
  }
  jobs_->on(now_, wall_, events, effects_);
  services_->on(now_, events);
  return {};
}

void Simulation::add_agent(const AgentRecord& agent, Shared<std::vector<AgentFeature>> features) {
  machines_[agent.id] = {.is_usable = true, .features = std::move(features)};
  allocator_.add_agent(agent.id, agent.total);
  apply(RegisterAgent{agent});
}

void Simulation::set_hidden(const AgentId& agent, bool is_hidden) {
  if (is_hidden) reserved_.set_active(agent, false);
  if (is_hidden) return allocator_.set_agent_active(agent, false);
  update_agent(*state_.find(agent));
}

void Simulation::update_allocator(const ClusterEvent& event) {
  using Kind = ClusterEvent::Kind;
  if (event.kind == Kind::role_changed) master::pass_role(allocator_, state_, event.role);
  const bool is_of_agent = event.kind == Kind::agent_changed || event.kind == Kind::agent_lost ||
                           event.kind == Kind::agent_registered;
  const AgentRecord* agent = is_of_agent ? state_.find(event.agent) : nullptr;
  if (agent != nullptr) update_agent(*agent);
  if (event.kind == Kind::task_ended) {
    allocator_.recover(event.task.framework, event.agent, event.resources, Time::min(),
                       event.account);
  }
  if (event.kind == Kind::task_ended || event.kind == Kind::agent_changed) {
    update_reserved(event.agent);
  }
  is_round_due_ = is_round_due_ || event.kind == Kind::task_ended ||
                  event.kind == Kind::role_changed || event.kind == Kind::agent_changed;
}

void Simulation::update_agent(const AgentRecord& agent) {
  const bool is_active = machines_.at(agent.id).is_usable &&
                         agent.state == AgentRecord::State::registered &&
                         agent.service == AgentRecord::Service::active;
  allocator_.set_agent_active(agent.id, is_active);
  reserved_.set_active(agent.id, is_active);
}

void Simulation::update_reserved(const AgentId& id) {
  const AgentRecord* agent = state_.find(id);
  if (agent == nullptr || agent->reservations.empty()) return;
  reserved_.update(state_, *agent);
}

void Simulation::run() {
  const Time end = now_ + time_max;
  Time last_change = now_;
  std::optional<Position> noted;
  for (int moment = 0; moment < moments_max && now_ < end; ++moment) {
    while (act()) last_change = now_;
    // The job scheduler searches room for large jobs every few seconds. While nothing changes, it
    // does so less and less often here.
    const Duration quiet = now_ - last_change;
    const Time next_round = std::max(jobs_->deadline(), quiet > quiet_max ? now_ + quiet : now_);
    const Time next = std::min(next_round, service_keys_.deadline());
    if (next > now_ + quiet_max || now_ > last_change + quiet_max) {
      if (std::exchange(noted, position_) != position_) note_waiting();
      if (continue_deployments()) {
        last_change = now_;
        continue;
      }
      if (next == time_never || !is_busy()) {
        // The time in which nothing has happened would count against the next tasks' time limits.
        wall_ -= std::chrono::duration_cast<WallTime::duration>(now_ - last_change);
        return;
      }
    }
    advance(next - now_);
  }
}

void Simulation::run_for(Duration time, bool with_services) {
  const Time end = now_ + time;
  while (true) {
    if (act(with_services)) continue;
    if (now_ >= end) return;
    advance(std::min({end, jobs_->deadline(), with_services ? service_keys_.deadline() : end}) -
            now_);
  }
}

void Simulation::advance(Duration time) {
  const auto step = std::chrono::ceil<WallTime::duration>(std::max(time, Duration(1)));
  now_ += step;
  wall_ += step;
  jobs_->on_time(now_, effects_);
}

bool Simulation::act(bool with_services) {
  bool has_changed = perform();
  if (!killed_.empty()) {
    end_killed();
    has_changed = true;
  }
  has_changed = (with_services && run_services()) || has_changed;
  return place_jobs() || has_changed;
}

bool Simulation::run_services() {
  if (service_keys_.deadline() > now_) return false;
  services::ServiceEffects effects;
  const auto status_of = [](const TaskRecord& task) -> std::optional<TaskStatus> {
    TaskStatus status = task.status;
    if (!is_terminal(status.state)) status.state = TaskState::running;
    status.healthy = status.ready = true;
    return status;
  };
  const auto features = [this] {
    services::FeaturesByAgent all;
    for (const auto& [id, machine] : machines_) all.emplace(id, machine.features);
    return all;
  };
  service_keys_.run_due({now_, wall_}, [&](const std::string& key) {
    services_->reconcile(key, {now_, wall_}, status_of, [](const AgentId&) { return true; },
                         effects, {.features = features});
  });
  for (const auto& [service, command] : effects.proposals) {
    const std::string refusal = apply(command);
    services_->on_result(now_, service,
                         refusal.empty() ? Result<void>() : Error{Errc::failed, refusal});
  }
  for (const services::ApprovalRequest& request : effects.approvals) {
    happenings_.push_back({.kind = Happening::Kind::wait,
                           .name = request.service,
                           .why = "waits for the approval of " + request.url});
    services_->on_approval(now_, request, services::HttpAnswer{.status = 200});
  }
  for (const services::VolumeRequest& request : effects.volume_requests) {
    services_->on_volume_answer(now_, request, wire::VolumeProgress{.is_done = true});
  }
  return !effects.proposals.empty() || !effects.approvals.empty() ||
         !effects.volume_requests.empty();
}

bool Simulation::place_jobs() {
  if (!std::exchange(is_round_due_, false) && !jobs_->wants_places()) return false;
  const jobs::Market market{.allocator = allocator_,
                            .facts_of =
                                [this](const AgentId& id) {
                                  const Machine& machine = machines_.at(id);
                                  return jobs::AgentFacts{.features = machine.features,
                                                          .is_connected = machine.is_usable,
                                                          .can_evict = machine.is_usable};
                                },
                            .reserved = &reserved_};
  jobs_->place(now_, market, effects_);
  return perform();
}

// Carries out what the job scheduler asks of its master. Returns true if tasks have changed.
bool Simulation::perform() {
  bool has_changed = false;
  while (!effects_.now.empty() || !effects_.launches.empty() || !effects_.first_launches.empty() ||
         !effects_.evictions.empty()) {
    const jobs::JobEffects effects = std::exchange(effects_, {});
    for (const jobs::JobLaunch& one : effects.launches) launch(one);
    for (const jobs::FirstLaunches& first : effects.first_launches) {
      apply(first.homes);
      for (const jobs::JobLaunch& one : first.launches) launch(one);
      has_changed = true;
    }
    for (const jobs::Eviction& one : effects.evictions) {
      end({jobs_framework(), one.task}, TaskState::failed, "evicted", "makes room " + one.why);
    }
    has_changed = has_changed || !effects.launches.empty() || !effects.evictions.empty();
    for (const jobs::ClientCall& call : effects.now) {
      const auto* kill = std::get_if<jobs::KillCall>(&call);
      if (kill == nullptr) continue;
      has_changed = apply(KillTask{{jobs_framework(), kill->task}}).empty() || has_changed;
    }
  }
  return has_changed;
}

void Simulation::launch(const jobs::JobLaunch& launch) {
  const TaskSpec& task = launch.task;
  TaskRecord record{.key = {jobs_framework(), task.id},
                    .agent = launch.agent,
                    .name = task.name,
                    .resources = task.resources,
                    .job = task.job,
                    .launched_at = wall_};
  record.details = details_of({.reserved = launch.reserved});
  const std::string refusal = apply(LaunchTask{std::move(record)});
  update_reserved(launch.agent);
  if (!refusal.empty()) {
    return allocator_.recover(jobs_framework(), launch.agent, task.resources, Time::min(),
                              launch.account);
  }
  happenings_.push_back({.kind = Happening::Kind::start,
                         .job = task.job,
                         .name = task.id.value(),
                         .agent = launch.agent});
}

void Simulation::end_killed() {
  for (const TaskKey& key : std::exchange(killed_, {})) end(key, TaskState::killed);
}

void Simulation::end(const TaskKey& key, TaskState state, std::string reason, std::string why) {
  const TaskRecord* task = state_.find(key);
  if (task == nullptr || is_terminal(task->status.state)) return;
  happenings_.push_back({.kind = Happening::Kind::stop,
                         .job = task->job,
                         .name = key.task.value(),
                         .agent = task->agent,
                         .why = std::move(why)});
  apply(EndTask{.key = key,
                .status = {.task = key.task,
                           .state = state,
                           .sequence = 1,
                           .reason = std::move(reason),
                           .at = wall_},
                .steps = {}});
  apply(AcknowledgeTask{key});
}

// Records which tasks wait while nothing happens.
void Simulation::note_waiting() {
  std::set<std::string> known;
  for (const Happening& one : happenings_) {
    if (one.kind == Happening::Kind::wait) known.insert(one.name);
  }
  for (wire::TaskRow& row : jobs_->pending(now_, {}, noted_max, {}, {}, affected_).rows) {
    if (!known.insert(row.key.task.value()).second) continue;
    happenings_.push_back({.kind = Happening::Kind::wait,
                           .job = row.job,
                           .name = row.key.task.value(),
                           .why = std::move(row.why)});
  }
}

// Does what operators have to do. Returns true if a deployment goes on because of it.
bool Simulation::continue_deployments() {
  std::vector<services::StoredService> waiting;
  for (const auto& service : documents::services.all(state_)) {
    if (!is_deploying(*service)) continue;
    auto stored = services::find_service(state_, service.key());
    const bool is_waiting =
        stored && stored->record.deployment->waits_for == DeploymentWait::promotion;
    if (is_waiting) waiting.push_back(*std::move(stored));
  }
  for (const services::StoredService& service : waiting) {
    const std::string& name = service.record.name;
    happenings_.push_back(
        {.kind = Happening::Kind::wait, .name = name, .why = service.record.deployment->message});
    const auto changed = services::change(state_, service.record,
                                          {.name = name, .action = wire::ServiceAction::promote},
                                          {.by = "plan", .at = wall_});
    if (!changed) continue;
    apply(SetDocument{.name = document_of_service(name),
                      .value = Bytes(to_json(changed->record)),
                      .replaces = service.revision,
                      .jobs = changed->jobs,
                      .at = wall_});
  }
  return !waiting.empty();
}

// True if an agent drains, or a deployment goes on that does not wait for anybody.
bool Simulation::is_busy() const {
  const bool is_draining = std::ranges::any_of(state_.agents(), [](const auto& item) {
    return item.second.service == AgentRecord::Service::draining;
  });
  return is_draining ||
         std::ranges::any_of(documents::services.all(state_), [](const auto& service) {
           return !service.is_foreign() && is_deploying(*service) &&
                  service->deployment->state != DeploymentState::paused &&
                  service->deployment->state != DeploymentState::waiting;
         });
}

}  // namespace cluster::planner
