// Creates CAs, issues certificates, and verifies that one CA has succeeded another.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "api/pki/records.hpp"
#include "base/bytes/secret_box.hpp"

namespace cluster::pki {

// Certificates are valid from this long before they were issued, for peers whose clocks are behind.
inline constexpr auto backdating = std::chrono::hours(1);

Result<SealedKey> seal_key(SecretBox*, const std::string& key);
Result<std::string> open_key(SecretBox*, const SealedKey&);

struct NewRoot {
  Root root{};
  SealedKey key{};
};
// `previous` endorses the new CA; it is null for the first.
Result<NewRoot> make_root(SecretBox*, const SealedKey* previous, WallTime now);
Root root_of(const std::string& certificate);
// See `AuthorityApi::import_existing`.
Result<AuthorityRecord> import_authority(SecretBox*, const std::string& certificates,
                                         const std::string& key, WallTime now);

// Signs a CA with another key, and checks that with the key's certificate.
Result<std::string> endorse(const std::string& key, const Root&);
bool is_endorsed(const std::string& certificate, const Root&, const std::string& endorsement);

// Certifies the key of `holder` until the identity's `expires_at`.
Result<std::string> issue_certificate(SecretBox*, const Trust&, const IdentityRecord&,
                                      const std::string& holder, WallTime now);
// Reads the identity that a certificate claims. Fails unless it names exactly one.
Result<IdentityRecord> identity_in(const std::string& certificate);

// Returns the root with this fingerprint and those that provably followed it, as PEM text.
std::string successors_of(const std::string& fingerprint, const std::vector<Root>&);

}  // namespace cluster::pki
