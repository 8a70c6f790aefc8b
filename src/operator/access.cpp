#include "operator/access.hpp"

#include <algorithm>
#include <utility>

#include "model/job_settings.hpp"
#include "operator/changes/instance_waits.hpp"
#include "operator/queries/group_names.hpp"
#include "operator/queries/queries.hpp"
#include "operator/simple_changes.hpp"
#include "registry/state/holdings.hpp"
#include "schedules/times.hpp"
#include "wire/admin_messages.hpp"

namespace cluster::operators {
namespace {

using registry::AccessNeed;
using registry::object_of;
using registry::object_of_schedule;
using registry::object_of_secret;
using registry::object_of_service;

RequestNeeds needs(std::string what, Right right, AccessObject object = {}) {
  return {.what = std::move(what), .needs = {{right, std::move(object)}}};
}
RequestNeeds needs_some(std::string what, Right right) {
  return {.what = std::move(what), .some = right};
}

std::string name_of(const TaskKey& key) {
  return (key.framework.empty() ? "" : key.framework.value() + "/") + key.task.value();
}

// Returns what somebody needs to run a job under this name.
RequestNeeds needs_to_run(std::string what, const JobSpec& job, const std::string& name) {
  const AccessObject object{.role = role_of(job), .job = name, .is_job = true};
  RequestNeeds all = needs(std::move(what), Right::run, object);
  for (const StageSpec& stage : job.stages) {
    std::ranges::copy(registry::needs_of(stage.settings, object), std::back_inserter(all.needs));
  }
  return all;
}

// The table. Each request has an overload.
struct Table {
  const Request& request;
  const ClusterState& state;

  // A new version may name another role, but only those who may change the service can deploy it.
  RequestNeeds needs_to_deploy(std::string what, const wire::DeployRequest& deploy) const {
    const std::string& name = deploy.job.name;
    RequestNeeds all = needs_to_run(std::move(what), deploy.job, name);
    const bool is_service = deploy.schedule.times.empty();
    const std::string document =
        is_service ? document_of_service(name) : document_of_schedule(name);
    // The runs of a schedule show when those of the schedules that it follows have succeeded.
    if (const auto times = schedules::Times::parse(deploy.schedule)) {
      for (const std::string& other : times->followed()) {
        all.needs.push_back({Right::view, object_of_schedule(state, other)});
      }
    }
    if (!state.documents().contains(document)) return all;
    all.needs.push_back({Right::run, is_service ? object_of_service(state, name)
                                                : object_of_schedule(state, name)});
    return all;
  }

  // Something that the caller may not see is answered like something that does not exist: the
  // request is admitted with the right for anything at all, and `Requests` finds nothing.
  RequestNeeds needs_if_seen(std::string what, Right right, bool exists,
                             AccessObject object) const {
    const registry::AccessControl access(state);
    const bool is_seen = exists && access.allows(request.caller, Right::view, object);
    return is_seen ? needs(std::move(what), right, std::move(object))
                   : needs_some(std::move(what), right);
  }

  // Everybody may find the leader, and see what they may do.
  RequestNeeds operator()(
      const In<TypeList<wire::GetStatus, wire::CheckAccess, wire::GetAccess>> auto&) const {
    return {};
  }

  // A query without an overload of its own has only the rows that the caller may see.
  template <class Other>
  RequestNeeds operator()(const Other&) const {
    static_assert(wire::IsReadOnly<Other>, "every change needs a right");
    const QueryAccess* query = find_query(request.body);
    if (query == nullptr) return needs("ask something unknown", Right::permissions);
    return needs_some(std::string(query->what), query->right);
  }
  RequestNeeds operator()(const wire::GetTask& get) const {
    return needs_some("see task " + name_of(get.task), Right::view);
  }
  RequestNeeds operator()(const wire::GetChanges&) const {
    return needs_some("follow changes", Right::view);
  }
  RequestNeeds operator()(const wire::GetMembers&) const {
    return needs_some("list members", Right::view);
  }
  // They describe the whole cluster.
  RequestNeeds operator()(const wire::GetMetrics&) const {
    return needs("read metrics", Right::view);
  }
  RequestNeeds operator()(const wire::GetAudit&) const {
    return needs("read the audit trail", Right::view);
  }

  RequestNeeds operator()(const wire::GetJob& get) const {
    return needs("see job " + get.job.value(), Right::view, object_of(state, get.job));
  }
  RequestNeeds operator()(const wire::SubmitJobRequest& submit) const {
    const std::string& id = submit.job.id.value();
    RequestNeeds all = needs_to_run("submit job " + id, submit.job, id);
    // The job shows how those have ended.
    for (const std::string& text : submit.job.settings.after_jobs) {
      const auto other = parse_job_dependency(text);
      if (other) all.needs.push_back({Right::view, object_of(state, other->job)});
    }
    return all;
  }
  RequestNeeds operator()(const wire::StopJobRequest& stop) const {
    return needs("stop job " + stop.job.value(), Right::run, object_of(state, stop.job));
  }
  RequestNeeds operator()(const wire::ChangeScheduleRequest& change) const {
    return needs(audit_text(change), Right::run, object_of_schedule(state, change.name));
  }
  RequestNeeds operator()(const wire::GetInstances& get) const {
    if (is_for_agent(request.caller, get)) return {};
    return needs_some("see services", Right::view);
  }
  RequestNeeds operator()(const wire::DeployRequest& deploy) const {
    return needs_to_deploy("deploy " + deploy.job.name, deploy);
  }
  RequestNeeds operator()(const wire::PlanRequest& plan) const {
    if (!plan.deploy) return needs("plan changes", Right::view);
    return needs_to_deploy("plan " + plan.deploy->job.name, *plan.deploy);
  }
  RequestNeeds operator()(const wire::ChangeServiceRequest& change) const {
    RequestNeeds all = needs(audit_text(change), Right::run, object_of_service(state, change.name));
    if (change.action != wire::ServiceAction::rollback) return all;
    // An earlier version may have another role.
    const DocumentRecord* document = state.documents().get(document_of_service(change.name));
    const auto service = document == nullptr ? Result<ServiceRecord>(ServiceRecord())
                                             : parse_service_record(document->value.view());
    if (!service) return all;
    for (const ServiceVersion& version : service->versions) {
      const JobRecord* job = state.find(JobId(version.job));
      if (job != nullptr) all.needs.push_back({Right::run, object_of(job->spec)});
    }
    return all;
  }
  // `Requests` finds the task, and takes none that the caller may not kill.
  RequestNeeds operator()(const wire::KillTaskRequest& kill) const {
    const TaskKey key{kill.framework, kill.task};
    const bool exists = state.find(key) != nullptr;  // Looking for others would read the history.
    return needs_if_seen("kill task " + name_of(key), Right::kill, exists,
                         exists ? object_of(state, key) : AccessObject());
  }
  RequestNeeds operator()(const wire::RemoveFrameworkRequest& remove) const {
    return needs_if_seen("remove framework " + remove.framework.value(), Right::framework,
                         state.find(remove.framework) != nullptr,
                         object_of(state, remove.framework));
  }

  // Whoever has the right for a role may divide what it has among the roles within it.
  RequestNeeds operator()(const wire::SetQuotaRequest& set) const {
    return needs(audit_text(set), Right::agents,
                 {.role = std::string(rules::role_around(set.role))});
  }
  RequestNeeds operator()(const wire::ChangeBookingRequest& change) const {
    std::string role = change.booking.role;
    if (change.is_removal) {
      const DocumentRecord* known = state.documents().get(document_of_booking(change.booking.name));
      const auto booking = known == nullptr ? Result<BookingRecord>(BookingRecord())
                                            : parse_booking_record(known->value.view());
      role = booking ? booking->role : "";
    }
    return needs(audit_text(change), Right::agents, {.role = std::move(role)});
  }
  // The state knows the role of a volume; the request may name another one.
  RequestNeeds operator()(const wire::ChangeReservationRequest& asked) const {
    SimpleChange change = change_of(asked, state, {});
    const AgentRecord* agent = state.find(asked.agent);
    if (agent != nullptr && is_of_volume(asked.kind)) {
      const Volume* volume = registry::find_volume(*agent, asked.volume.id);
      if (volume != nullptr) change.object.role = volume->holders.back().role;
    }
    return needs(std::move(change.what), change.right, std::move(change.object));
  }
  RequestNeeds operator()(const IsSimpleChange auto& simple) const {
    SimpleChange change = change_of(simple, state, {});
    return needs(std::move(change.what), change.right, std::move(change.object));
  }

  RequestNeeds operator()(const wire::SetSecretRequest& set) const {
    return needs("set secret " + set.name, Right::secrets, object_of_secret(set.name));
  }
  RequestNeeds operator()(const wire::ResealSecretRequest& reseal) const {
    return needs("encrypt secret " + reseal.name, Right::secrets, object_of_secret(reseal.name));
  }
  RequestNeeds operator()(const In<TypeList<wire::AskKeys, wire::WatchKeys>> auto&) const {
    return needs("use keys", Right::keys);
  }

  RequestNeeds operator()(const wire::SetGrantRequest& set) const {
    return needs("grant rights to " + grant_id(set.grant), Right::permissions);
  }
  RequestNeeds operator()(const wire::RemoveGrantRequest& remove) const {
    return needs("remove the grant " + remove.grant, Right::permissions);
  }
  RequestNeeds operator()(const wire::MakeTokenRequest& make) const {
    std::string what = "make a token for " + make.principal;
    const Caller& caller = request.caller;
    // A token cannot prolong itself.
    const bool is_own =
        request.token.empty() && make.principal == caller.name && !caller.name.empty() &&
        make.lifetime <= own_token_lifetime_max &&
        std::ranges::all_of(make.groups, [&](const std::string& group) {
          return std::ranges::find(caller.groups, stored_name(group)) != caller.groups.end();
        });
    if (is_own) return {.what = std::move(what)};
    return needs(std::move(what), Right::permissions);
  }
  RequestNeeds operator()(const wire::RemoveTokenRequest& remove) const {
    std::string what = "remove token " + remove.token;
    const TokenRecord* token = state.tokens().get(remove.token);
    const bool is_own = token != nullptr && token->principal == request.caller.name;
    if (is_own) return {.what = std::move(what)};
    return needs(std::move(what), Right::permissions);
  }

  RequestNeeds operator()(const wire::ChangeMembersRequest&) const {
    return needs("change the members", Right::members);
  }
  RequestNeeds operator()(const wire::AddMemberRequest& add) const {
    return needs("add member " + to_string(add.newcomer.endpoint), Right::members);
  }
  RequestNeeds operator()(const wire::TransferLeadershipRequest& transfer) const {
    return needs("make member " + std::to_string(transfer.to.value()) + " the leader",
                 Right::members);
  }
  // A backup has everything that the masters store.
  RequestNeeds operator()(
      const In<TypeList<wire::BeginBackup, wire::ReadSnapshot, wire::ReadEntries>> auto&) const {
    return needs("take a backup", Right::members);
  }

  // Agents answer these, and ask a master whether the caller may. Masters refuse them.
  RequestNeeds operator()(const In<wire::AgentRequests> auto&) const { return {}; }
  RequestNeeds operator()(const wire::GetNode&) const { return {}; }
  // These are no requests.
  RequestNeeds operator()(const In<wire::AdminAnswers> auto&) const { return {}; }
};

}  // namespace

std::string audit_text(const wire::ChangeServiceRequest& change) {
  using Action = wire::ServiceAction;
  const std::string& name = change.name;
  const std::string number = std::to_string(change.number);
  switch (change.action) {
    case Action::scale: return "scale " + name + " to " + number;
    case Action::rollback:
      return "roll back " + name + (change.number == 0 ? "" : " to version " + number);
    case Action::pause: return "pause the deployment of " + name;
    case Action::resume: return "resume the deployment of " + name;
    case Action::promote: return "promote the deployment of " + name;
    case Action::cancel: return "cancel the deployment of " + name;
    case Action::restart: return "restart " + name;
    case Action::forget_volume: return "forget volume " + change.volume.volume + " of " + name;
    case Action::move_volumes:
      return "move instance " + std::to_string(change.volume.instance) + " of " + name +
             (change.volume.agent.empty() ? "" : " to agent " + change.volume.agent);
    case Action::cancel_move:
      return "cancel the move of instance " + std::to_string(change.volume.instance) + " of " +
             name;
    case Action::remove: break;
  }
  return "remove service " + name;
}

std::string audit_text(const wire::ChangeScheduleRequest& change) {
  return std::string(word_of(change.action)) + " schedule " + change.name;
}

RequestNeeds needs_of(const Request& request, const ClusterState& state) {
  return request.body.visit(Table{request, state});
}

Result<void> admit(Request& request, Result<Caller> caller, const ClusterState& state) {
  if (!caller) return std::move(caller).error();
  const auto token = registry::parse_token(request.caller.token);
  if (token && !caller->is_trusted) {
    request.token = token->id;
    request.who = caller->name + " (token " + request.token + ")";
  }
  request.caller = *std::move(caller);
  const registry::AccessControl access(state);
  if (request.caller.is_trusted || !access.is_enforced()) return {};

  const RequestNeeds all = needs_of(request, state);
  for (const AccessNeed& need : all.needs) {
    std::string refusal = access.refusal(request.caller, need.right, need.object);
    if (!refusal.empty()) return Error{Errc::permission, std::move(refusal)};
  }
  if (!all.some || access.rights_of(request.caller).allows_some(*all.some)) return {};
  return Error{Errc::permission, access.refusal(request.caller, *all.some, {})};
}

}  // namespace cluster::operators
