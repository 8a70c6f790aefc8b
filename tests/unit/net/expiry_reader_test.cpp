#include "runtime/net/tls/expiry_reader.hpp"

#include "runtime/net/tls/certificates.hpp"
#include "tests/catch.hpp"

namespace cluster::net {
namespace {

WallTime on_day(int day) { return WallTime(std::chrono::days(20'000 + day)); }

struct ExpiringSource final : CertificateSource {
  void issue_until(int own_day, int ca_day) {
    const auto ca = make_authority("ca", {on_day(0), on_day(ca_day)}).value();
    const auto retired = make_authority("ca", {on_day(0), on_day(1)}).value();
    const auto own = issue(ca, {.common_name = "a",
                                .uris = {"cluster:agent:a"},
                                .validity = {on_day(0), on_day(own_day)}})
                         .value();
    current = {.chain = own.certificate,
               .key = own.key,
               .authorities = retired.certificate + ca.certificate};
  }
  Result<std::shared_ptr<const Certificates>> certificates() override {
    return std::make_shared<const Certificates>(current);
  }
  bool revokes_connections() const override { return is_managed; }

  Certificates current;
  bool is_managed = false;
};

TEST_CASE("a certificate is due 30 days before it or its own CA expires", "[net][expiry]") {
  ExpiringSource source;
  ExpiryReader reader;
  CHECK_FALSE(reader.read(source, on_day(0)));

  source.issue_until(100, 1000);
  CHECK(reader.read(source, on_day(69)) == CertificateExpiry{.expires_at = on_day(100)});
  CHECK(reader.read(source, on_day(70)).value().is_due);

  // A certificate without its key is not in use yet.
  const std::string old_key = source.current.key;
  source.issue_until(500, 200);
  const std::string new_key = std::exchange(source.current.key, old_key);
  CHECK(reader.read(source, on_day(70)).value().is_due);
  source.current.key = new_key;
  CHECK(reader.read(source, on_day(70)) ==
        CertificateExpiry{.expires_at = on_day(200), .is_ca = true});
}

TEST_CASE("a managed certificate is due only when its renewal is late", "[net][expiry]") {
  ExpiringSource source;
  source.is_managed = true;
  source.issue_until(20, 1000);
  ExpiryReader reader;

  CHECK_FALSE(reader.read(source, on_day(14)).value().is_due);
  CHECK(reader.read(source, on_day(16)).value().is_due);
}

}  // namespace
}  // namespace cluster::net
