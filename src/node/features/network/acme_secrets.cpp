#include "node/features/network/acme_secrets.hpp"

#include <stop_token>
#include <utility>

#include "api/wire/access_messages.hpp"
#include "client/start.hpp"

namespace cluster::node {
namespace {

class AcmeSecrets final : public proxy::AcmeStore {
 public:
  explicit AcmeSecrets(Client client)
      : client_(std::move(client)),
        call_(ClientAccess::call_of(client_).detached().until(stop_.get_token())) {}

  Result<Entries> list() override {
    const auto secrets = call_.ask<wire::SecretRows>(wire::GetSecrets()).get();
    if (!secrets) return secrets.error();
    const std::string_view prefix = wire::acme_secrets;
    Entries entries;
    for (const auto& row : secrets->rows) {
      if (row.name.starts_with(prefix))
        entries[row.name.substr(prefix.size())] = {.revision = row.revision, .set_at = row.set_at};
    }
    return entries;
  }
  Result<std::string> read(const std::string& name) override {
    const auto secret = call_.ask<wire::AcmeSecret>(wire::GetAcmeSecret{name}).get();
    if (!secret) return secret.error();
    return std::string(secret->value.view());
  }
  Result<void> write(const std::string& name, const std::string& value,
                     std::optional<std::uint64_t> revision) override {
    const wire::SetSecretRequest request{.name = wire::acme_secrets + name, .value = Bytes(value)};
    return call_.change<void>(request, {.expected_revision = revision}).get();
  }
  Result<void> remove(const std::string& name) override {
    return call_.change<void>(wire::RemoveSecretRequest{wire::acme_secrets + name}, {}).get();
  }
  void cancel() override { stop_.request_stop(); }

 private:
  const Client client_;  // Keeps the connections open.
  std::stop_source stop_;
  const calls::Call call_;
};

}  // namespace

Result<std::unique_ptr<proxy::AcmeStore>> open_acme_secrets(const Client& client) {
  if (auto safe = ClientAccess::call_of(client).check_privacy("the key of a certificate"); !safe)
    return safe.error();
  return std::unique_ptr<proxy::AcmeStore>(std::make_unique<AcmeSecrets>(client));
}

}  // namespace cluster::node
