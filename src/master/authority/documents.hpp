// The CA's documents of one state, decoded. Pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "api/model/document_kind.hpp"
#include "api/pki/records.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::pki {

inline constexpr const char* document_prefix = "pki/";
inline constexpr const char* authority_document = "pki/authority";
inline constexpr const char* revocation_document = "pki/revoked";

Result<AuthorityRecord> decode_authority(std::string_view json);  // Fails unless it is valid.

}  // namespace cluster::pki

namespace cluster::documents {
inline constexpr DocumentKind<pki::AuthorityRecord> authority{
    .prefix = pki::authority_document,
    .decode = pki::decode_authority,
    .encode = pki::encode_record<pki::AuthorityRecord>};
inline constexpr DocumentKind<pki::RevocationRecord> revocations{
    .prefix = pki::revocation_document,
    .decode = pki::decode_record<pki::RevocationRecord>,
    .encode = pki::encode_record<pki::RevocationRecord>};
inline constexpr DocumentKind<pki::JoinTokenRecord> join_tokens{
    .prefix = "pki/token/",
    .decode = pki::decode_record<pki::JoinTokenRecord>,
    .encode = pki::encode_record<pki::JoinTokenRecord>};
inline constexpr DocumentKind<pki::IdentityRecord> identities{
    .prefix = "pki/identity/",
    .decode = pki::decode_record<pki::IdentityRecord>,
    .encode = pki::encode_record<pki::IdentityRecord>};
}  // namespace cluster::documents

namespace cluster::pki {

inline std::string token_document(const std::string& id) {
  return documents::join_tokens.name_of(id);
}
inline std::string identity_document(const std::string& id) {
  return documents::identities.name_of(id);
}

// All documents, for a pass that reads each of them. Valid until the state changes.
struct Documents {
  TypedDocument<AuthorityRecord> authority{};
  std::vector<std::string> revoked{};
  std::map<std::string, const JoinTokenRecord&> tokens{};
  std::map<std::string, const IdentityRecord&> identities{};

  template <class Source>
  static Documents of(const Source& source) {
    Documents all{.authority = documents::authority.find(source),
                  .revoked = documents::revocations.find(source).or_empty().revoked};
    for (const auto& one : documents::join_tokens.all(source)) all.tokens.emplace(one.key(), *one);
    for (const auto& one : documents::identities.all(source))
      all.identities.emplace(one.key(), *one);
    return all;
  }

  // Names the masters and the `registered` agents that have not confirmed the authority's step.
  std::vector<std::string> unconfirmed(const std::vector<std::string>& registered) const;
};

// These commands are refused if the document changes first.
ClusterCommand set_document(const ClusterState&, std::string name, std::string value, WallTime);
ClusterCommand remove_document(const ClusterState&, std::string name);

// Returns the signing keys: none without a CA, and two during a part of a rotation.
std::vector<SealedKey> signing_keys_of(const ClusterState&);

IdentityRecord revoked(IdentityRecord, WallTime now);
// Returns the grant that a login with this token adds.
GrantRecord grant_of(const JoinTokenInfo&);

Error no_authority();

}  // namespace cluster::pki
