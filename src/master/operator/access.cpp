#include "master/operator/access.hpp"

#include <string>
#include <utility>
#include <variant>

#include "api/model/api_setting.hpp"
#include "api/model/caller.hpp"
#include "api/wire/admin_messages.hpp"
#include "master/operator/changes/instance_waits.hpp"
#include "master/operator/host_admission.hpp"
#include "master/operator/migration/permissions.hpp"
#include "master/operator/project_admission.hpp"
#include "master/operator/project_references.hpp"
#include "master/operator/queries/queries.hpp"
#include "master/operator/requests/guard.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "registry/client/remote_keys.hpp"

namespace cluster::operators {
namespace {

// Returns the namespace that a request about keys uses or changes.
std::string namespace_of(const wire::AskKeys& ask) {
  const auto command = registry::decode_key_command(ask.command);
  if (!command) return {};
  if (const auto* set = std::get_if<registry::SetNamespace>(&command->body)) return set->name;
  if (const auto* remove = std::get_if<registry::RemoveNamespace>(&command->body))
    return remove->name;
  return command->space;
}

std::string namespace_of(const wire::WatchKeys& watch) {
  const auto request = registry::decode_key_watch_request(watch.what.view());
  return request ? request->space : std::string();
}

// The requests that have no `RequestKind`: plain queries, and those that other parts answer.
struct Table {
  const Request& request;
  const ClusterState& state;

  // Everybody may find the leader, and see what they may do and have done.
  RequestNeeds operator()(
      const In<TypeList<wire::GetStatus, wire::GetAccess, wire::GetReceipt>> auto&) const {
    return {};
  }

  // A query without an overload of its own has only the rows that the caller may see.
  template <class Other>
  RequestNeeds operator()(const Other&) const {
    const QueryAccess* query = find_query(request.body);
    if (query == nullptr || query->what.empty()) {
      return needs("ask something unknown", Right::permissions);
    }
    return needs_some(std::string(query->what), query->right);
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
  RequestNeeds operator()(const wire::GetInstances& get) const {
    if (is_for_agent(request.caller, get) || is_for_ingress(state, request.caller, get)) return {};
    // The denial advises the narrower of the two rights that would do.
    if (get.exposed && get.routes && !get.addressed && is_agent(request.caller) &&
        !registry::AccessControl(state).rights_of(request.caller).allows_some(Right::view))
      return needs("see routes", Right::ingress);
    return needs_some("see services", Right::view);
  }
  RequestNeeds operator()(const wire::GetSecrets&) const {
    const bool is_ingress =
        registry::AccessControl(state).allows(request.caller, Right::ingress, {});
    return needs_some("list secrets", is_ingress ? Right::ingress : Right::secrets);
  }

  RequestNeeds operator()(const In<TypeList<wire::AskKeys, wire::WatchKeys>> auto& use) const {
    if (!namespace_of(use).starts_with(api_namespace_prefix)) return needs("use keys", Right::keys);
    if (const auto* ask = request.body.get_if<wire::AskKeys>()) {
      RequestNeeds copy{.what = "copy the records of an API",
                        .needs = permissions_to_copy_records(*ask, state)};
      if (!copy.needs.empty()) return copy;
    }
    // The APIs act on these records with the permissions of other callers.
    return needs("use the records of an API", Right::permissions);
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

RequestNeeds needs_of(const Request& request, const ClusterState& state) {
  const RequestKind* kind = find_request_kind(request.body);
  RequestNeeds all =
      kind != nullptr ? kind->needs({request, state}) : request.body.visit(Table{request, state});
  add_reference_needs(all, request.body, state);
  add_project_needs(all, state);
  add_host_needs(all, request.body, state);
  return all;
}

Result<void> admit(Request& request, Result<Caller> caller, const ClusterState& state) {
  if (!caller) return std::move(caller).error();
  const auto token = registry::parse_token(request.caller.token);
  if (token && !caller->is_trusted) {
    request.token = token->id;
    request.who = caller->name + " (token " + request.token + ")";
  }
  if (caller->workload || impersonated_caller(request.caller))
    request.who = caller->name.empty() ? caller->from : caller->name;
  request.caller = *std::move(caller);
  if (const auto receipt = receipt_of(request, request.caller))
    request.fingerprint = receipt->request;
  assign_project_roles(request, state);
  request.was_admitted = true;
  const registry::AccessControl access(state);
  if (request.caller.is_trusted || (!access.is_enforced() && !request.caller.workload)) return {};

  const RequestNeeds all = needs_of(request, state);
  for (const registry::AccessNeed& need : all.needs) {
    std::string refusal = access.refusal(request.caller, need.right, need.object);
    if (!refusal.empty()) return Error{Errc::permission, need.cause + refusal};
  }
  if (!all.some || access.rights_of(request.caller).allows_some(*all.some)) return {};
  return Error{Errc::permission, access.refusal_without_object(request.caller, *all.some)};
}

}  // namespace cluster::operators
