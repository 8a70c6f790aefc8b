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
inline std::string token_document(const std::string& id) { return "pki/token/" + id; }
inline std::string identity_document(const std::string& id) { return "pki/identity/" + id; }

Result<AuthorityRecord> decode_authority(std::string_view json);  // Fails unless it is valid.

// Returns nothing if the document is null or cannot be read.
template <class Record>
std::optional<Record> record_in(const DocumentRecord* document) {
  if (document == nullptr) return std::nullopt;
  auto record = decode_record<Record>(document->value.view());
  if (!record) return std::nullopt;
  if constexpr (std::is_same_v<Record, AuthorityRecord>) {
    if (!record->is_valid()) return std::nullopt;
  }
  return *std::move(record);
}

struct Documents {
  std::optional<AuthorityRecord> authority;
  std::vector<std::string> revoked;
  std::map<std::string, JoinTokenRecord> tokens;
  std::map<std::string, IdentityRecord> identities;

  static Documents of(const ClusterState&);
  // `document` is null if it was removed. Documents of other controllers are ignored.
  void update(const std::string& name, const DocumentRecord* document);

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
