// Decides joins, renewals and departures at the leading master. Pure.
//
// A request may take several commits. `admit` returns the next one and is then called again, so it
// has no memory, and any leader can continue a request that is repeated.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "cluster/members.hpp"
#include "master/authority/documents.hpp"

namespace cluster::pki {

// The addresses of the names that the leader has looked up; none for a name that it has not found.
using ResolvedNames = std::map<std::string, std::vector<std::string>>;

// The terms on which the holders of the shared secret are admitted.
struct SecretTerms {
  std::size_t voters = 0;
  std::string space{};
};

struct Applicant {
  Request request{};
  std::string key{};    // The fingerprint of the key that it has proved to hold.
  std::string token{};  // The hash of the request's secret.
  std::string from{};
  WallTime at{};
  // Its certificate names this identity, if that is valid and from a trusted CA.
  std::optional<IdentityRecord> certified{};
  ResolvedNames addresses{};
  std::optional<SecretTerms> terms{};  // It has proved the shared secret.
};

// A refusal, a change to make first, or the committed identity to respond with.
using Admission = std::variant<Error, ClusterCommand, AddMember, RemoveMember, IdentityRecord>;

Admission admit(const ClusterState&, const Members&, const Applicant&);

}  // namespace cluster::pki
