#include "master/operator/access.hpp"

#include <string>
#include <utility>

#include "api/model/caller.hpp"
#include "base/reasons/sentences.hpp"
#include "master/operator/host_admission.hpp"
#include "master/operator/project_admission.hpp"
#include "master/operator/project_references.hpp"
#include "master/operator/requests/guard.hpp"
#include "master/operator/requests/request_kinds.hpp"

namespace cluster::operators {
namespace {

RequestNeeds declared_needs(const Request& request, const ClusterState& state,
                            const RequestTable& table) {
  using Scope = wire::RequestPermission::Scope;
  const RequestKind kind = request_kind_of(request.body, table);
  if (kind.needs != nullptr) return kind.needs({request, state});
  // Masters reject these.
  if (kind.missing || kind.answered_by == AnsweredBy::agent ||
      kind.answered_by == AnsweredBy::nobody)
    return {};
  const wire::RequestPermission permission = wire::describe_request(request.body).permission;
  std::string what(permission.action.empty() ? wire::message_name(request.body)
                                             : permission.action);
  // No handler names the object.
  if (permission.scope == Scope::object) return needs(std::move(what), Right::permissions);
  if (!permission.right) return {};
  return permission.scope == Scope::some ? needs_some(std::move(what), *permission.right)
                                         : needs(std::move(what), *permission.right);
}

}  // namespace

RequestNeeds needs_of(const Request& request, const ClusterState& state,
                      const RequestTable& table) {
  RequestNeeds all = declared_needs(request, state, table);
  add_reference_needs(all, request.body, state, table);
  add_project_needs(all, state);
  add_host_needs(all, request, state, table);
  return all;
}

Result<void> admit(Request& request, Result<Caller> caller, const ClusterState& state,
                   const RequestTable& table) {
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
  if (const auto complete = request_kind_of(request.body, table).complete) complete(request, state);
  request.was_admitted = true;
  const registry::AccessControl access(state);
  if (request.caller.is_trusted || (access.is_owner(request.caller) && !request.caller.workload))
    return {};

  const RequestNeeds all = needs_of(request, state, table);
  if (const auto refusal = access.denial(request.caller, all.needs); !refusal.empty()) {
    Error denial = refusal.as(Errc::permission);
    // No grant would help then.
    if (const std::string problem = problem_of_given_role(request, state, table); !problem.empty())
      denial.context = reasons::without_advice(denial.context) + "; " + problem;
    return denial;
  }
  if (!all.some || access.rights_of(request.caller).allows_some(*all.some)) return {};
  return access.denial_without_object(request.caller, *all.some).as(Errc::permission);
}

}  // namespace cluster::operators
