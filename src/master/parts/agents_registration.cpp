// Admits or refuses an agent, commits its description, and completes its registration.
#include <chrono>
#include <cstdint>
#include <utility>

#include "api/model/volume_backups.hpp"
#include "base/check.hpp"
#include "master/parts/absent_tasks.hpp"
#include "master/parts/access.hpp"
#include "master/parts/activity.hpp"
#include "master/parts/agents.hpp"
#include "master/parts/disk_quotas.hpp"
#include "master/parts/offers.hpp"
#include "master/parts/operations.hpp"
#include "master/parts/sessions.hpp"
#include "master/parts/tasks.hpp"
#include "master/parts/validation.hpp"
#include "master/state/registration.hpp"
#include "master/state/resumption.hpp"
#include "master/state/size_rules.hpp"

namespace cluster::master {
namespace {

constexpr const char* gone_agent_refusal =
    "the agent was declared gone; start it with a directory of its own, or keep its volumes: stop "
    "its node, and run `cluster join` with a new token";
constexpr const char* outdated_agent_refusal =
    "the agent is older than release 1.1.0, so it gets no work; its tasks keep running. Upgrade it "
    "in the same directory, to 1.1.0 or straight to the masters' release";
constexpr Duration refusal_shown_for = std::chrono::seconds(15);  // It tries every five seconds.

AgentRecord record_of(const wire::RegisterAgentRequest& request, const AgentHolder& holder,
                      WallTime since) {
  AgentRecord record{.id = request.agent,
                     .hostname = request.hostname,
                     .endpoint = request.endpoint,
                     .total = request.total,
                     .isolation = request.isolation,
                     .state = AgentRecord::State::registered,
                     .since = since};
  record.attributes = request.attributes;
  record.reservations = request.reserved;
  record.holder = holder;
  record.network = request.network;
  record.fence_after = request.fence_after;
  return record;
}

// Returns true if the record has the agent's description. The record's other fields do not come
// from the agent.
bool is_recorded(const ClusterState& state, const wire::RegisterAgentRequest& request,
                 const AgentHolder& holder) {
  const AgentRecord* record = state.find(request.agent);
  if (!record) return false;
  return *record ==
         registry::record_after_registration(state, record_of(request, holder, record->since));
}

Claimant claimant_on(const Parts& parts, const Session& session,
                     const wire::RegisterAgentRequest& request) {
  const std::string& from = session.peer.caller.from;
  const ClusterUid log = parts.options.cluster;
  AgentHolder holder{.boot = request.boot,
                     .directory = request.directory,
                     .origin = from.substr(0, from.rfind(':')),
                     .log = log == parts.cluster() ? ClusterUid() : log};
  return {std::move(holder), request.hostname, request.endpoint};
}

}  // namespace

void Agents::on(Timestamp at, SessionId id, const wire::RegisterAgentRequest& request,
                Effects& effects) {
  auto refuse = [&](Errc code, std::string why) {
    ++parts_.counters.protocol_errors;
    parts_.logger.warning("agent refused", "agent", request.agent, "why", why);
    effects.send(id, wire::AgentMessage(wire::AgentRefused{Error{code, std::move(why)}}));
    parts_.sessions.drop(at, id, effects);
  };
  if (request.cluster && request.cluster != parts_.cluster()) {
    return refuse(Errc::wrong_cluster, "the agent's directory belongs to another cluster");
  }
  if (std::string problem = problem_of(request); !problem.empty()) {
    return refuse(Errc::invalid_argument, std::move(problem));
  }
  if (std::string why =
          refusal_of_agent(parts_.state, parts_.sessions.find(id)->peer, request.agent);
      !why.empty()) {
    return refuse(Errc::permission, std::move(why));
  }
  const AgentRecord* known = parts_.state.find(request.agent);
  if (known && known->state == AgentRecord::State::gone) {
    refusals_[request.agent] = {at.now,
                                {.kind = wire::problem_refused, .message = gone_agent_refusal}};
    return refuse(Errc::closed, gone_agent_refusal);
  }
  // Every agent since release 1.1.0 sets this. Only `closed` would make it kill its tasks.
  if (!request.accepts_home) {
    if (known != nullptr) on_outdated(at, request.agent);
    return refuse(Errc::unsupported, outdated_agent_refusal);
  }
  // An agent that has been in the cluster may return, even if its record is no longer kept.
  if (known == nullptr && !request.cluster) {
    if (auto fits = registry::check_growth(parts_.state, {.agents = 1}); !fits)
      return refuse(fits.error().code, fits.error().context);
  }
  Session& session = *parts_.sessions.find(id);
  if (session.agent && session.agent != request.agent) {
    return refuse(Errc::protocol, "the session belongs to agent " + session.agent.value());
  }
  const bool is_new_session = !session.agent;
  Claimant claimant = claimant_on(parts_, session, request);
  if (is_new_session) {
    // It dials again, and is then compared with the committed holder.
    if (changing_holders_.contains(request.agent)) return parts_.sessions.drop(at, id, effects);
    if (auto refusal = refusal_of_claim(at, request, claimant)) {
      return refuse(refusal->code, std::move(refusal->context));
    }
  }
  if (parts_.sessions.drop_if_older(at, id, agents_[request.agent].newest_session, effects)) return;

  if (const SessionId old = agents_[request.agent].session; old && old != id) {
    // The agent reconnected before we noticed that its old session had ended.
    parts_.sessions.find(old)->agent = AgentId();
    // A move to another home is like a registration on the same session.
    if (!request.is_moving || !session_of(request.agent)) on_away(at, request.agent, effects);
    parts_.sessions.drop(at, old, effects);
  }
  session.agent = request.agent;
  refusals_.erase(request.agent);
  Agent& agent = agents_[request.agent];
  agent.session = id;
  agent.newest_session = session.number;
  agent.heard = agent.last_message = at.now;
  agent.claimant = std::move(claimant);
  connected_.erase(request.agent);
  if (std::exchange(agent.reconciled, false)) parts_.activity.on_connection(request.agent);
  agent.told_enforced.reset();
  agent.strays.clear();
  agent.registering = request;
  agent.process = {.version = request.version, .certificate = request.certificate};
  agent.clock = {};
  on_clock(at, request.agent, request.clock);
  if (last_features_.get() != request.features) last_features_ = request.features;
  agent.features = last_features_;
  agent.attributes = request.attributes;
  // An agent that starts with fencing for the first time has given itself a lease.
  if (request.fence_after > Duration::zero()) leased_at_[request.agent] = at.now;
  agent.health.report(request.problems, at.now);
  agent.health.end_pause(at.now);
  agent.registered_at = at.now;
  if (std::exchange(agent.is_expected, false)) admitted_at_ = at.now;
  ++parts_.counters.agent_registrations;
  if (is_new_session) prepare_registration(at, agent, effects);
  // The log must order this return against the entries that rely on the agent's absence.
  const bool is_missed =
      parts_.state.documents().contains(document_of_absence(request.agent.value()));
  if (!is_missed && !agent.losing && !changing_holders_.contains(request.agent) &&
      is_recorded(parts_.state, request, agent.claimant.holder)) {
    return complete_registration(at, request.agent, effects);
  }
  propose_registration(at, agent, effects);
}

// Its tasks still run, so they must not be started elsewhere while it keeps trying.
void Agents::on_outdated(Timestamp at, const AgentId& id) {
  const auto link = agents_.find(id);
  if (link != agents_.end() && link->second.session) return;  // It is a copy of a connected agent.
  if (link != agents_.end()) on_heard(at, id);
  refusals_[id] = {at.now, {.kind = wire::problem_outdated, .message = outdated_agent_refusal}};
  parts_.activity.on_agent(id);
}

std::optional<Error> Agents::refusal_of_claim(Timestamp at,
                                              const wire::RegisterAgentRequest& request,
                                              const Claimant& claimant) {
  const AgentRecord* record = parts_.state.find(request.agent);
  const auto link = agents_.find(request.agent);
  const bool is_connected = link != agents_.end() && link->second.session;
  if (!is_connected && record == nullptr) return std::nullopt;
  AgentClaims::Incumbent incumbent{
      .claimant = is_connected ? link->second.claimant : claimant_of(*record),
      .is_connected = is_connected};
  if (link != agents_.end()) incumbent.heard = link->second.last_message;
  // Each master may see the agent under another address.
  if (request.is_moving && !is_other_holder(incumbent.claimant, claimant))
    incumbent.claimant.holder.origin = claimant.holder.origin;
  const std::string why = claims_.refusal_of(at.now, request.agent, incumbent, claimant);
  if (why.empty()) return std::nullopt;
  parts_.activity.on_agent(request.agent);
  // An agent kills its tasks if it is refused with `closed`.
  const bool is_replaced = session_of(request.agent) && runs_only_strays(parts_.state, request);
  return Error{is_replaced ? Errc::closed : Errc::already_exists,
               why + "; an additional agent needs an empty directory"};
}

void Agents::prepare_registration(Timestamp at, Agent& link, Effects& effects) {
  const wire::RegisterAgentRequest& request = *link.registering;
  const AgentRecord* record = parts_.state.find(request.agent);
  if (record == nullptr) return;
  const bool is_restored = record->holder.log != link.claimant.holder.log;
  if (is_restored || is_other_holder(claimant_of(*record), link.claimant)) {
    const LossCause restored{
        "masters_restored",
        "the masters were restored from a backup, and its agent no longer has it"};
    const LossCause replaced{
        "agent_replaced",
        "its agent does not have it after a reboot, or in a copy of its directory"};
    lose_unreported_tasks(at, parts_, request, is_restored ? restored : replaced, effects);
    changing_holders_.insert(request.agent);
  }
  if (record->state != AgentRecord::State::unreachable && !link.losing) return;
  link.lost_at = link.losing ? at.wall : record->since;
  link.awaits_until = at.now + parts_.options.agent_timeout;
  ResumeTasks resume = tasks_to_resume(parts_, request);
  if (resume.tasks.empty()) return;
  resume.at = at.wall;
  ++resumptions_;
  effects.propose(std::move(resume), [this](Timestamp later, const Result<void>&, Effects&) {
    --resumptions_;
    parts_.offers.on_change(later);
  });
}

void Agents::propose_registration(Timestamp at, const Agent& link, Effects& effects) {
  const AgentId& id = link.registering->agent;
  effects.propose(RegisterAgent{record_of(*link.registering, link.claimant.holder, at.wall)},
                  [this, id, session = link.session, is_change = changing_holders_.contains(id)](
                      Timestamp later, const Result<void>& result, Effects& then) {
                    if (is_change) changing_holders_.erase(id);
                    if (result || result.error().outcome == Outcome::maybe) return;
                    on_registration_refused(later, session, id, result.error().context, then);
                  });
}

void Agents::on_registered(Timestamp at, const AgentId& id, Effects& effects) {
  const AgentRecord* record = parts_.state.find(id);
  if (!record || record->state != AgentRecord::State::registered) return;
  auto [entry, is_new] = agents_.try_emplace(id);
  if (is_new) on_heard(at, id);
  // Existing offers are based on the agent's old description.
  parts_.offers.rescind_of(at, id, effects);
  add_to_allocator(*record);
  Agent& link = entry->second;
  if (link.registering && !link.losing &&
      is_recorded(parts_.state, *link.registering, link.claimant.holder)) {
    complete_registration(at, id, effects);
  } else if (link.reconciled) {
    set_offered(at, id);
  }
}

void Agents::complete_registration(Timestamp at, const AgentId& id, Effects& effects) {
  Agent& link = agents_.at(id);
  std::vector<wire::AgentTask> known = std::move(link.registering->tasks);
  volumes_.set(id, link.registering->volumes);
  link.registering.reset();
  CLUSTER_CHECK(parts_.state.find(id)->holder == link.claimant.holder,
                "only the committed holder of an id gets tasks", id);
  link.reconciled = true;
  connected_[id] = link.session;
  events_.on_present(id, at.wall);
  link.is_awaiting = awaits_neighbours(link, at.now);
  parts_.activity.on_connection(id);
  effects.send(link.session, wire::AgentMessage(wire::AgentRegistered{
                                 .cluster = parts_.cluster(),
                                 .term = parts_.term,
                                 .ping_interval = parts_.options.ping_interval}));
  parts_.logger.info("agent registered", "agent", id, "tasks", known.size());
  parts_.disk_quotas.on_registered(id, effects);
  parts_.tasks.reconcile(at, id, std::move(known), effects);
  parts_.operations.on_registered(id, effects);
  set_offered(at, id);
}

void Agents::on_registration_refused(Timestamp at, SessionId session, const AgentId& id,
                                     const std::string& why, Effects& effects) {
  auto entry = agents_.find(id);
  // The agent may have registered on another session since.
  if (entry == agents_.end() || entry->second.session != session) return;
  if (!entry->second.registering) return;
  entry->second.registering.reset();
  effects.send(session, wire::AgentMessage(wire::AgentRefused{Error{Errc::invalid_argument, why}}));
  parts_.sessions.drop(at, session, effects);
}

void Agents::forget_refusals(Time now) {
  std::erase_if(refusals_,
                [&](const auto& one) { return one.second.at + refusal_shown_for <= now; });
}

}  // namespace cluster::master
