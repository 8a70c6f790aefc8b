// Offers: made from the allocator's grants, accepted, declined, rescinded.

#include "master/parts/offers.hpp"

#include <algorithm>
#include <utility>

#include "api/model/holdings.hpp"
#include "api/model/host_privileges.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/task/framework_names.hpp"
#include "base/task/framework_volumes.hpp"
#include "base/task/spec_rules.hpp"
#include "cluster/usage.hpp"
#include "master/parts/access.hpp"
#include "master/parts/agents.hpp"
#include "master/parts/frameworks.hpp"
#include "master/parts/operations.hpp"
#include "master/parts/reserves.hpp"
#include "master/parts/secrets.hpp"
#include "master/parts/tasks.hpp"
#include "master/parts/validation.hpp"
#include "master/parts/volume_claims.hpp"
#include "master/routed_ports.hpp"
#include "master/saturating.hpp"
#include "master/state/framework_teams.hpp"
#include "master/state/quota_rules.hpp"
#include "master/state/size_rules.hpp"
#include "master/state/task_volumes.hpp"

namespace cluster::master {
namespace {

// Says which volume of a reservation the task mounts without having it; empty if there is none.
std::string reserved_volume(const AgentRecord* agent, const TaskSpec& task,
                            const AgentResources& part) {
  if (agent == nullptr || agent->volumes.empty()) return {};
  for (const VolumeMount& mount : task.settings.volumes) {
    if (mount.kind != VolumeKind::persistent) continue;
    const VolumeId id(mount.source);
    const Volume* volume = registry::find_volume(*agent, id);
    const bool has_it = std::ranges::find(part.volumes, id, &Volume::id) != part.volumes.end();
    if (volume == nullptr || has_it) continue;
    return "volume " + id.value() + " is reserved for role " + volume->holders.back().role;
  }
  return {};
}

// A quota may have room for only a part of one agent. Without a refusal, the framework would get
// that agent again and again, and never another.
Duration refusal_of_unused(const Parts& parts, const Grant& grant, Duration asked) {
  constexpr Duration least = std::chrono::seconds(1);
  if (asked >= least) return asked;
  for (std::string_view role = parts.frameworks.role_of(grant.framework); !role.empty();
       role = rules::role_around(role)) {
    const RoleRecord* record = parts.state.roles().get(std::string(role));
    if (record != nullptr && !record->limit.empty()) return least;
  }
  return asked;
}

}  // namespace

// Schedules a round immediately if there was none recently; frequent changes share a round.
void Offers::on_change(Timestamp at) {
  if (next_ != time_never) return;
  next_ =
      last_ == Time::min() ? at.now : std::max(at.now, last_ + parts_.options.allocation_interval);
}

void Offers::make_due(Timestamp at, Effects& effects) {
  if (next_ <= at.now) make(at, effects);
}

// A round that is already due also handles expired filters.
Time Offers::deadline() const { return next_ != time_never ? next_ : refusals_end(); }

Time Offers::refusals_end() const {
  return std::min(parts_.allocator.deadline(), parts_.reserves.deadline());
}

void Offers::rescind_of(Timestamp at, const AgentId& agent, Effects& effects) {
  rescind(outstanding_.take_all_of(agent), at, effects);
}

void Offers::rescind_of(Timestamp at, const FrameworkId& framework, Effects& effects) {
  rescind(outstanding_.take_all_of(framework), at, effects);
}

void Offers::make(Timestamp at, Effects& effects) {
  if (parts_.agents.is_starting()) {
    next_ = parts_.agents.start_deadline();
    return;
  }
  last_ = at.now;
  next_ = time_never;
  if (claim_first_) claim_first_(at, effects);
  if (const auto wait = std::exchange(postponed_by_, std::nullopt)) {
    next_ = at.now + *wait;
    return;
  }
  std::map<FrameworkId, wire::Offers> batches;
  for (OutstandingOffer& made : divide(at)) {
    const Grant& grant = made.grant;
    const SessionId session = parts_.frameworks.session_of(grant.framework);
    if (!session || outstanding_.size_of(grant.framework) >= parts_.options.limits.offers_max) {
      if (session) ++parts_.counters.limits_hit;
      recover(made, parts_.options.ping_interval, at);
      continue;
    }
    if (!project_of_framework(grant.framework.value()).empty() &&
        !unmet_need({need_of_framework_projects}, parts_.agents.features(grant.agent)).empty()) {
      recover(made, parts_.options.agent_timeout, at);
      continue;
    }
    const AgentRecord* agent = parts_.state.find(grant.agent);
    wire::Offer offer{.agent = grant.agent,
                      .hostname = agent ? agent->hostname : std::string(),
                      .resources = grant.resources - withheld_ports(parts_.state, grant.resources)};
    offer.problem = parts_.agents.caution(grant.agent);
    offer.attributes = parts_.agents.attributes(grant.agent);
    offer.reserved = made.reserves.reserved;
    offer.volumes = made.reserves.volumes;
    for (Volume& volume : offer.volumes) volume.id = VolumeId(offered_volume_id(volume.id.value()));
    for (const AgentFeature& one : parts_.agents.features(grant.agent)) {
      if (one.missing.empty()) offer.features.push_back(one.name);
    }
    wire::Offers& batch = batches[grant.framework];
    offer.id = outstanding_.add(std::move(made.grant), at.now, std::move(made.reserves));
    batch.offers.push_back(std::move(offer));
    ++parts_.counters.offers_made;
  }
  for (auto& [framework, batch] : batches) {
    effects.send(parts_.frameworks.session_of(framework), wire::SchedulerMessage(std::move(batch)));
  }
}

// Returns new offers without ids. What a framework gets of one agent is one offer, whether it is
// reserved or not.
std::vector<OutstandingOffer> Offers::divide(Timestamp at) {
  std::vector<OutstandingOffer> made;
  for (Grant& grant : parts_.allocator.allocate(at.now)) {
    leave_revocable(grant, at);
    if (!grant.resources.empty()) made.push_back({.grant = std::move(grant)});
  }
  Reserves::Offered offered;
  for (const OutstandingOffer& offer : made) {
    if (parts_.reserves.use().has(offer.grant.agent))
      offered.emplace(offer.grant.framework, offer.grant.agent);
  }
  std::vector<Reserves::Lot> lots = parts_.reserves.allocate(at.now, offered);
  if (lots.empty()) return made;
  std::map<std::pair<FrameworkId, AgentId>, std::size_t> places;
  for (std::size_t i = 0; i < made.size(); ++i) {
    places.emplace(std::pair(made[i].grant.framework, made[i].grant.agent), i);
  }
  for (Reserves::Lot& lot : lots) {
    const auto [place, is_new] = places.emplace(std::pair(lot.framework, lot.agent), made.size());
    if (is_new) made.push_back({.grant = {lot.framework, lot.agent, {}}});
    made[place->second].reserves.add(lot.resources);
  }
  return made;
}

Resources Offers::left_on(const Grant& grant) const {
  const AgentRecord* agent = parts_.state.find(grant.agent);
  if (agent == nullptr || !is_revocable(agent->total)) return {};
  if (!parts_.frameworks.leaves_revocable(grant.framework)) return {};
  for (const HeldResources& held : parts_.tasks.held_on(grant.agent)) {
    if (held.framework == grant.framework && is_revocable(*held.resources)) return {};
  }
  Resources left;
  for (const char* name : {revocable_cpus, revocable_mem}) {
    left.set(name, agent->total.scalar(name));
  }
  return left;
}

void Offers::leave_revocable(Grant& grant, Timestamp at) {
  if (!is_revocable(grant.resources)) return;
  const Resources left = left_on(grant);
  if (left.empty()) return;
  grant.resources -= left;
  const Time until = saturating_add(at.now, parts_.options.limits.refuse_max);
  parts_.allocator.recover(grant.framework, grant.agent, left, until);
  on_change(at);  // Others may want them.
}

void Offers::recover(const OutstandingOffer& offer, Duration refuse, Timestamp at) {
  refuse = std::min(refuse, parts_.options.limits.refuse_max);
  const Time until = refuse > Duration::zero() ? saturating_add(at.now, refuse) : Time::min();
  const Grant& grant = offer.grant;
  Resources returned = grant.resources;
  // Otherwise the agent would have more than was refused.
  if (until > at.now && !returned.empty()) returned += left_on(grant);
  parts_.allocator.recover(grant.framework, grant.agent, returned, until);
  if (offer.reserves.has_reserved()) {
    if (until > at.now) {
      parts_.reserves.refuse(grant.framework, grant.agent, offer.reserves, until);
    }
    parts_.reserves.on_changed(grant.agent);
  }
  on_change(at);
}

void Offers::rescind(std::vector<OutstandingOffer> offers, Timestamp at, Effects& effects,
                     Duration refuse) {
  for (const OutstandingOffer& offer : offers) {
    recover(offer, refuse, at);
    ++parts_.counters.offers_rescinded;
    if (const SessionId session = parts_.frameworks.session_of(offer.grant.framework)) {
      effects.send(session, wire::SchedulerMessage(wire::Rescind{offer.id}));
    }
  }
}

void Offers::rescind_reserved(Timestamp at, const AgentId& agent,
                              const std::vector<Reservation>& taken, Effects& effects) {
  for (const Reservation& part : taken) {
    std::vector<OfferId> ids;
    outstanding_.each_of(agent, [&](const OutstandingOffer& offer) {
      if (std::ranges::count(offer.reserves.reserved, part.holders, &Reservation::holders) > 0)
        ids.push_back(offer.id);
    });
    for (const OfferId id : ids) rescind({*outstanding_.take(id)}, at, effects);
  }
}

void Offers::decline(Timestamp at, const FrameworkId& framework, const wire::Decline& call) {
  for (OfferId id : call.offers) {
    const OutstandingOffer* offer = outstanding_.find(id);
    if (!offer || offer->grant.framework != framework) continue;
    ++parts_.counters.offers_declined;
    const Duration refuse = refusal_of_unused(parts_, offer->grant, call.refuse);
    recover(*outstanding_.take(id), refuse, at);
  }
}

// Removes the valid offers first, so that each is used only once whatever happens to the tasks.
void Offers::accept(Timestamp at, const FrameworkId& framework, const wire::Accept& call,
                    Effects& effects) {
  std::vector<OutstandingOffer> taken;
  std::string problem = call.offers.empty() ? "no offer was named" : "";
  for (OfferId id : call.offers) {
    const OutstandingOffer* offer = outstanding_.find(id);
    if (!offer || offer->grant.framework != framework) {
      problem = "offer " + std::to_string(id.value()) + " is no longer valid";
      continue;
    }
    if (!taken.empty() && offer->grant.agent != taken.front().grant.agent) {
      problem = "the offers are of several agents";
    }
    taken.push_back(*outstanding_.take(id));
  }
  if (!problem.empty()) {
    for (const OutstandingOffer& offer : taken) recover(offer, call.refuse, at);
    return refuse_all(at, framework, call, problem, effects);
  }

  const std::uint64_t number = ++last_accept_;
  Accepted& accepted = settling_[number];
  accepted = {.framework = framework, .agent = taken.front().grant.agent, .refuse = call.refuse};
  if (call.tasks.empty() && call.operations.empty())
    accepted.refuse = refusal_of_unused(parts_, taken.front().grant, call.refuse);
  for (const OutstandingOffer& offer : taken) {
    accepted.left.add({.unreserved = offer.grant.resources});
    accepted.left.add(offer.reserves);
  }
  accepted.held = accepted.left.unreserved;
  auto operation = call.operations.begin();
  for (std::size_t i = 0; i <= call.tasks.size(); ++i) {
    const bool is_end = i == call.tasks.size();
    for (; operation != call.operations.end() && (is_end || operation->before <= i); ++operation) {
      perform(at, number, *operation, effects);
    }
    if (is_end) break;
    TaskDetails details = i < call.details.size() ? call.details[i] : TaskDetails();
    for (VolumeId& id : details.volumes)
      id = VolumeId(stored_volume_id(framework.value(), id.value()));
    launch(at, accepted, call.tasks[i], details, effects);
  }
  if (accepted.operations == 0) settle(at, number);
}

std::string Offers::problem_of(const Accepted& accepted, const OperationRecord& operation) const {
  using Kind = OperationRecord::Kind;
  const Volume& volume = operation.volume;
  // The log takes no other ids.
  if (!rules::is_id(operation.id.value())) {
    return rules::problem_of_id("the operation's id", operation.id.value());
  }
  if (is_of_volume(operation.kind) && !rules::is_id(volume.id.value())) {
    return rules::problem_of_id("the volume's id", volume.id.value());
  }
  const Holders& holders = operation.reservation.holders;
  const std::string& role = parts_.frameworks.role_of(accepted.framework);
  if (is_of_volume(operation.kind) && project_of_reserved_volume(volume.id.value()) !=
                                          project_of_framework(accepted.framework.value()))
    return "the volume's id " + volume.id.value() +
           " is that of a project's volume; choose another";
  // A reserved volume adopts the data of its name, which may be that of the default project.
  if (operation.kind == Kind::create_volume &&
      !project_of_framework(accepted.framework.value()).empty()) {
    const VolumeCopy* copy = parts_.agents.volumes().find(accepted.agent, volume.id.value());
    if (copy != nullptr && copy->identity.role != role)
      return "the agent has a volume " + volume.id.value() + " of another role; choose another id";
  }
  if (operation.kind == Kind::reserve && !holders.empty() && holders.back().role != role) {
    return "a framework of role " + role + " cannot reserve for " + holders.back().role;
  }
  if (operation.kind != Kind::reserve || holders.size() != 1) return {};
  return refusal_of_ports(accepted.framework, accepted.agent, operation.reservation.resources);
}

// The operation counts as done for what follows in the same call. If the state refuses it, it also
// refuses tasks that need it.
void Offers::perform(Timestamp at, std::uint64_t accept, const wire::OfferOperation& asked,
                     Effects& effects) {
  Accepted& accepted = settling_.at(accept);
  OperationRecord row = asked.operation;
  row.agent = accepted.agent;
  row.framework = asked.is_told ? accepted.framework : FrameworkId();
  row.since = at.wall;
  if (row.volume.id)
    row.volume.id = VolumeId(stored_volume_id(accepted.framework.value(), row.volume.id.value()));
  std::string problem = problem_of(accepted, row);
  if (problem.empty() && row.kind == OperationRecord::Kind::create_volume) {
    problem = problem_of_volume_operation(parts_.agents.volumes(), row);
  }
  if (problem.empty()) problem = accepted.left.perform(row);
  if (!problem.empty()) {
    if (asked.is_told) {
      parts_.operations.refuse(accepted.framework, std::move(row), std::move(problem), effects);
    }
    return;
  }
  ++accepted.operations;
  effects.propose(audited_operation(accepted.framework, row),
                  [this, accept, row](Timestamp later, const Result<void>& result, Effects& then) {
                    Accepted& its = settling_.at(accept);
                    if (!result) {
                      its.has_failed = true;
                      const bool is_refused = result.error().outcome != Outcome::maybe;
                      if (row.framework && is_refused) {
                        parts_.operations.refuse(row.framework, row, result.error().context, then);
                      }
                    }
                    if (--its.operations > 0) return;
                    settle(later, accept);
                    on_change(later);  // Others may get what is reserved on the agent.
                  });
}

// Returns what is left of an accepted offer.
void Offers::settle(Timestamp at, std::uint64_t accept) {
  const Accepted done = std::move(settling_.extract(accept).mapped());
  parts_.reserves.on_changed(done.agent);
  if (done.left.empty() && done.held.empty() && !done.has_failed) {
    // A framework that takes parts of agents may get the next part.
    parts_.allocator.recover(done.framework, done.agent, {});
    if (!parts_.allocator.available(done.agent).empty()) on_change(at);
    return;
  }
  OutstandingOffer rest{.grant = {done.framework, done.agent, done.held}, .reserves = done.left};
  rest.reserves.unreserved = {};
  if (done.has_failed) return recover(rest, Duration::zero(), at);
  if (done.left.unreserved != done.held) {
    // Operations have changed how much is not reserved.
    parts_.allocator.recover(done.framework, done.agent, done.held);
    parts_.allocator.charge(done.framework, done.agent, done.left.unreserved);
    rest.grant.resources = done.left.unreserved;
  }
  recover(rest, done.refuse, at);
}

bool Offers::is_settling(const AgentId& agent) const {
  return std::ranges::any_of(settling_, [&](const auto& one) { return one.second.agent == agent; });
}

bool Offers::is_settling(const FrameworkId& framework) const {
  return std::ranges::any_of(settling_,
                             [&](const auto& one) { return one.second.framework == framework; });
}

void Offers::add_settling(const AgentId& agent, std::vector<Allocator::Usage>& to) const {
  for (const auto& [number, accepted] : settling_) {
    if (accepted.agent == agent) to.push_back({accepted.framework, accepted.held});
  }
}

void Offers::refuse_all(Timestamp at, const FrameworkId& framework, const wire::Accept& call,
                        const std::string& why, Effects& effects) {
  for (const wire::OfferOperation& one : call.operations) {
    if (one.is_told) parts_.operations.refuse(framework, one.operation, why, effects);
  }
  for (const Bytes& bytes : call.tasks) {
    auto spec = wire::decode_task_spec(bytes.view());
    if (!spec) {
      parts_.frameworks.refuse_call(framework, Errc::invalid_argument, spec.error().message(),
                                    effects);
    } else if (const TaskKey key{framework, spec->id};
               !parts_.tasks.is_known(key) && !parts_.state.find(key)) {
      parts_.frameworks.notify(at, key, TaskState::lost, "invalid_offers", why, effects);
    }
  }
}

// Moves the task's resources from the offers to the task. For the allocator, the framework holds
// the unreserved ones all the time.
void Offers::launch(Timestamp at, Accepted& from, const Bytes& sent, const TaskDetails& details,
                    Effects& effects) {
  auto spec = wire::decode_task_spec(sent.view());
  if (!spec) {
    return parts_.frameworks.refuse_call(from.framework, spec.error().code, spec.error().context,
                                         effects);
  }
  const bool has_project = !project_of_framework(from.framework.value()).empty();
  if (has_project) {
    registry::move_into_project(*spec, {from.framework, parts_.frameworks.role_of(from.framework)},
                                details.volumes);
  }
  const bool is_confined =
      spec->settings.confined ||
      registry::confines_framework(parts_.state, parts_.frameworks.caller_of(from.framework),
                                   from.framework);
  if (is_confined) confine_framework_task(spec->settings, spec->resources);
  // The original bytes may contain fields that this version does not know, and cannot classify.
  const Bytes bytes = is_confined || has_project ? wire::encode(*spec) : sent;
  AgentResources part{.unreserved = spec->resources, .reserved = details.reserved};
  for (const Reservation& one : details.reserved) {
    if (part.unreserved.compatible(one.resources)) part.unreserved -= one.resources;
  }
  for (const VolumeId& id : details.volumes) part.volumes.push_back({.id = id});
  if (!admit(at, from.framework, from.agent, *spec, bytes.size(), from.left, part, effects)) return;
  if (is_confined && !addresses_.assign(parts_, from.agent, *spec)) {
    parts_.frameworks.end_launch(from.framework);
    return parts_.frameworks.notify(
        at, {from.framework, spec->id}, TaskState::dropped, "launch_refused",
        "the machine has no free address for a confined task; use another offer", effects);
  }
  from.left.take(part);
  Resources more;  // The framework did not hold this before.
  for (const Reservation& one : part.reserved) more += one.resources;
  if (from.held.contains(part.unreserved)) {
    from.held -= part.unreserved;
  } else {
    more += part.unreserved;  // An operation has made it available.
  }
  begin(at, from.framework, from.agent, *spec, address_of_task(*spec) ? wire::encode(*spec) : bytes,
        {}, details, effects);
  if (!more.empty()) parts_.allocator.charge(from.framework, from.agent, more);
}

void Offers::launch_claimed(Timestamp at, const FrameworkId& framework, const AgentId& agent,
                            const TaskSpec& spec, const Account& account,
                            const std::vector<Reservation>& reserved, Effects& effects) {
  Bytes bytes = wire::encode(spec);
  const AgentResources claimed{.unreserved = spec.resources};
  if (admit(at, framework, agent, spec, bytes.size(), claimed, claimed, effects)) {
    begin(at, framework, agent, spec, std::move(bytes), account, details_of({.reserved = reserved}),
          effects);
    return rescind_reserved(at, agent, reserved, effects);
  }
  parts_.allocator.recover(framework, agent, spec.resources, Time::min(), account);
  parts_.reserves.on_changed(agent);
  // No other agent, and no later attempt, would give a batch the volume of a service.
  const JobRecord* job = spec.job ? parts_.state.find(spec.job->job) : nullptr;
  if (job != nullptr && !job->stages.empty()) {
    if (std::string why = registry::foreign_volume(parts_.state, spec); !why.empty()) {
      effects.propose(FailJob{.job = job->spec.id,
                              .stage = job->spec.stages[spec.job->stage].name,
                              .reason = std::move(why),
                              .at = at.wall});
    }
  }
  on_change(at);
}

bool Offers::admit(Timestamp at, const FrameworkId& framework, const AgentId& agent,
                   const TaskSpec& spec, std::size_t size, const AgentResources& pool,
                   const AgentResources& part, Effects& effects) {
  Frameworks& frameworks = parts_.frameworks;
  const TaskKey key{framework, spec.id};
  // An update would refer to the existing task with this id, so the call is refused instead.
  if (parts_.tasks.is_known(key) || parts_.state.find(key)) {
    frameworks.refuse_call(framework, Errc::already_exists,
                           "task " + spec.id.value() + " is known already", effects);
    return false;
  }
  const bool has_reserved = pool.has_reserved() || part.has_reserved();
  std::string problem =
      problem_of_launch(spec, framework, has_reserved ? pool.total() : pool.unreserved);
  if (problem.empty() && has_reserved && part.total() != spec.resources) {
    problem = "it takes more of reservations than it needs";
  }
  if (problem.empty() && has_reserved) problem = AgentResources(pool).take(part);
  if (problem.empty()) problem = rules::problem_of_size("the task's spec", size);
  if (problem.empty()) {
    problem = unmet_need(needs_of(spec.settings), parts_.agents.features(agent));
    if (!problem.empty()) problem = "agent " + agent.value() + " cannot run it: " + problem;
  }
  if (problem.empty()) problem = registry::problem_of_framework_project(parts_.state, framework);
  if (problem.empty()) problem = problem_of_secrets(parts_, agent, spec.settings);
  if (problem.empty()) problem = registry::foreign_volume(parts_.state, spec);
  if (problem.empty()) problem = reserved_volume(parts_.state.find(agent), spec, part);
  if (problem.empty() && !spec.job) problem = refusal_of_ports(framework, agent, part.unreserved);
  // Jobs are checked when they are submitted. An executor and its tasks share their resources.
  if (problem.empty() && !spec.job && !spec.settings.is_executor &&
      spec.settings.executor.empty()) {
    problem =
        registry::problem_of_quota(parts_.state, frameworks.role_of(framework), spec.resources);
  }
  if (problem.empty() && !spec.job) {
    const registry::ClusterSize growth{.tasks = 1,
                                       .object = {.role = frameworks.role_of(framework)}};
    if (auto fits = registry::check_growth(parts_.state, growth); !fits)
      problem = fits.error().context;
  }
  if (problem.empty() && !spec.job && spec.settings.mem_burst &&
      registry::has_memory_limit(parts_.state, frameworks.role_of(framework)))
    problem = "its role has a limit for mem; leave out mem_burst";
  if (problem.empty() && !spec.job &&
      registry::bypasses_memory_limit(parts_.state, frameworks.role_of(framework), spec.settings,
                                      spec.resources))
    problem = "its role has a limit for mem; leave out mem_max";
  // An executor that this call launched is known already.
  const TaskId executor(spec.settings.executor);
  if (problem.empty() && executor && parts_.tasks.agent_of({framework, executor}) != agent) {
    problem = "its executor \"" + executor.value() + "\" does not run on agent " + agent.value() +
              "; launch the executor there first, or before the task in the same call";
  }
  if (!problem.empty()) {
    frameworks.notify(at, key, TaskState::error, "invalid_task", std::move(problem), effects);
    return false;
  }
  if (problem = frameworks.refusal_of_launch(framework, spec.settings); !problem.empty()) {
    parts_.refusals.record(at, frameworks.caller_of(framework), "launch task " + spec.id.value(),
                           problem, effects);
    frameworks.notify(at, key, TaskState::error, "permission", std::move(problem), effects);
    return false;
  }
  if (!frameworks.begin_launch(framework)) {
    ++parts_.counters.limits_hit;
    frameworks.notify(at, key, TaskState::dropped, "overloaded",
                      "too many launches are being committed", effects);
    return false;
  }
  return true;
}

void Offers::begin(Timestamp at, const FrameworkId& framework, const AgentId& agent,
                   const TaskSpec& spec, Bytes encoded, const Account& account, TaskDetails details,
                   Effects& effects) {
  ++parts_.counters.launches_accepted;
  TaskRecord record{.key = {framework, spec.id},
                    .agent = agent,
                    .name = spec.name,
                    .resources = spec.resources,
                    .job = spec.job,
                    .spec = std::move(encoded)};
  details.steps.clear();
  details.unreachable_max = unreachable_max_of(parts_.state, spec);
  details.address = address_of_task(spec).value_or(SubnetAddress()).address;
  record.details = std::move(details);
  parts_.tasks.launch(at, std::move(record), account, effects);
}

}  // namespace cluster::master
