// Stands in for the CA's cryptography, which is random. A CA's certificate and its key are the same
// text, and the certificate of a holder is its key followed by that of the CA: "7<ca 2>".
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes/sha256.hpp"
#include "master/controllers/pki/authority/signer.hpp"

namespace cluster::sim {

class PlainSigner final : public pki::Signer {
 public:
  static std::string issuer_of(const std::string& certificate) {
    return certificate.substr(certificate.find('<'));
  }

  Result<void> check_key(const pki::SealedKey&) override { return {}; }
  Result<pki::NewRoot> make_root(const pki::SealedKey&, WallTime now) override {
    const std::string name = "<ca " + std::to_string(++roots_) + ">";
    return pki::NewRoot{.root = {.certificate = name, .rotate_at = now + std::chrono::minutes(5)},
                        .key = {.key = "simulated", .data = name}};
  }
  Result<std::string> issue(const pki::Trust& trust, const pki::IdentityRecord&,
                            const std::string& holder, WallTime) override {
    return fingerprint(holder) + trust.signing_key.data;
  }
  std::string fingerprint(const std::string& certificate) override {
    return certificate.starts_with('<') ? sha256_hex(certificate)
                                        : certificate.substr(0, certificate.find('<'));
  }
  // No certificate was issued before an import or after a backup.
  std::optional<pki::IdentityRecord> verify(const std::string&, const pki::Trust&) override {
    return std::nullopt;
  }
  Result<std::string> secrets_key() override { return std::string("simulated"); }

 private:
  std::uint64_t roots_ = 0;
};

}  // namespace cluster::sim
