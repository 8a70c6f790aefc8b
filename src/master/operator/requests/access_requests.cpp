// Requests about permissions: grants, tokens, and what the caller may do.
#include <algorithm>
#include <utility>

#include "api/model/aws_access_key.hpp"
#include "api/model/caller.hpp"
#include "api/model/group_names.hpp"
#include "api/wire/access_messages.hpp"
#include "base/bytes/sha256.hpp"
#include "base/reasons/reasons.hpp"
#include "base/text/hex.hpp"
#include "master/authority/documents.hpp"
#include "master/operator/local_users.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/host_policy.hpp"
#include "master/state/teams.hpp"

namespace cluster::operators {
namespace {

constexpr Duration token_lifetime_min = std::chrono::seconds(1);
constexpr Duration token_lifetime_max = std::chrono::hours(24 * 3650);

// Anybody who connects there can claim to be a master, and read the tokens of others.
constexpr const char* needs_tls =
    "this cluster uses plain text, so anybody can claim to be anybody, and permissions would "
    "protect nothing: start all masters and agents with certificates first (cluster certs --help)";

std::string comma_list(const std::vector<std::string>& names) {
  std::string list;
  for (const std::string& name : names) list += (list.empty() ? "" : ", ") + name;
  return list;
}

RequestNeeds needs_for(const Context&, const wire::SetGrantRequest& set) {
  return needs("grant rights to " + grant_id(set.grant), Right::permissions);
}

void set_grant(const Call& call, const wire::SetGrantRequest& set) {
  GrantRecord grant = set.grant;
  grant.principal = stored_principal(grant.principal);
  grant.id = grant_id(grant);
  grant.set_at = call.at.wall;
  grant.set_by = call.request.who;
  if (!call.is_valid(problem_of(grant))) return;
  if (!registry::AccessControl(call.state).has_grants()) {
    if (call.request.is_plain) return call.fail(Errc::unsupported, needs_tls);
    const Caller& caller = call.request.caller;
    // A master's socket has no user, so it may name the only administrator.
    const bool names_the_owner =
        is_for_permissions(grant) && (registry::AccessControl::concerns(grant, caller) ||
                                      (caller.is_trusted && caller.name != local_owner));
    if (!names_the_owner) store_owners(call);
  }
  std::string what = "grant " + comma_list(grant.rights) + " to " + grant.id;
  call.propose(std::move(what), SetGrant{std::move(grant)});
}

RequestNeeds needs_for(const Context&, const wire::RemoveGrantRequest& remove) {
  return needs("remove the grant " + remove.grant, Right::permissions);
}

// A team outlives its members. A user's open invitations end with the last grant, because their
// holder would get the rights of the next user of that name.
void prepare_departure(const Call& call, const GrantRecord& grant) {
  const auto& tables = call.state.tables();
  const std::string team = registry::team_of(tables, grant);
  if (team.empty() || call.request.is_dry_run) return;
  if (auto store = registry::command_to_store_team(call.state, team))
    call.effects.propose(*std::move(store));
  if (registry::personal_grants(tables, grant.principal).size() != 1) return;
  for (const auto& token : documents::join_tokens.all(tables)) {
    const JoinTokenInfo& invitation = token->info;
    const bool is_open = invitation.uses == 0 || token->used_by.size() < invitation.uses;
    if (is_open && invitation.user == grant.principal &&
        (invitation.rights.empty() || registry::team_of(tables, pki::grant_of(invitation)) == team))
      call.effects.propose(RemoveDocument{pki::token_document(token.key()), token.revision()});
  }
}

void remove_grant(const Call& call, const wire::RemoveGrantRequest& remove) {
  if (!call.state.grants().contains(remove.grant)) {
    return call.fail(
        reasons::not_found("grant", remove.grant, "there is no grant to " + remove.grant));
  }
  prepare_departure(call, call.state.grants().at(remove.grant));
  call.propose("remove the grant to " + remove.grant, RemoveGrant{remove.grant},
               [&state = call.state, id = remove.grant](const std::string& why) -> wire::AdminBody {
                 if (!state.grants().contains(id)) return wire::Done{};
                 return failure(Errc::invalid_argument, why);
               });
}

RequestNeeds needs_for(const Context& context, const wire::MakeTokenRequest& make) {
  std::string what = "make a token for " + make.principal;
  const Caller& caller = context.request.caller;
  // A token cannot prolong itself.
  const bool is_own =
      context.request.token.empty() && !caller.workload && make.principal == caller.name &&
      !caller.name.empty() && make.lifetime <= own_token_lifetime_max &&
      std::ranges::all_of(make.groups, [&](const std::string& group) {
        return std::ranges::find(caller.groups, stored_name(group)) != caller.groups.end();
      });
  if (is_own) return {.what = std::move(what)};
  RequestNeeds all = needs(std::move(what), Right::permissions);
  static_assert(own_token_lifetime_max == std::chrono::hours(720));
  all.needs.front().advice =
      std::string(context.request.token.empty() ? "you"
                                                : "with your certificate instead of a token, you") +
      " can make one for yourself and your groups that lasts up to 30 days (720h), or ask an admin "
      "to make this one";
  return all;
}

void make_token(const Call& call, const wire::MakeTokenRequest& make) {
  if (call.request.is_plain) return call.fail(Errc::unsupported, needs_tls);
  if (!call.random) return call.fail(Errc::unsupported, "this master makes no tokens");
  if (make.lifetime < token_lifetime_min || make.lifetime > token_lifetime_max) {
    return call.fail(Errc::invalid_argument, "a token lasts from one second to ten years");
  }
  const std::string id = hex_of(call.random());
  std::string secret;
  for (int i = 0; i < 4; ++i) secret += hex_of(call.random());
  Sha256 sum;
  sum.add(secret);
  std::vector<std::string> groups;
  for (const std::string& group : make.groups) groups.push_back(stored_name(group));
  TokenRecord token{
      .id = id,
      .principal = make.principal,
      .groups = std::move(groups),
      .hash = sum.bytes(),
      .description = make.description,
      .made_at = call.at.wall,
      .expires_at = call.at.wall + std::chrono::duration_cast<WallTime::duration>(make.lifetime),
      .made_by = call.request.who};
  if (!call.is_valid(problem_of(token))) return;
  const Caller holder{.name = token.principal, .groups = token.groups};
  if (!call.has_share({.limit = registry::SharedLimit::tokens,
                       .owner = registry::share_owner(call.state, holder),
                       .now = call.at.wall}))
    return;
  if (shows_local_user(token)) end_earlier_sessions(call, token.principal);
  const std::string text = registry::make_token(id, secret);
  call.propose(
      "make token " + id + " for " + make.principal, AddToken{std::move(token)}, refusal_is_failure,
      wire::TokenAnswer{
          .id = id, .token = text, .aws_access_key_id = aws_access_key_id(call.secrets, text)});
}

RequestNeeds needs_for(const Context& context, const wire::RemoveTokenRequest& remove) {
  std::string what = "remove token " + remove.token;
  const TokenRecord* token = context.state.tokens().get(remove.token);
  const bool is_own = token != nullptr && token->principal == context.request.caller.name;
  if (is_own) return {.what = std::move(what)};
  return needs(std::move(what), Right::permissions);
}

void remove_token(const Call& call, const wire::RemoveTokenRequest& remove) {
  const TokenRecord* token = call.state.tokens().get(remove.token);
  if (!token)
    return call.fail(
        reasons::not_found("token", remove.token, "there is no token " + remove.token));
  call.propose("remove token " + token->id + " of " + token->principal, RemoveToken{token->id},
               // It was removed in the meantime.
               refusal_is_done);
}

void check_access(const Call& call, const wire::CheckAccess& check) {
  const registry::AccessControl access(call.state);
  const Caller& caller = call.request.caller;
  const AccessObject object = registry::with_role(call.state, check.object);
  const bool is_insecure = access.is_open_to(caller) ||
                           (caller.is_trusted && call.request.is_plain && !access.has_grants());
  call.reply(wire::AccessAnswer{
      .principal = caller.name,
      .groups = caller.groups,
      .is_enforced = !is_insecure,
      .refusal = registry::refusal_of_check(call.state, caller, check.right, object),
      .project = access.rights_of(caller).only_project()});
}

}  // namespace

RequestKind handle_with(Handler<wire::SetGrantRequest> handler) {
  return handler.needs<needs_for>().performs<set_grant>();
}
RequestKind handle_with(Handler<wire::RemoveGrantRequest> handler) {
  return handler.needs<needs_for>().performs<remove_grant>();
}
RequestKind handle_with(Handler<wire::MakeTokenRequest> handler) {
  return handler.needs<needs_for>().performs<make_token>();
}
RequestKind handle_with(Handler<wire::RemoveTokenRequest> handler) {
  return handler.needs<needs_for>().performs<remove_token>();
}
RequestKind handle_with(Handler<wire::CheckAccess> handler) {
  return handler.performs<check_access>();
}

}  // namespace cluster::operators
