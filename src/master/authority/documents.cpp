#include "master/authority/documents.hpp"

#include <algorithm>
#include <set>

#include "cluster/project_names.hpp"

namespace cluster::pki {
namespace {

std::uint64_t document_revision(const ClusterState& state, const std::string& name) {
  const DocumentRecord* known = state.documents().get(name);
  return known == nullptr ? 0 : known->revision;
}

}  // namespace

Result<AuthorityRecord> decode_authority(std::string_view json) {
  auto record = decode_record<AuthorityRecord>(json);
  if (record && !record->is_valid()) return Error{Errc::corrupt, "the CA's record is incomplete"};
  return record;
}

std::vector<std::string> Documents::unconfirmed(const std::vector<std::string>& registered) const {
  if (!authority || !authority->trusts_two()) return {};
  std::map<std::string, bool> is_confirmed;
  std::set<std::string> awaited;
  for (const auto& [id, identity] : identities) {
    if (identity.info.is_revoked) continue;
    const bool is_current = identity.step == authority->step;
    for (const std::string& agent : identity.agents) is_confirmed["agent " + agent] = is_current;
    if (identity.info.kind != IdentityKind::master) continue;
    is_confirmed["master " + identity.info.name] = is_current;
    awaited.insert("master " + identity.info.name);
  }
  for (const std::string& member : authority->members) awaited.insert("master " + member);
  if (!authority->is_forced) {
    for (const std::string& agent : registered) awaited.insert("agent " + agent);
  }
  std::vector<std::string> missing;
  for (const std::string& name : awaited) {
    const auto found = is_confirmed.find(name);
    if (found == is_confirmed.end()) {
      missing.push_back(name + " (its certificate is not managed)");
    } else if (!found->second) {
      missing.push_back(name);
    }
  }
  return missing;
}

ClusterCommand set_document(const ClusterState& state, std::string name, std::string value,
                            WallTime now) {
  const std::uint64_t revision = document_revision(state, name);
  return SetDocument{.name = std::move(name),
                     .value = Bytes(std::move(value)),
                     .replaces = revision,
                     .jobs = {},
                     .at = now};
}

ClusterCommand remove_document(const ClusterState& state, std::string name) {
  const std::uint64_t revision = document_revision(state, name);
  return RemoveDocument{.name = std::move(name), .replaces = revision};
}

std::vector<SealedKey> signing_keys_of(const ClusterState& state) {
  const auto authority = documents::authority.find(state);
  if (!authority) return {};
  if (authority->next_key.data.empty()) return {authority->signing_key};
  return {authority->signing_key, authority->next_key};
}

IdentityRecord revoked(IdentityRecord identity, WallTime now) {
  if (!std::exchange(identity.info.is_revoked, true)) identity.revoked_at = now;
  return identity;
}

GrantRecord grant_of(const JoinTokenInfo& token) {
  GrantRecord grant{.principal = token.user, .role = token.role, .rights = token.rights};
  if (!token.project.empty()) grant.job = token.project + project_separator + "*";
  grant.id = grant_id(grant);
  return grant;
}

Error no_authority() {
  return {Errc::not_found,
          "this cluster has no CA of its own; `cluster create` makes a cluster with one, and "
          "`cluster ca import` adds one to a cluster that uses TLS"};
}

}  // namespace cluster::pki
