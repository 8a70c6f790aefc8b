// The documents of the cluster's own CA in the masters' state, and the messages of the enrollment
// lane. All are JSON, and readers ignore unknown keys. docs/PROTOCOL.md describes their use.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/shape.hpp"
#include "cluster/client/identities.hpp"
#include "cluster/result.hpp"

namespace cluster::pki {

inline constexpr Duration default_lifetime = std::chrono::days(90);
inline constexpr Duration default_grace = std::chrono::days(30);
inline constexpr std::size_t hosts_max = 32;  // In one request.

inline std::string id_of(const std::string& hash) { return hash.substr(0, 16); }
// False for an agent whose certificate was imported, and keeps the hosts that its issuer chose.
inline bool is_joined_agent(const IdentityInfo& identity) {
  return identity.kind == IdentityKind::agent && identity.name == "agent-" + identity.id;
}
// Returns the namespace in a join token's right "work:SPACE".
inline std::optional<std::string> space_of_right(const std::string& right) {
  constexpr std::string_view prefix = "work:";
  return right.starts_with(prefix) ? std::optional(right.substr(prefix.size())) : std::nullopt;
}
inline WallTime after(WallTime time, Duration duration) {
  return time + std::chrono::floor<WallTime::duration>(duration);
}

// A private key that is encrypted with the secrets key.
struct SealedKey {
  std::string key{};   // `SealedValue::key`
  std::string data{};  // Base64.
  CLUSTER_FIELDS(key, data)
  friend bool operator==(const SealedKey&, const SealedKey&) = default;
};

struct Root {
  std::string certificate{};
  std::string endorsement{};  // The previous CA's signature of `certificate`.
  WallTime rotate_at{};
  CLUSTER_FIELDS(certificate, endorsement, rotate_at)
};

struct AuthorityRecord {
  std::vector<Root> roots{};  // The oldest first. The last is trusted; during a rotation, two are.
  std::string others{};       // Further CAs of an import, which are trusted until a rotation.
  bool is_imported = false;   // There may be certificates without an identity.
  SealedKey signing_key{};
  SealedKey next_key{};  // Only in the stage `trusting`.
  AuthoritySettings settings{};
  RotationStage stage = RotationStage::none;
  bool disconnects = false;
  bool is_forced = false;
  std::uint32_t step = 1;  // Rises whenever machines must confirm a change.
  std::uint32_t epoch = 0;
  std::uint32_t rotations = 0;
  std::vector<std::string> members{};  // The ids of the log's members.
  std::vector<std::string> removed_members{};
  CLUSTER_FIELDS(roots, others, is_imported, signing_key, next_key, settings, stage, disconnects,
                 is_forced, step, epoch, rotations, members, removed_members)

  bool trusts_two() const { return stage >= RotationStage::trusting; }
  bool is_valid() const { return roots.size() >= (trusts_two() ? 2U : 1U); }
  const Root& oldest() const { return roots[roots.size() - (trusts_two() ? 2 : 1)]; }
  const Root& signer() const { return stage == RotationStage::trusting ? oldest() : roots.back(); }
  std::string trusted() const {
    return oldest().certificate + (trusts_two() ? roots.back().certificate : "") + others;
  }
};

struct RevocationRecord {
  std::vector<std::string> revoked{};  // See `Certificates::revoked`.
  CLUSTER_FIELDS(revoked)
};

struct JoinTokenRecord {
  JoinTokenInfo info{};
  std::string hash{};
  std::string creator{};  // The principal.
  WallTime created_at{};
  std::vector<std::string> used_by{};  // Identities; empty if the uses are not limited.
  CLUSTER_FIELDS(info, hash, creator, created_at, used_by)
};

struct IdentityRecord {
  IdentityInfo info{};
  std::string key{};    // The whole fingerprint.
  std::string token{};  // The hash of the token that it used last.
  std::vector<std::string> hosts{};
  std::vector<std::string> agents{};  // The agents that use it.
  std::uint32_t step = 0;             // It has stored this step of the authority.
  WallTime valid_until{};             // No certificate of it is valid for longer.
  WallTime revoked_at{};
  bool has_left = false;
  // An agent has got these names without a proof, since it last used a join token.
  std::vector<std::string> claimed_names{};
  std::optional<std::string> space{};  // An agent may work in this namespace.
  CLUSTER_FIELDS(info, key, token, hosts, agents, step, valid_until, revoked_at, has_left,
                 claimed_names, space)
};

// Each holder of a certificate copies this from the masters.
struct Trust {
  std::string authorities{};
  std::string signer{};
  SealedKey signing_key{};  // Masters only.
  std::vector<std::string> revoked{};
  std::vector<std::string> masters{};
  Duration lifetime{};
  std::uint32_t step = 0;  // 0: no master has confirmed it.
  std::uint32_t epoch = 0;
  std::string version{};  // Differs if anything else does.
  CLUSTER_FIELDS(authorities, signer, signing_key, revoked, masters, lifetime, step, epoch, version)
};

// With `forward`, a master passes a `join` or `renew` on to the leader.
enum class Verb : std::uint8_t { hello, watch, join, renew, leave, forward };

struct Request {
  Verb verb = Verb::hello;
  std::string secret{};    // join
  std::string endpoint{};  // join, of a master
  std::string hostname{};
  std::vector<std::string> hosts{};
  std::string agent{};
  std::uint32_t step = 0;  // renew: see `IdentityRecord`.
  std::string version{};   // watch: responds once the trust has another one, or after `wait`.
  Duration wait{};
  bool wants_forwarding = false;  // join, renew: the sender has not reached the leader.
  std::string certificate{};      // forward: the sender has shown this, from the next address.
  std::string from{};
  std::uint32_t founders = 0;  // join, by the shared secret: how many addresses found the cluster.
  bool is_founder = false;     // The sender has one of them.
  CLUSTER_FIELDS(verb, secret, endpoint, hostname, hosts, agent, step, version, wait,
                 wants_forwarding, certificate, from, founders, is_founder)
};

struct Response {
  std::uint16_t code = 0;  // An `Errc`.
  std::string problem{};
  std::string leader{};  // With `no_leader`.
  WallTime now{};        // hello
  std::string seen_as{};
  std::vector<Root> roots{};
  std::optional<Trust> trust{};
  IdentityInfo identity{};
  std::string certificate{};
  std::string secrets_key{};   // join, of a master
  std::string member_token{};  // The log's `JoinToken`.
  std::string namesake{};      // join: another agent that has the newcomer's host name.
  bool is_agent_gone = false;  // join: the request's `agent` was declared gone.
  std::string endorsement{};   // hello: the shared secret's signature of the first root.
  CLUSTER_FIELDS(code, problem, leader, now, seen_as, roots, trust, identity, certificate,
                 secrets_key, member_token, namesake, is_agent_gone, endorsement)
};

std::string encode_record(const Shape&, const void* record);
Result<void> decode_record(std::string_view json, const Shape&, void* record);

template <class Record>
std::string encode_record(const Record& record) {
  return encode_record(shape_of<Record>(), &record);
}
template <class Record>
Result<Record> decode_record(std::string_view json) {
  Record record{};
  if (auto read = decode_record(json, shape_of<Record>(), &record); !read)
    return std::move(read).error();
  return record;
}

std::string describe(const IdentityInfo&);  // "user alice (identity 41d0c7e2a96b385f)"
std::string problem_of_settings(const AuthoritySettings&);

}  // namespace cluster::pki

template <>
struct cluster::Words<cluster::pki::Verb> {
  static constexpr std::array<std::string_view, 6> all{"hello", "watch", "join",
                                                       "renew", "leave", "forward"};
};
