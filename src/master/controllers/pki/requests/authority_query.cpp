#include "master/controllers/pki/requests/authority_query.hpp"

#include <algorithm>

#include "api/model/caller.hpp"
#include "master/authority/documents.hpp"
#include "runtime/net/tls/certificates.hpp"
#include "runtime/net/tls/signing.hpp"

namespace cluster::operators {
namespace {

AuthorityInfo authority_info(const pki::AuthorityRecord& record) {
  const auto facts = net::describe_certificate(record.signer().certificate);
  return {.fingerprint = net::fingerprint_of(record.oldest().certificate),
          .certificates = record.trusted(),
          .expires_at = facts ? facts->validity.end : WallTime(),
          .settings = record.settings,
          .secrets_key = record.signing_key.key,
          .rotations = record.rotations,
          .rotation = record.stage};
}

}  // namespace

wire::AdminBody authority_answer(const View& view, const wire::GetAuthority& query,
                                 const registry::CallerRights& rights) {
  const auto authority = documents::authority.find(view.state);
  if (!authority) return wire::Failure{pki::no_authority()};
  // Unlike a user, a machine has no rows of its own here, so its list would seem empty.
  if (is_agent(rights.caller()) && !rights.allows_some(Right::view) &&
      (query.wants_tokens || query.wants_identities))
    return wire::Failure{
        {Errc::permission,
         "this node is no master, and may not list identities or join tokens; ask at a master"}};
  wire::AuthorityAnswer response;
  response.authority = authority_info(*authority);
  if (!query.wants_tokens && !query.wants_identities && !authority->trusts_two()) return response;
  const auto documents = pki::Documents::of(view.state);
  std::vector<std::string> registered;
  for (const auto& [id, agent] : view.state.agents) {
    if (agent.state == AgentRecord::State::registered) registered.push_back(id.value());
  }
  if (rights.allows_some(Right::view))
    response.authority.waiting_for = documents.unconfirmed(registered);
  std::map<std::string, std::uint32_t> uses;
  for (const auto& [id, identity] : documents.identities) {
    ++uses[identity.token];
    const IdentityInfo& info = identity.info;
    const bool is_own = info.kind == IdentityKind::user && info.name == rights.caller().name;
    if (query.wants_identities &&
        (is_own || rights.allows(Right::view, {}) || rights.allows(right_over(info.kind), {})))
      response.identities.push_back(info);
    if (query.wants_identities && info.kind == IdentityKind::master &&
        rights.allows(Right::view, {})) {
      const bool has_successor = std::ranges::any_of(documents.identities, [&](const auto& entry) {
        const IdentityInfo& other = entry.second.info;
        return other.kind == info.kind && other.name == info.name && !other.is_revoked &&
               (info.is_revoked || other.joined_at > info.joined_at);
      });
      for (const std::string& agent : identity.agents)
        response.master_agents.push_back({has_successor ? "" : info.name, agent});
    }
  }
  std::ranges::stable_sort(response.identities, {}, &IdentityInfo::joined_at);
  for (const auto& [id, token] : documents.tokens) {
    if (!query.wants_tokens || !rights.allows(right_over(token.info.kind), {})) continue;
    response.tokens.push_back(token.info);
    response.tokens.back().used =
        std::max(uses[token.hash], static_cast<std::uint32_t>(token.used_by.size()));
  }
  return response;
}

}  // namespace cluster::operators
