// The CA's operations on keys and certificates. They are random, so the simulator has its own.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "api/pki/signer.hpp"

namespace cluster::pki {

class Signer {
 public:
  virtual ~Signer() = default;

  virtual Result<void> check_key(const SealedKey&) = 0;  // Fails if it cannot sign with this key.
  virtual Result<NewRoot> make_root(const SealedKey& previous, WallTime now) = 0;
  // Certifies the key of the certificate `holder`.
  virtual Result<std::string> issue(const Trust&, const IdentityRecord&, const std::string& holder,
                                    WallTime now) = 0;
  virtual std::string fingerprint(const std::string& certificate) = 0;  // That of its key.
  // Returns the identity in a certificate, if a trusted authority has issued it.
  virtual std::optional<IdentityRecord> verify(const std::string& certificate, const Trust&) = 0;
  virtual Result<std::string> secrets_key() = 0;  // A master that joins gets it.
};

std::shared_ptr<Signer> make_tls_signer(std::shared_ptr<SecretBox>, std::string secrets_key_file);

}  // namespace cluster::pki
