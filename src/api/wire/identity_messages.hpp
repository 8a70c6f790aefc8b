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

// This agent uses the certificate of this master, so they share a machine.
struct MasterAgent {
  std::string member;  // Empty: a later master has taken its id, as after a restore.
  std::string agent;
  CLUSTER_FIELDS(member, agent)
  friend bool operator==(const MasterAgent&, const MasterAgent&) = default;
};
struct AuthorityAnswer {
  AuthorityInfo authority;
  std::vector<JoinTokenInfo> tokens;
  std::vector<IdentityInfo> identities;
  std::vector<MasterAgent> master_agents{};
  CLUSTER_FIELDS(authority, tokens, identities, master_agents)
  friend bool operator==(const AuthorityAnswer&, const AuthorityAnswer&) = default;
};

inline constexpr std::string_view identity_rights_note =
    "Those of agents need the right `agents`, and all others `permissions`.";

// The response has only what the caller may see.
inline RequestDescriptor descriptor_of(const GetAuthority&) {
  static constexpr MethodRoute routes[] = {
      {.http = "GET join-tokens", .call = "join_tokens", .summary = "List join tokens"},
      {.http = "GET identities",
       .call = "identities",
       .summary = "List the machines and users that have joined"},
      {.http = "GET ca", .call = "authority", .summary = "Describe the cluster's CA"}};
  return {
      .effect = only_reads(), .permission = for_everybody(), .routes = {"Certificates", routes}};
}

inline RequestDescriptor descriptor_of(const AddJoinTokenRequest&) {
  static constexpr MethodRoute routes[] = {
      {.http = "POST join-tokens",
       .call = "create_join_token",
       .summary = "Create a join token",
       .note = identity_rights_note,
       .options = "kind user rights lifetime uses addresses role project"}};
  return {.effect = changes_despite_migration(),
          .permission = for_object(),
          .routes = {"Certificates", routes}};
}

inline RequestDescriptor descriptor_of(const RemoveJoinTokenRequest&) {
  static constexpr MethodRoute routes[] = {{.http = "POST join-tokens/{id}/remove",
                                            .call = "remove_join_token",
                                            .summary = "Remove a join token",
                                            .note = identity_rights_note}};
  return {.effect = changes_despite_migration(),
          .permission = for_object(),
          .routes = {"Certificates", routes}};
}

inline RequestDescriptor descriptor_of(const RevokeIdentityRequest&) {
  static constexpr MethodRoute routes[] = {{.http = "POST identities/{name}/revoke",
                                            .call = "revoke_identity",
                                            .summary = "Revoke an identity",
                                            .note = identity_rights_note}};
  return {.effect = changes_despite_migration(),
          .permission = for_object(),
          .routes = {"Certificates", routes}};
}

inline RequestDescriptor descriptor_of(const ChangeAuthorityRequest&) {
  static constexpr MethodRoute routes[] = {{.http = "POST ca",
                                            .call = "configure_authority",
                                            .summary = "Configure the CA",
                                            .options = "certificate_lifetime renewal_grace",
                                            .spread = "settings"},
                                           {.http = "POST ca/rotate",
                                            .call = "rotate_authority",
                                            .summary = "Rotate the CA",
                                            .options = "disconnect force"}};
  return {.effect = changes_despite_migration(),
          .permission = for_cluster(Right::permissions),
          .routes = {"Certificates", routes}};
}

inline RequestDescriptor descriptor_of(const ImportAuthorityRequest&) {
  static constexpr MethodRoute routes[] = {
      {.http = "POST ca/import", .call = "import_authority", .summary = "Import a CA"}};
  return {.effect = changes_despite_migration(),
          .permission = for_cluster(Right::permissions, "import a CA"),
          .has_secret = true,
          .routes = {"Certificates", routes}};
}

// These messages, and the union members of `AdminMessage` that encode them.
using IdentityRequests =
    NamedTypes<Named<"getAuthority", GetAuthority>, Named<"addJoinToken", AddJoinTokenRequest>,
               Named<"removeJoinToken", RemoveJoinTokenRequest>,
               Named<"revokeIdentity", RevokeIdentityRequest>,
               Named<"changeAuthority", ChangeAuthorityRequest>,
               Named<"importAuthority", ImportAuthorityRequest>>;
using IdentityAnswers = NamedTypes<Named<"authority", AuthorityAnswer>>;
template <In<IdentityRequests, IdentityAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire
