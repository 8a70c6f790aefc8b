#include "master/controllers/pki/authority/signer.hpp"

#include <utility>

#include "runtime/net/text_file.hpp"
#include "runtime/net/tls/signing.hpp"

namespace cluster::pki {
namespace {

class TlsSigner final : public Signer {
 public:
  TlsSigner(std::shared_ptr<SecretBox> secrets, std::string secrets_key_file)
      : secrets_(std::move(secrets)), secrets_key_file_(std::move(secrets_key_file)) {}

  Result<void> check_key(const SealedKey& key) override {
    if (const auto opened = open_key(secrets_.get(), key); !opened) return opened.error();
    return {};
  }

  Result<NewRoot> make_root(const SealedKey& previous, WallTime now) override {
    return pki::make_root(secrets_.get(), &previous, now);
  }

  Result<std::string> issue(const Trust& trust, const IdentityRecord& identity,
                            const std::string& holder, WallTime now) override {
    return issue_certificate(secrets_.get(), trust, identity, holder, now);
  }

  std::string fingerprint(const std::string& certificate) override {
    return net::fingerprint_of(certificate);
  }

  std::optional<IdentityRecord> verify(const std::string& certificate,
                                       const Trust& trust) override {
    if (!net::is_issued_by(certificate, trust.authorities)) return std::nullopt;
    auto identity = identity_in(certificate);
    if (!identity) return std::nullopt;
    return *std::move(identity);
  }

  Result<std::string> secrets_key() override { return net::read_file(secrets_key_file_); }

 private:
  const std::shared_ptr<SecretBox> secrets_;
  const std::string secrets_key_file_;
};

}  // namespace

std::shared_ptr<Signer> make_tls_signer(std::shared_ptr<SecretBox> secrets,
                                        std::string secrets_key_file) {
  return std::make_shared<TlsSigner>(std::move(secrets), std::move(secrets_key_file));
}

}  // namespace cluster::pki
