#include "master/controllers/pki/authority/controller.hpp"

#include <algorithm>
#include <map>

#include "base/check.hpp"
#include "master/needed_volumes.hpp"
#include "master/state/revoked_users.hpp"

namespace cluster::pki {
namespace {

using Change = std::optional<ClusterCommand>;

constexpr const char* masters_principal = "cluster:masters";  // No user can have this name.
constexpr std::size_t roots_max = 32;
// Requests of a revoked key may still be under way for this long.
constexpr auto enforcement_delay = std::chrono::seconds(5);
// Records outlast their validity, for clocks that are behind and for precise error messages.
constexpr auto record_retention = std::chrono::days(7);
constexpr auto absent_agent_retention = std::chrono::days(365);

ClusterCommand by_masters(std::string what, WallTime now, ClusterCommand command) {
  return audited(masters_principal, std::move(what), now, std::move(command));
}

// The grant comes first, so that users who log in get only the rights of their join tokens.
Change found_cluster(const ClusterState& state, const Documents& documents, const Founder& founder,
                     WallTime now) {
  if (!documents.authority && state.grants().empty()) {
    GrantRecord grant;
    grant.id = grant.principal = grant.set_by = masters_principal;
    grant.rights = {"admin"};
    grant.set_at = now;
    return by_masters("grant admin to the masters", now, SetGrant{std::move(grant)});
  }
  if (!state.documents().contains(authority_document)) {
    return by_masters(
        "create the CA", now,
        set_document(state, authority_document, encode_record(founder.authority), now));
  }
  if (documents.identities.contains(founder.identity.info.id)) return std::nullopt;
  for (const auto& [id, other] : documents.identities) {
    if (other.info.kind != IdentityKind::master || other.info.is_revoked) continue;
    return by_masters(
        "revoke " + describe(other.info) + " after a restore", now,
        set_document(state, identity_document(id), encode_record(revoked(other, now)), now));
  }
  return by_masters("enroll " + describe(founder.identity.info), now,
                    set_document(state, identity_document(founder.identity.info.id),
                                 encode_record(founder.identity), now));
}

struct Round {
  const ClusterState& state;
  const Documents& documents;
  const AuthorityRecord& authority;
  const ControllerInput& input;

  ClusterCommand store(const AuthorityRecord& next) const {
    CLUSTER_CHECK(next.is_valid(), "the authority has the roots of its stage");
    return set_document(state, authority_document, encode_record(next), input.now);
  }

  Change record_members() const {
    if (input.members.empty() ||
        (input.members == authority.members && input.removed_members == authority.removed_members))
      return std::nullopt;
    AuthorityRecord next = authority;
    next.members = input.members;
    next.removed_members = input.removed_members;
    return store(next);
  }

  bool has_valid_identity(const std::string& agent) const {
    return std::ranges::any_of(documents.identities, [&](const auto& entry) {
      return !entry.second.info.is_revoked && std::ranges::count(entry.second.agents, agent) > 0;
    });
  }

  // Agents that have not adopted their certificate yet may share this one.
  bool may_have_unknown_users(const IdentityInfo& info) const {
    if (!authority.is_imported || info.name == "agent-" + info.id) return false;
    for (const auto& [id, agent] : state.agents()) {
      if (agent.state != AgentRecord::State::gone && !has_valid_identity(id.value())) return true;
    }
    return false;
  }

  bool is_obsolete(const IdentityRecord& identity) const {
    const IdentityInfo& info = identity.info;
    if (info.kind != IdentityKind::master) {
      return !identity.agents.empty() &&
             std::ranges::all_of(identity.agents,
                                 [&](const std::string& id) {
                                   const AgentRecord* agent = state.find(AgentId(id));
                                   return agent != nullptr &&
                                          agent->state == AgentRecord::State::gone;
                                 }) &&
             !may_have_unknown_users(info);
    }
    if (input.members.empty()) return false;
    // Another key can take the place of a master that has never started.
    return std::ranges::count(input.members, info.name) == 0 ||
           std::ranges::any_of(documents.identities, [&](const auto& entry) {
             const IdentityInfo& other = entry.second.info;
             return other.kind == info.kind && other.name == info.name && !other.is_revoked &&
                    other.joined_at > info.joined_at;
           });
  }

  Change revoke_obsolete() const {
    for (const auto& [id, identity] : documents.identities) {
      if (identity.info.is_revoked || !is_obsolete(identity)) continue;
      return by_masters("revoke " + describe(identity.info) + ", which was removed", input.now,
                        set_document(state, identity_document(id),
                                     encode_record(revoked(identity, input.now)), input.now));
    }
    return std::nullopt;
  }

  Change publish_revocations() const {
    RevocationRecord next;
    for (const auto& [id, identity] : documents.identities) {
      if (identity.info.is_revoked) next.revoked.push_back(id);
    }
    for (const std::string& member : authority.removed_members) {
      if (authority.is_imported) next.revoked.push_back("cluster:member:" + member);
    }
    if (next.revoked == documents.revoked) return std::nullopt;
    return set_document(state, revocation_document, encode_record(next), input.now);
  }

  Change remove_revoked_agents() const {
    for (const auto& [id, identity] : documents.identities) {
      if (!identity.info.is_revoked ||
          (identity.info.kind == IdentityKind::master && !identity.has_left))
        continue;
      for (const std::string& name : identity.agents) {
        const AgentRecord* agent = state.find(AgentId(name));
        if (agent == nullptr || agent->state == AgentRecord::State::gone) continue;
        if (has_valid_identity(name)) continue;  // An imported certificate can claim any agent.
        // It is locked out anyway, and only an operator gives its data up.
        if (!master::loss_of_removal(state, {}, agent->id).empty()) continue;
        return by_masters("declare agent " + name + " gone", input.now,
                          DeclareGone{agent->id, "its certificate was revoked", input.now});
      }
    }
    return std::nullopt;
  }

  // The name of a joined agent derives from its key, so nobody can use this grant again.
  Change remove_revoked_ingresses() const {
    for (const std::string& id : documents.revoked) {
      const GrantRecord* grant = state.grants().get("agent:agent-" + id);
      if (grant == nullptr || grant->rights != std::vector<std::string>{"ingress"}) continue;
      return by_masters("remove the grant of the revoked " + grant->id, input.now,
                        RemoveGrant{grant->id});
    }
    return std::nullopt;
  }

  // Whoever has stolen a user's key may have created tokens with it.
  Change remove_revoked_tokens() const {
    std::map<std::string, WallTime> users;
    for (const auto& [id, identity] : documents.identities) {
      if (identity.info.kind != IdentityKind::user || !identity.info.is_revoked ||
          identity.has_left)
        continue;
      users[identity.info.name] = std::max(users[identity.info.name], identity.revoked_at);
    }
    if (users.empty()) return std::nullopt;
    const auto is_revoked = [&](const std::string& user, WallTime created_at) {
      return users.contains(user) && created_at <= users.at(user);
    };
    for (const auto& [id, token] : state.tokens()) {
      if (!is_revoked(token.principal, token.made_at - enforcement_delay)) continue;
      return by_masters("remove token " + id + " of a revoked user", input.now, RemoveToken{id});
    }
    for (const auto& [id, token] : documents.tokens) {
      if (!is_revoked(token.creator, token.created_at - enforcement_delay) &&
          !is_revoked(token.info.user, token.created_at))
        continue;
      return by_masters("remove join token " + id + " of a revoked user", input.now,
                        remove_document(state, token_document(id)));
    }
    return std::nullopt;
  }

  // A mark outlasts the records of the revoked keys, until the user logs in again.
  Change mark_revoked_users() const {
    std::map<std::string, bool> has_key;
    for (const auto& [id, identity] : documents.identities) {
      if (identity.info.kind == IdentityKind::user && !identity.has_left)
        has_key[registry::revoked_user_document(identity.info.name)] |= !identity.info.is_revoked;
    }
    for (const auto& [name, is_valid] : has_key) {
      if (state.documents().contains(name) != is_valid) continue;
      return is_valid ? remove_document(state, name) : set_document(state, name, "{}", input.now);
    }
    return std::nullopt;
  }

  Change begin_rotation() const {
    // The users of an imported CA may have certificates that a rotation would invalidate.
    const bool is_due = !authority.is_imported && input.now >= authority.roots.back().rotate_at;
    if (authority.trusts_two() || (authority.stage == RotationStage::none && !is_due))
      return std::nullopt;
    const auto made = input.make_root(authority.signing_key);
    if (!made) return std::nullopt;
    AuthorityRecord next = authority;
    if (next.roots.size() >= roots_max) next.roots.erase(next.roots.begin());
    next.roots.push_back(made->root);
    next.next_key = made->key;
    next.stage = RotationStage::trusting;
    ++next.step;
    return by_masters("trust a new CA", input.now, store(next));
  }

  Change continue_rotation() const {
    if (!authority.trusts_two() || input.members.empty()) return std::nullopt;
    std::vector<std::string> registered;
    for (const auto& [id, agent] : state.agents()) {
      if (agent.state == AgentRecord::State::registered) registered.push_back(id.value());
    }
    if (!documents.unconfirmed(registered).empty()) return std::nullopt;
    AuthorityRecord next = authority;
    if (authority.stage == RotationStage::trusting) {
      next.signing_key = std::exchange(next.next_key, {});
      next.stage = RotationStage::reissuing;
      ++next.step;
      return by_masters("sign with the new CA", input.now, store(next));
    }
    next.stage = RotationStage::none;
    next.others.clear();
    if (next.disconnects) ++next.epoch;
    next.is_imported = next.disconnects = next.is_forced = false;
    ++next.rotations;
    return by_masters("drop the old CA", input.now, store(next));
  }

  Change remove_expired() const {
    for (const auto& [id, token] : documents.tokens) {
      if (token.info.expires_at + record_retention < input.now)
        return remove_document(state, token_document(id));
    }
    for (const auto& [id, identity] : documents.identities) {
      const IdentityInfo& info = identity.info;
      if (info.kind == IdentityKind::master) continue;  // It can renew its own certificate.
      const bool is_expired =
          info.is_revoked
              ? std::max(identity.valid_until, identity.revoked_at) + record_retention < input.now
              : after(identity.valid_until, authority.settings.renewal_grace) +
                            (identity.space ? record_retention : absent_agent_retention) <
                        input.now &&
                    info.name == "agent-" + id && state.find(AgentId(info.name)) == nullptr;
      if (is_expired) return remove_document(state, identity_document(id));
    }
    return std::nullopt;
  }
};

}  // namespace

Change next_change(const ClusterState& state, const Documents& documents,
                   const ControllerInput& input) {
  if (input.founder) {
    if (auto change = found_cluster(state, documents, *input.founder, input.now)) return change;
  }
  if (!documents.authority) return std::nullopt;
  const Round round{state, documents, *documents.authority, input};
  for (const auto step :
       {&Round::record_members, &Round::revoke_obsolete, &Round::publish_revocations,
        &Round::remove_revoked_agents, &Round::remove_revoked_ingresses,
        &Round::remove_revoked_tokens, &Round::mark_revoked_users, &Round::begin_rotation,
        &Round::continue_rotation, &Round::remove_expired}) {
    if (auto change = (round.*step)()) return change;
  }
  return std::nullopt;
}

}  // namespace cluster::pki
