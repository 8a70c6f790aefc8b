#include "adapters/operator_api/master/master_changes.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "adapters/mesos/ids.hpp"
#include "adapters/operator_api/convert.hpp"
#include "adapters/operator_api/master/maintenance_calls.hpp"
#include "adapters/operator_api/reservations.hpp"
#include "base/task/framework_volumes.hpp"
#include "base/task/spec_rules.hpp"
#include "master/operator/queries/role_queries.hpp"

namespace cluster::gateway {
namespace {

using MasterCall = mesos::master::Call;
using Service = AgentRecord::Service;
using AgentChange = wire::ChangeAgentRequest;

Changes refused(int status, std::string problem) {
  return {.status = status, .problem = std::move(problem)};
}

AgentId agent_named(const mesos::AgentID& id) { return AgentId(mesos::to_cluster_id(id.value())); }

Changes change_agent(const mesos::AgentID& id, decltype(AgentChange::to) to) {
  return {.requests = {AgentChange{.agent = agent_named(id), .to = std::move(to)}}};
}

Changes set_weights(const MasterCall::UpdateWeights& call) {
  Changes changes;
  for (const mesos::WeightInfo& weight : call.weight_infos()) {
    if (weight.role().empty()) return refused(400, "A weight needs a role");
    if (!(weight.weight() > 0)) {
      return refused(400, "The weight of the role '" + weight.role() + "' must be positive");
    }
    changes.requests.push_back(
        wire::SetWeightRequest{weight.role(), Scalar::from_double(weight.weight())});
  }
  return changes;
}

using Amounts = std::map<std::string, Scalar>;

// Adds an amount. Returns false if it is none.
bool put_amount(Amounts& amounts, const std::string& name, double value) {
  if (name.empty() || !(value >= 0)) return false;
  amounts[name] = Scalar::from_double(value);
  return true;
}

// Sums what the role and those within it use, or have reserved.
Resources consumed_by(const std::string& role, const ClusterState& state) {
  Resources sum;
  const auto add = [&](const std::string& of, const Resources& more) {
    if (rules::is_role_within(of, role) && sum.compatible(more)) sum += more;
  };
  for (const auto& [id, agent] : state.agents()) {
    const TasksOfAgent* its = state.tasks_of(id);
    if (its == nullptr) continue;
    for (const HeldResources& held : its->held) {
      const FrameworkRecord* framework = state.find(held.framework);
      const std::string own = framework == nullptr ? "*" : framework->role;
      Resources all;
      for (const auto& [name, value] : held.resources->values()) {
        if (const auto* amount = std::get_if<Scalar>(&value)) {
          all.set(name, Scalar::thousandths(amount->in_thousandths() * held.tasks));
        }
      }
      add(held.account.role.empty() ? own : held.account.role, all);
    }
  }
  for (const auto& [name, unused] : operators::unused_by_role(state.tables())) add(name, unused);
  return sum;
}

Changes set_quotas(const MasterCall::UpdateQuota& call, const ClusterState& state) {
  Changes changes;
  for (const mesos::QuotaConfig& quota : call.quota_configs()) {
    wire::SetQuotaRequest request{.role = quota.role(), .is_forced = call.force()};
    bool is_right = true;
    for (const auto& [name, amount] : quota.guarantees()) {
      is_right = put_amount(request.guarantee, name, amount.value()) && is_right;
    }
    for (const auto& [name, amount] : quota.limits()) {
      is_right = put_amount(request.limit, name, amount.value()) && is_right;
    }
    if (!is_right) {
      return refused(400, "The quota of the role '" + quota.role() + "' has an amount below 0");
    }
    if (!request.limit.empty() && !call.force()) {
      const Resources consumed = consumed_by(quota.role(), state);
      for (const auto& [name, limit] : request.limit) {
        if (consumed.scalar(name) <= limit) continue;
        return refused(400, "The role '" + quota.role() + "' consumes " +
                                consumed.scalar(name).to_string() + " " + name +
                                ", more than the limit; with 'force', it is set all the same");
      }
    }
    changes.requests.push_back(std::move(request));
  }
  return changes;
}

bool has_quota(const ClusterState& state, const std::string& role) {
  const RoleRecord* record = state.roles().get(role);
  return record != nullptr && !(record->guarantee.empty() && record->limit.empty());
}

// The older call has no limits of its own: a role gets no more than it is guaranteed.
Changes set_quota(const mesos::QuotaRequest& quota, const ClusterState& state) {
  std::string problem = rules::problem_of_role(quota.role());
  if (quota.role() == "*") problem = "'*' is everyone and has no quota";
  if (!problem.empty()) return refused(400, problem);
  if (has_quota(state, quota.role())) {
    return refused(400, "The role '" + quota.role() + "' has a quota already; remove it first");
  }
  if (quota.guarantee().empty()) return refused(400, "A quota needs a 'guarantee'");
  wire::SetQuotaRequest request{.role = quota.role(), .is_forced = quota.force()};
  for (const mesos::Resource& resource : quota.guarantee()) {
    const bool is_amount =
        resource.type() == mesos::Value::SCALAR &&
        put_amount(request.guarantee, resource.name(), resource.scalar().value());
    if (!is_amount) return refused(400, "'" + resource.name() + "' must be a scalar from 0 on");
  }
  request.limit = request.guarantee;
  return {.requests = {std::move(request)}, .refused_as = 409};  // The agents have less.
}

Changes remove_quota(const std::string& role, const ClusterState& state) {
  if (!has_quota(state, role)) return refused(400, "The role '" + role + "' has no quota");
  return {.requests = {wire::SetQuotaRequest{.role = role}}};
}

Changes tear_down(const std::string& id, const ClusterState& state) {
  Changes changes{.requests = {wire::RemoveFrameworkRequest{FrameworkId(id)}}};
  const std::string prefix = mesos::role_framework_prefix(id);
  for (auto role = state.frameworks().lower_bound(FrameworkId(prefix));
       role != state.frameworks().end() && role->first.value().starts_with(prefix); ++role) {
    if (role->second.state == FrameworkRecord::State::removed) continue;
    changes.consequences.push_back(wire::RemoveFrameworkRequest{role->first});
  }
  return changes;
}

// Mesos answers that it has accepted these changes. Resources in use cannot be reserved, and
// reserved resources must be free to be returned.
Changes change_reservations(const mesos::AgentID& agent, Result<Operations> operations,
                            const ClusterState& state) {
  const AgentId id = agent_named(agent);
  if (state.find(id) == nullptr) return refused(400, "No agent found with specified ID");
  if (!operations) return refused(400, operations.error().context);
  Changes changes{.status = 202, .refused_as = 409};
  for (OperationRecord& one : *operations) {
    if (one.kind == OperationRecord::Kind::create_volume && one.volume.target.empty()) {
      return refused(400, "Expecting 'volume' to be set for persistent volume");
    }
    if (is_of_volume(one.kind) && one.kind != OperationRecord::Kind::create_volume) {
      std::vector<Volume> meant = state.find(id)->volumes;
      std::erase_if(meant, [&](const Volume& volume) {
        return volume.state == Volume::State::destroying ||
               offered_volume_id(volume.id.value()) != one.volume.id.value();
      });
      if (meant.size() > 1)
        return refused(409,
                       "Several projects have a volume with this id; let its framework change it");
      if (!meant.empty()) one.volume.id = meant.front().id;
    }
    changes.requests.push_back(
        wire::ChangeReservationRequest{.agent = id,
                                       .kind = one.kind,
                                       .reservation = std::move(one.reservation),
                                       .volume = std::move(one.volume)});
  }
  return changes;
}

}  // namespace

Changes changes_of(const MasterCall& call, const ClusterState& state) {
  using Kind = OperationRecord::Kind;
  switch (call.type()) {
    case MasterCall::UPDATE_WEIGHTS: return set_weights(call.update_weights());
    case MasterCall::UPDATE_MAINTENANCE_SCHEDULE:
    case MasterCall::START_MAINTENANCE:
    case MasterCall::STOP_MAINTENANCE: return maintenance_changes(call, state);
    case MasterCall::DRAIN_AGENT: {
      Changes changes = change_agent(call.drain_agent().agent_id(), Service::draining);
      if (!call.drain_agent().mark_gone()) return changes;
      return refused(501,
                     "An agent cannot be marked as gone when it is drained; "
                     "send MARK_AGENT_GONE once it is");
    }
    case MasterCall::DEACTIVATE_AGENT:
      return change_agent(call.deactivate_agent().agent_id(), Service::deactivated);
    case MasterCall::REACTIVATE_AGENT:
      return change_agent(call.reactivate_agent().agent_id(), Service::active);
    case MasterCall::MARK_AGENT_GONE:
      return change_agent(call.mark_agent_gone().agent_id(), AgentChange::Gone{});
    case MasterCall::TEARDOWN: {
      return tear_down(mesos::to_cluster_id(call.teardown().framework_id().value()), state);
    }
    case MasterCall::RESERVE_RESOURCES: {
      const auto& reserve = call.reserve_resources();
      return change_reservations(
          reserve.agent_id(), operations_to_reserve(reserve.source(), reserve.resources()), state);
    }
    case MasterCall::UNRESERVE_RESOURCES: {
      const auto& unreserve = call.unreserve_resources();
      return change_reservations(unreserve.agent_id(),
                                 operations_on(unreserve.resources(), Kind::unreserve), state);
    }
    case MasterCall::CREATE_VOLUMES: {
      const auto& create = call.create_volumes();
      return change_reservations(create.agent_id(),
                                 operations_on(create.volumes(), Kind::create_volume), state);
    }
    case MasterCall::DESTROY_VOLUMES: {
      const auto& destroy = call.destroy_volumes();
      return change_reservations(destroy.agent_id(),
                                 operations_on(destroy.volumes(), Kind::destroy_volume), state);
    }
    case MasterCall::GROW_VOLUME: {
      const auto& grow = call.grow_volume();
      return change_reservations(grow.agent_id(),
                                 operations_to_grow(grow.volume(), grow.addition()), state);
    }
    case MasterCall::SHRINK_VOLUME: {
      const auto& shrink = call.shrink_volume();
      return change_reservations(shrink.agent_id(),
                                 operations_to_shrink(shrink.volume(), shrink.subtract()), state);
    }
    case MasterCall::UPDATE_QUOTA: return set_quotas(call.update_quota(), state);
    case MasterCall::SET_QUOTA: return set_quota(call.set_quota().quota_request(), state);
    case MasterCall::REMOVE_QUOTA: return remove_quota(call.remove_quota().role(), state);
    default: return refused(501, MasterCall::Type_Name(call.type()) + " is not supported");
  }
}

}  // namespace cluster::gateway
