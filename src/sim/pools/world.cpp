#include "sim/pools/world.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/check.hpp"
#include "master/service_rules/changes.hpp"

namespace cluster::sim {

JobSpec plain_job(const std::string& name, JobKind kind, std::uint32_t tasks,
                  const std::string& resources) {
  StageSpec stage{
      .name = "main", .instances = tasks, .resources = Resources::parse(resources).value()};
  stage.command.shell = "work";
  return {.id = JobId(name), .name = name, .kind = kind, .stages = {stage}};
}

PoolWorld::PoolWorld(std::uint64_t seed)
    : random_(seed),
      simulation_(ClusterState({.ended_tasks_kept = 1,
                                .ended_jobs_kept = 1,
                                .gone_agents_kept = 20,
                                .events_kept = 20}),
                  live, WallTime(std::chrono::years(50))) {
  simulation_.apply(state().raise_to_served());
  simulation_.apply(RegisterFramework{{.id = jobs_framework(), .name = "jobs"}});
  elect_leader();
}

void PoolWorld::store(const std::string& name, const std::string& value,
                      std::vector<JobSpec> jobs) {
  const DocumentRecord* known = state().documents().get(name);
  const std::string refusal =
      simulation_.apply(SetDocument{.name = name,
                                    .value = Bytes(value),
                                    .replaces = known == nullptr ? 0 : known->revision,
                                    .jobs = std::move(jobs),
                                    .at = simulation_.now()});
  CLUSTER_CHECK(refusal.empty(), "the document is stored", refusal);
}

void PoolWorld::set_pool(const PoolRecord& pool) {
  CLUSTER_CHECK(problem_of(pool.spec).empty(), "the pool is valid", problem_of(pool.spec));
  store(pool_document<PoolRecord>(pool.spec.name), encode_pool_document(pool));
}

void PoolWorld::submit(const JobSpec& job) {
  const std::string refusal = simulation_.apply(SubmitJob{job, simulation_.now()});
  CLUSTER_CHECK(refusal.empty(), "the job is valid", refusal);
}

void PoolWorld::deploy(const JobSpec& job, const ServiceSettings& settings) {
  const auto changed = services::deploy(state(), nullptr, {.job = job, .settings = settings},
                                        {.by = "user", .at = simulation_.now()})
                           .value();
  store(document_of_service(job.name), to_json(changed.record), changed.jobs);
}

void PoolWorld::change_service(const wire::ChangeServiceRequest& request) {
  const auto known = services::find_service(state(), request.name).value();
  const auto changed =
      services::change(state(), known.record, request, {.by = "user", .at = simulation_.now()})
          .value();
  store(document_of_service(request.name), to_json(changed.record), changed.jobs);
}

void PoolWorld::add_agent(const std::string& id, const std::string& resources,
                          std::map<std::string, std::string> attributes) {
  const AgentId agent(id);
  live.features[agent] = std::vector<AgentFeature>{{.name = "volumes"}, {.name = "outputs"}};
  simulation_.add_agent({.id = agent,
                         .hostname = id,
                         .total = Resources::parse(resources).value(),
                         .attributes = std::move(attributes)},
                        live.features[agent]);
  reconnect(id);
}

void PoolWorld::disconnect(const std::string& agent) {
  std::erase(live.agents, AgentId(agent));
  live.volumes.erase(AgentId(agent));
  simulation_.apply(LoseAgent{AgentId(agent), "it is silent", simulation_.now()});
}

void PoolWorld::reconnect(const std::string& agent) {
  const AgentId id(agent);
  live.agents.insert(std::ranges::lower_bound(live.agents, id), id);
  live.volumes[id] = std::make_shared<const VolumeReport>();
  simulation_.apply(RegisterAgent{*state().find(id)});
  simulation_.run_for({}, false);
}

void PoolWorld::elect_leader(std::uint64_t log) {
  ++term_;
  core_.emplace(ClusterUid(log), now_, random_.next());
}

void PoolWorld::run(Duration time) {
  for (const Time end = now_ + time; now_ < end;) {
    simulation_.run_for({}, true);
    int steps = 0;
    while (pools::has_pool_documents(state()) && control())
      CLUSTER_CHECK(++steps < 200, "the controller comes to rest");
    simulation_.run_for(tick, true);
    now_ += tick;
    advance_cloud();
    if (after_tick) after_tick();
    simulation_.take_happenings();
  }
}

void PoolWorld::advance_cloud() {
  for (auto& [id, machine] : cloud) {
    const MachineRequest& request = machine.request;
    if (now_ >= machine.joins_at) {
      machine.joins_at = time_never;
      const auto real = real_resources.find(request.type);
      add_agent(id, real == real_resources.end() ? request.resources : real->second,
                request.attributes);
    }
    if (machine.reclaimed_at == time_never && has_fault() && has_fault())
      machine.reclaimed_at = now_ + std::chrono::minutes(2);
    if (now_ >= machine.reclaimed_at) disconnect(id);
  }
  std::erase_if(cloud, [this](const auto& one) { return now_ >= one.second.reclaimed_at; });
}

// Runs one step, and the calls that are due. Returns true if another step may do more.
bool PoolWorld::control() {
  live.at = simulation_.now();
  pools::PoolEffects effects = core_->step(state(), live, now_, state().tables().history);
  const bool dies =
      !(effects.commands.empty() && effects.calls.empty()) && has_fault() && random_.chance(1, 3);
  if (dies) effects.commands.resize(random_.below(effects.commands.size() + 1));
  for (const ClusterCommand& command : effects.commands) {
    check(command);
    simulation_.apply(command);
  }
  bool has_news = !effects.commands.empty();
  if (has_news) simulation_.run_for({}, true);
  for (pools::ProviderCall& call : effects.calls) {
    const Time due = now_ + std::chrono::seconds(has_fault() ? random_.below(50) : 0);
    if (!hanging.contains(call.request.type)) open_.push_back({std::move(call), term_, due});
  }
  if (dies) elect_leader();
  open_.remove_if([&](const OpenCall& open) {
    if (open.due > now_) return false;
    auto result = perform(open.call);
    if (has_fault()) result = Error{Errc::timed_out, "the response was lost"};
    if (open.term == term_) core_->on_result(open.call, std::move(result), now_);
    has_news |= open.call.verb != pools::ProviderCall::Verb::list;
    return true;
  });
  return has_news;
}

// The controller declares an agent gone before it deletes the machine.
void PoolWorld::check(const ClusterCommand& command) {
  const auto* gone = std::get_if<DeclareGone>(&command);
  if (gone == nullptr || !cloud.contains(gone->agent.value())) return;
  const TasksOfAgent* its = state().tasks_of(gone->agent);
  if (its != nullptr && !its->held.empty())
    violations.push_back(gone->agent.value() + " was removed with running tasks");
  for (const auto& [name, document] : state().documents()) {
    if (service_of_volumes(name) &&
        has_home_on(parse_service_volumes(document.value.view()).value(), gone->agent))
      violations.push_back(gone->agent.value() + " was removed with " + name);
  }
}

Result<ProviderOutput> PoolWorld::perform(const pools::ProviderCall& call) {
  ++calls;
  if (failure) return Error{*failure, "the cloud is down"};
  if (has_fault()) return Error{Errc::overloaded, "slow down"};
  const MachineRequest& request = call.request;
  if (call.verb == pools::ProviderCall::Verb::create) return create(request);
  ProviderOutput output;
  if (call.verb == pools::ProviderCall::Verb::remove) {
    if (!tags_.contains(request.machine))
      violations.push_back(request.machine + " was deleted, but not created");
    const auto found = cloud.find(request.provider_id);
    if (found != cloud.end() && found->second.listed_at > now_) return output;
    deleted += cloud.erase(request.provider_id);
    disconnect(request.provider_id);
    return output;
  }
  for (const auto& [id, machine] : cloud) {
    if (machine.request.pool == request.pool && machine.listed_at <= now_)
      output.machines.push_back({machine.request.machine, id, machine.reclaimed_at != time_never,
                                 machine.is_stopped, !machine.end_reason.empty(),
                                 machine.end_reason});
  }
  return output;
}

Result<ProviderOutput> PoolWorld::create(const MachineRequest& request) {
  if (!state().documents().contains(pool_document<PoolMachineRecord>(request.machine)))
    violations.push_back(request.machine + " was created without a committed intent");
  if (sold_out.contains(request.type) || has_fault()) return Error{Errc::insufficient, "sold out"};
  if (!tags_.insert(request.machine).second)
    violations.push_back(request.machine + " was created twice");
  const std::string id = "i-" + std::to_string(++created);
  const bool joins = !never_joining.contains(request.type) && !has_fault();
  cloud[id] = {
      .request = request,
      .listed_at = now_ + list_lag + std::chrono::seconds(has_fault() ? random_.below(300) : 0),
      .joins_at = joins ? now_ + boot_time : time_never};
  return ProviderOutput{.provider_id = id};
}

std::vector<PoolMachineInfo> PoolWorld::machines() const {
  std::vector<PoolMachineInfo> all;
  for (const auto& [name, document] : state().documents()) {
    if (!name.starts_with(PoolMachineRecord::prefix)) continue;
    auto machine = parse_pool_document<PoolMachineRecord>(document.value.view()).value();
    if (machine.info.state != PoolMachineState::deleted) all.push_back(std::move(machine.info));
  }
  return all;
}

std::vector<TaskRecord> PoolWorld::tasks_of(const std::string& name) const {
  std::vector<TaskRecord> all;
  for (const auto& [key, task] : state().tasks()) {
    if (!is_terminal(task.status.state) && state().find(task.job->job)->spec.name == name)
      all.push_back(task);
  }
  return all;
}

}  // namespace cluster::sim
