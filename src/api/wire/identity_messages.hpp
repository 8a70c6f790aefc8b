// Requests of operators' tools about the cluster's own CA (src/master/controllers/pki), on the
// admin lane of masters (admin_body.hpp). Changes are answered with Done.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "api/wire/admin_body.hpp"
#include "cluster/client/identities.hpp"
#include "cluster/fields.hpp"

namespace cluster::wire {

// The response is AuthorityAnswer.
struct GetAuthority {
  bool wants_tokens = false;
  bool wants_identities = false;
  CLUSTER_FIELDS(wants_tokens, wants_identities)
  friend bool operator==(const GetAuthority&, const GetAuthority&) = default;
};
struct AddJoinTokenRequest {
  std::string hash;  // The SHA-256 of the secret, which the client has drawn.
  IdentityKind kind = IdentityKind::agent;
  std::string user;
  std::vector<std::string> rights;
  Duration lifetime{};
  std::uint32_t uses = 0;
  // These replace `rights` if there is a role or a project. So an earlier version that drops the
  // scope also drops the rights.
  std::vector<std::string> scoped_rights{};
  std::string role{};
  std::string project{};
  CLUSTER_FIELDS(hash, kind, user, rights, lifetime, uses, scoped_rights, role, project)
  friend bool operator==(const AddJoinTokenRequest&, const AddJoinTokenRequest&) = default;
};
struct RemoveJoinTokenRequest {
  std::string id;
  CLUSTER_FIELDS(id)
  friend bool operator==(const RemoveJoinTokenRequest&, const RemoveJoinTokenRequest&) = default;
};
struct RevokeIdentityRequest {
  std::string id;
  CLUSTER_FIELDS(id)
  friend bool operator==(const RevokeIdentityRequest&, const RevokeIdentityRequest&) = default;
};
struct ChangeAuthorityRequest {
  AuthoritySettings settings{};
  bool rotates = false;
  bool disconnects = false;
  bool is_forced = false;
  bool reseals = false;  // Encrypts the signing keys with the newest secrets key.
  CLUSTER_FIELDS(settings, rotates, disconnects, is_forced, reseals)
  friend bool operator==(const ChangeAuthorityRequest&, const ChangeAuthorityRequest&) = default;
};
struct ImportAuthorityRequest {
  std::string certificates;
  std::string key;
  CLUSTER_FIELDS(certificates, key)
  friend bool operator==(const ImportAuthorityRequest&, const ImportAuthorityRequest&) = default;
};

struct AuthorityAnswer {
  AuthorityInfo authority;
  std::vector<JoinTokenInfo> tokens;
  std::vector<IdentityInfo> identities;
  CLUSTER_FIELDS(authority, tokens, identities)
  friend bool operator==(const AuthorityAnswer&, const AuthorityAnswer&) = default;
};

// These messages, and the union members of `AdminMessage` that encode them.
using IdentityRequests =
    NamedTypes<ReadOnly<"getAuthority", GetAuthority>, Named<"addJoinToken", AddJoinTokenRequest>,
               Named<"removeJoinToken", RemoveJoinTokenRequest>,
               Named<"revokeIdentity", RevokeIdentityRequest>,
               Named<"changeAuthority", ChangeAuthorityRequest>,
               Named<"importAuthority", ImportAuthorityRequest>>;
using IdentityAnswers = NamedTypes<Named<"authority", AuthorityAnswer>>;
template <In<IdentityRequests, IdentityAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire
