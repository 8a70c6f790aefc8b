// Requests about permissions: grants, tokens, and what the caller may do.
#include <algorithm>
#include <utility>

#include "base/bytes/sha256.hpp"
#include "base/text/hex.hpp"
#include "operator/queries/group_names.hpp"
#include "operator/requests.hpp"
#include "registry/state/access_control.hpp"
#include "registry/state/access_objects.hpp"
#include "registry/state/format.hpp"

namespace cluster::operators {
namespace {

constexpr Duration token_lifetime_min = std::chrono::seconds(1);
constexpr Duration token_lifetime_max = std::chrono::hours(24 * 3650);

// Anybody who connects there can claim to be a master, and read the tokens of others.
constexpr const char* needs_tls =
    "this cluster uses plain text, so anybody can claim to be anybody, and permissions would "
    "protect "
    "nothing: start all masters and agents with certificates first (cluster certs --help)";

std::string comma_list(const std::vector<std::string>& names) {
  std::string list;
  for (const std::string& name : names) list += (list.empty() ? "" : ", ") + name;
  return list;
}

}  // namespace

void Requests::on(const Call& call, const wire::SetGrantRequest& set) {
  if (!has_format(call, registry::format_of_access)) return;
  GrantRecord grant = set.grant;
  grant.principal = stored_principal(grant.principal);
  grant.id = grant_id(grant);
  grant.set_at = call.at.wall;
  grant.set_by = call.request.who;
  if (std::string problem = problem_of(grant); !problem.empty()) {
    return call.reply(failure(Errc::invalid_argument, std::move(problem)));
  }
  if (!registry::AccessControl(state_).is_enforced()) {
    if (call.request.is_plain) return call.reply(failure(Errc::unsupported, needs_tls));
    const Caller& caller = call.request.caller;
    const bool is_for_caller =
        is_for_permissions(grant) && registry::AccessControl::concerns(grant, caller);
    if (!caller.is_trusted && !is_for_caller) {
      return call.reply(failure(
          Errc::invalid_argument,
          "from the first grant on, everybody needs rights, and you would have none: begin with "
          "`cluster rights grant " +
              (caller.name.empty() ? "NAME" : caller.name) + " admin`"));
    }
  }
  std::string what = "grant " + comma_list(grant.rights) + " to " + grant.id;
  propose(call, std::move(what), SetGrant{std::move(grant)},
          [](const std::string& why) { return failure(Errc::invalid_argument, why); });
}

void Requests::on(const Call& call, const wire::RemoveGrantRequest& remove) {
  if (!has_format(call, registry::format_of_access)) return;
  if (!state_.grants().contains(remove.grant)) {
    return call.reply(failure(Errc::not_found, "there is no grant to " + remove.grant));
  }
  propose(call, "remove the grant to " + remove.grant, RemoveGrant{remove.grant},
          [this_state = &state_, id = remove.grant](const std::string& why) -> wire::AdminBody {
            if (!this_state->grants().contains(id)) return wire::Done{};
            return failure(Errc::invalid_argument, why);
          });
}

void Requests::on(const Call& call, const wire::MakeTokenRequest& make) {
  if (!has_format(call, registry::format_of_access)) return;
  if (call.request.is_plain) return call.reply(failure(Errc::unsupported, needs_tls));
  if (!random_) return call.reply(failure(Errc::unsupported, "this master makes no tokens"));
  if (make.lifetime < token_lifetime_min || make.lifetime > token_lifetime_max) {
    return call.reply(
        failure(Errc::invalid_argument, "a token lasts from one second to ten years"));
  }
  const std::string id = hex_of(random_());
  std::string secret;
  for (int i = 0; i < 4; ++i) secret += hex_of(random_());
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
  if (std::string problem = problem_of(token); !problem.empty()) {
    return call.reply(failure(Errc::invalid_argument, std::move(problem)));
  }
  propose(
      call, "make token " + id + " for " + make.principal, AddToken{std::move(token)},
      [](const std::string& why) { return failure(Errc::failed, why); },
      wire::TokenAnswer{.id = id, .token = registry::make_token(id, secret)});
}

void Requests::on(const Call& call, const wire::RemoveTokenRequest& remove) {
  if (!has_format(call, registry::format_of_access)) return;
  const TokenRecord* token = state_.tokens().get(remove.token);
  if (!token) return call.reply(failure(Errc::not_found, "there is no token " + remove.token));
  propose(call, "remove token " + token->id + " of " + token->principal, RemoveToken{token->id},
          // It was removed in the meantime.
          [](const std::string&) { return wire::Done{}; });
}

void Requests::on(const Call& call, const wire::CheckAccess& check) {
  const registry::AccessControl access(state_);
  const Caller& caller = call.request.caller;
  const AccessObject object = registry::with_role(state_, check.object);
  call.reply(wire::AccessAnswer{.principal = caller.name,
                                .groups = caller.groups,
                                .is_enforced = access.is_enforced(),
                                .refusal = access.refusal(caller, check.right, object)});
}

}  // namespace cluster::operators
