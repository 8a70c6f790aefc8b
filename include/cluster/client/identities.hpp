// The records of a cluster's own certificate authority (CA): join tokens, and the machines and
// users that have joined. cluster/enrollment.hpp is the newcomer's side.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster {

enum class IdentityKind : std::uint8_t { agent = 0, master = 1, user = 2 };
template <>
struct Words<IdentityKind> {
  static constexpr std::array<std::string_view, 3> all{"agent", "master", "user"};
};

// A key pair that the CA certifies.
struct IdentityInfo {
  std::string id{};  // The first 16 digits of the public key's SHA-256.
  IdentityKind kind = IdentityKind::agent;
  std::string name{};      // A user's name, an agent's id, or a master's member id.
  std::string hostname{};  // As the machine reported it.
  WallTime joined_at{};
  WallTime expires_at{};  // When its latest certificate expires.
  bool is_revoked = false;
  CLUSTER_FIELDS(id, kind, name, hostname, joined_at, expires_at, is_revoked)
  friend bool operator==(const IdentityInfo&, const IdentityInfo&) = default;
};

struct JoinTokenOptions {
  IdentityKind kind = IdentityKind::agent;
  std::string user{};  // Required for the kind `user`: the name in certificates.
  // The user gets these at the login: "admin", "view" ... Agents can get only "ingress".
  std::vector<std::string> rights{};
  Duration lifetime = std::chrono::hours(24);
  std::uint32_t uses = 1;             // How many may join with it, at most 1,000; 0: any number.
  std::vector<Endpoint> addresses{};  // Where newcomers reach masters. Default: the members'.
  std::string role{};                 // Limits the rights to this role and its subroles.
  std::string project{};  // Limits the rights to this project. Default: the client's project.
  // A repetition with this key creates no token, and fails with `already_exists` and the id.
  std::string idempotency_key{};
  CLUSTER_FIELDS(kind, user, rights, lifetime, uses, addresses, role, project, idempotency_key)
};

struct JoinTokenInfo {
  std::string id{};
  IdentityKind kind = IdentityKind::agent;
  std::string user{};
  std::vector<std::string> rights{};
  WallTime expires_at{};
  std::uint32_t uses = 0;  // 0: any number.
  std::uint32_t used = 0;
  std::string created_by{};
  std::string role{};     // The rights apply to this role. Empty: to all.
  std::string project{};  // The rights apply to this project. Empty: to all.
  CLUSTER_FIELDS(id, kind, user, rights, expires_at, uses, used, created_by, role, project)
  friend bool operator==(const JoinTokenInfo&, const JoinTokenInfo&) = default;
};

struct NewJoinToken {
  std::string id{};
  std::string token{};  // The masters store only its hash, so it cannot be read again.
  CLUSTER_FIELDS(id, token)
};

enum class RotationStage : std::uint8_t {
  none = 0,
  requested = 1,
  trusting = 2,   // Machines learn to trust the new CA, and the old one still signs.
  reissuing = 3,  // Machines get certificates from the new CA. Then the old one is dropped.
};
template <>
struct Words<RotationStage> {
  static constexpr std::array<std::string_view, 4> all{"none", "requested", "trusting",
                                                       "reissuing"};
};

// In a change, 0 keeps the present value.
struct AuthoritySettings {
  // From 4 seconds to 5 years; at first 90 days. Certificates are renewed after half of it.
  Duration certificate_lifetime{};
  // How long after its expiry a certificate can be renewed without a token; at first 30 days.
  Duration renewal_grace{};
  CLUSTER_FIELDS(certificate_lifetime, renewal_grace)
  friend bool operator==(const AuthoritySettings&, const AuthoritySettings&) = default;
};

struct AuthorityInfo {
  std::string fingerprint{};   // The SHA-256 of the oldest trusted CA's public key.
  std::string certificates{};  // All trusted CAs as PEM text, for browsers and other HTTPS clients.
  WallTime expires_at{};
  AuthoritySettings settings{};
  std::string secrets_key{};    // The name of the key that encrypts the signing key.
  std::uint32_t rotations = 0;  // How many have finished.
  RotationStage rotation = RotationStage::none;
  std::vector<std::string> waiting_for{};  // The machines that have not finished this stage.
  CLUSTER_FIELDS(fingerprint, certificates, expires_at, settings, secrets_key, rotations, rotation,
                 waiting_for)
  friend bool operator==(const AuthorityInfo&, const AuthorityInfo&) = default;
};

struct RotateAuthorityOptions {
  // Closes all connections when the old CA is dropped. Use it if the signing key may be stolen.
  bool disconnect = false;
  CLUSTER_FIELDS(disconnect)
};

}  // namespace cluster
