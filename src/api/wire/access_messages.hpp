// Requests of operators' tools about permissions (api/model/access.hpp), secrets and the audit
// trail, on the admin lane of masters (admin_body.hpp).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "api/model/access.hpp"
#include "api/model/records.hpp"
#include "api/wire/admin_body.hpp"
#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster::wire {

// The response is AccessRows.
struct GetAccess {
  friend bool operator==(const GetAccess&, const GetAccess&) = default;
};
// The sender does not set the grant's id, time and author. The response is Done.
struct SetGrantRequest {
  GrantRecord grant;
  CLUSTER_FIELDS(grant)
  friend bool operator==(const SetGrantRequest&, const SetGrantRequest&) = default;
};
struct RemoveGrantRequest {
  std::string grant;  // Its id.
  CLUSTER_FIELDS(grant)
  friend bool operator==(const RemoveGrantRequest&, const RemoveGrantRequest&) = default;
};
// The response is TokenAnswer. If the request is sent twice, there are two tokens.
struct MakeTokenRequest {
  std::string principal;
  std::vector<std::string> groups;
  Duration lifetime{};
  std::string description;
  CLUSTER_FIELDS(principal, groups, lifetime, description)
  friend bool operator==(const MakeTokenRequest&, const MakeTokenRequest&) = default;
};
struct RemoveTokenRequest {
  std::string token;  // Its id.
  CLUSTER_FIELDS(token)
  friend bool operator==(const RemoveTokenRequest&, const RemoveTokenRequest&) = default;
};
// Asks whether the sender may do something. The response is AccessAnswer.
struct CheckAccess {
  Right right = Right::view;
  AccessObject object;
  CLUSTER_FIELDS(right, object)
  friend bool operator==(const CheckAccess&, const CheckAccess&) = default;
};

// The response is HostPrivilegeRows.
struct GetHostPrivileges {
  friend bool operator==(const GetHostPrivileges&, const GetHostPrivileges&) = default;
};
struct HostPrivilegeRows {
  HostPrivilegeReport report;
  CLUSTER_FIELDS(report)
  friend bool operator==(const HostPrivilegeRows&, const HostPrivilegeRows&) = default;
};

// The response is LapsedWorkloadRows.
struct GetLapsedWorkloads {
  friend bool operator==(const GetLapsedWorkloads&, const GetLapsedWorkloads&) = default;
};
struct LapsedWorkloadRows {
  std::vector<LapsedWorkload> rows{};
  CLUSTER_FIELDS(rows)
  friend bool operator==(const LapsedWorkloadRows&, const LapsedWorkloadRows&) = default;
};

// Stores a secret for tasks. The value must not appear in any log or list.
struct SetSecretRequest {
  std::string name;
  Bytes value;
  bool keeps_equal = false;  // A secret that has this value already stays as it is.
  CLUSTER_FIELDS(name, value, keeps_equal)
  friend bool operator==(const SetSecretRequest&, const SetSecretRequest&) = default;
};
// Encrypts a stored secret again, with the newest key.
struct ResealSecretRequest {
  std::string name;
  CLUSTER_FIELDS(name)
  friend bool operator==(const ResealSecretRequest&, const ResealSecretRequest&) = default;
};
struct RemoveSecretRequest {
  std::string name;
  CLUSTER_FIELDS(name)
  friend bool operator==(const RemoveSecretRequest&, const RemoveSecretRequest&) = default;
};
struct GetSecrets {
  friend bool operator==(const GetSecrets&, const GetSecrets&) = default;
};
struct GetAudit {
  std::uint32_t limit = 1000;  // Returns the latest `limit` records.
  CLUSTER_FIELDS(limit)
  friend bool operator==(const GetAudit&, const GetAudit&) = default;
};

// The hashes of the tokens are missing.
struct AccessRows {
  std::vector<GrantRecord> grants;
  std::vector<TokenRecord> tokens;
  CLUSTER_FIELDS(grants, tokens)
  friend bool operator==(const AccessRows&, const AccessRows&) = default;
};
struct TokenAnswer {
  std::string id;
  std::string token;  // Shown only once.
  std::string aws_access_key_id{};
  CLUSTER_FIELDS(id, token, aws_access_key_id)
  friend bool operator==(const TokenAnswer&, const TokenAnswer&) = default;
};
struct AccessAnswer {
  std::string principal;  // Names the sender; empty: nobody has logged in.
  std::vector<std::string> groups;
  bool is_enforced = false;  // False: the cluster is insecure, so everybody may do everything.
  std::string refusal;       // Names the missing right; empty: it is allowed.
  std::string project{};     // See `CallerInfo`.
  CLUSTER_FIELDS(principal, groups, is_enforced, refusal, project)
  friend bool operator==(const AccessAnswer&, const AccessAnswer&) = default;
};
// The records have no values, not even encrypted ones.
struct SecretRows {
  std::vector<SecretRecord> rows;
  CLUSTER_FIELDS(rows)
  friend bool operator==(const SecretRows&, const SecretRows&) = default;
};
// Sorted from the oldest to the newest.
struct AuditRows {
  std::vector<AuditRecord> rows;
  CLUSTER_FIELDS(rows)
  friend bool operator==(const AuditRows&, const AuditRows&) = default;
};

// Ingresses share ACME accounts and certificates as secrets whose names begin with this.
inline constexpr const char* acme_secrets = "cluster-acme/";
// Reads one of them; no other secret can be read. The response is AcmeSecret.
struct GetAcmeSecret {
  std::string name{};  // Without the prefix.
  CLUSTER_FIELDS(name)
  friend bool operator==(const GetAcmeSecret&, const GetAcmeSecret&) = default;
};
struct AcmeSecret {
  Bytes value{};
  CLUSTER_FIELDS(value)
  friend bool operator==(const AcmeSecret&, const AcmeSecret&) = default;
};

inline RequestDescriptor descriptor_of(const GetAccess&) {
  return {.effect = only_reads(), .permission = for_everybody()};
}

inline RequestDescriptor descriptor_of(const SetGrantRequest& request) {
  return {.effect = changes_despite_migration(),
          .permission = for_cluster(Right::permissions),
          .row = {RowTable::grants, grant_id(request.grant)}};
}

inline RequestDescriptor descriptor_of(const RemoveGrantRequest& request) {
  return {.effect = changes_despite_migration(),
          .permission = for_cluster(Right::permissions),
          .row = {RowTable::grants, request.grant}};
}

inline RequestDescriptor descriptor_of(const MakeTokenRequest&) {
  return {.effect = changes_despite_migration(),
          .permission = for_cluster(Right::permissions),
          .yields_secret = true};
}

inline RequestDescriptor descriptor_of(const RemoveTokenRequest&) {
  return {.effect = changes_despite_migration(), .permission = for_cluster(Right::permissions)};
}

inline RequestDescriptor descriptor_of(const CheckAccess&) {
  return {.effect = only_reads(), .permission = for_everybody()};
}

inline RequestDescriptor descriptor_of(const SetSecretRequest& request) {
  static constexpr MethodRoute routes[] = {
      {.http = "POST secrets/{name}", .call = "set_secret", .summary = "Store a secret"}};
  return {.effect = changes_object(request.name, ProjectEffect::addition),
          .permission = for_object(Right::secrets),
          .row = {RowTable::secrets, request.name},
          .has_secret = true,
          .routes = {"Secrets", routes}};
}
inline void normalize_for_receipt(SetSecretRequest& request) {
  request.value = Bytes(std::to_string(request.value.size()));
}

inline RequestDescriptor descriptor_of(const ResealSecretRequest& request) {
  static constexpr MethodRoute routes[] = {{.http = "POST reseal-secrets",
                                            .call = "reseal_secrets",
                                            .summary = "Encrypt all secrets with the newest key"}};
  return {.effect = changes_despite_migration(),
          .permission = for_object(Right::secrets),
          .row = {RowTable::secrets, request.name},
          .routes = {"Secrets", routes}};
}

inline RequestDescriptor descriptor_of(const RemoveSecretRequest& request) {
  static constexpr MethodRoute routes[] = {{.http = "POST secrets/{name}/remove",
                                            .call = "remove_secret",
                                            .summary = "Remove a secret"}};
  return {.effect = changes_object(request.name, ProjectEffect::removal),
          .permission = for_object(Right::secrets),
          .row = {RowTable::secrets, request.name},
          .routes = {"Secrets", routes}};
}

inline RequestDescriptor descriptor_of(const GetSecrets&) {
  static constexpr MethodRoute routes[] = {
      {.http = "GET secrets", .call = "secrets", .summary = "List secrets", .takes_project = true},
      {.http = "GET secrets/{name}", .call = "secret", .summary = "Describe a secret"}};
  return {.effect = only_reads(),
          .permission = for_some(Right::secrets),
          .routes = {"Secrets", routes}};
}

inline RequestDescriptor descriptor_of(const GetAudit&) {
  return {.effect = only_reads(), .permission = for_cluster(Right::view, "read the audit trail")};
}

inline RequestDescriptor descriptor_of(const GetAcmeSecret&) {
  return {.effect = only_reads(),
          .permission = for_object(Right::secrets, Right::ingress),
          .no_route = "only ingresses send it"};
}

inline RequestDescriptor descriptor_of(const GetHostPrivileges&) {
  static constexpr MethodRoute routes[] = {{.http = "GET host-privileges",
                                            .call = "host_privileges",
                                            .summary = "List what relies on host privileges"}};
  return {.effect = only_reads(),
          .permission = for_some(Right::view, "list host privileges"),
          .routes = {"Permissions", routes}};
}

inline RequestDescriptor descriptor_of(const GetLapsedWorkloads&) {
  static constexpr MethodRoute routes[] = {{.http = "GET lapsed-workloads",
                                            .call = "lapsed_workloads",
                                            .summary = "List workloads whose identity has lapsed"}};
  return {.effect = only_reads(),
          .permission = for_some(Right::view, "list lapsed workloads"),
          .routes = {"Permissions", routes}};
}

// These messages, and the union members of `AdminMessage` that encode them.
using AccessRequests =
    NamedTypes<Named<"getAccess", GetAccess>, Named<"setGrant", SetGrantRequest>,
               Named<"removeGrant", RemoveGrantRequest>, Named<"makeToken", MakeTokenRequest>,
               Named<"removeToken", RemoveTokenRequest>, Named<"checkAccess", CheckAccess>,
               Named<"setSecret", SetSecretRequest>, Named<"resealSecret", ResealSecretRequest>,
               Named<"removeSecret", RemoveSecretRequest>, Named<"getSecrets", GetSecrets>,
               Named<"getAudit", GetAudit>, Named<"getAcmeSecret", GetAcmeSecret>,
               Named<"getHostPrivileges", GetHostPrivileges>,
               Named<"getLapsedWorkloads", GetLapsedWorkloads>>;
using AccessAnswers = NamedTypes<Named<"access", AccessRows>, Named<"newToken", TokenAnswer>,
                                 Named<"accessAnswer", AccessAnswer>, Named<"secrets", SecretRows>,
                                 Named<"audit", AuditRows>, Named<"acmeSecret", AcmeSecret>,
                                 Named<"hostPrivileges", HostPrivilegeRows>,
                                 JsonAnswer<"lapsedWorkloads", LapsedWorkloadRows>>;
template <In<AccessRequests, AccessAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire
