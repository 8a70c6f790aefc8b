#include "runtime/net/tls/expiry_reader.hpp"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <ctime>
#include <vector>

#include "runtime/net/tls/certificates.hpp"
#include "runtime/net/tls/openssl.hpp"

namespace cluster::net {
namespace {

// The cluster's own CA lets certificates begin early, for clocks that are behind.
constexpr std::chrono::hours managed_backdating{1};
constexpr int chain_length_max = 8;  // CAs may sign each other in a cycle.

WallTime moment_of(const ASN1_TIME* time) {
  std::tm parts{};
  ASN1_TIME_to_tm(time, &parts);
  return WallTime(std::chrono::seconds(::timegm(&parts)));
}

WallTime end_of_validity(const X509* certificate) {
  return moment_of(X509_get0_notAfter(certificate));
}

// A file may have unrelated CAs, and several certificates of one CA. Returns the longest-lived.
X509* find_issuer(X509* certificate, const std::vector<CertificatePointer>& candidates) {
  X509* issuer = nullptr;
  for (const CertificatePointer& one : candidates) {
    const bool has_signed = X509_check_issued(one.get(), certificate) == X509_V_OK &&
                            X509_verify(certificate, X509_get0_pubkey(one.get())) == 1;
    if (has_signed && (issuer == nullptr || end_of_validity(one.get()) > end_of_validity(issuer)))
      issuer = one.get();
  }
  return issuer;
}

}  // namespace

std::optional<CertificateExpiry> ExpiryReader::read(CertificateSource& source, WallTime now) {
  const auto current = source.certificates();
  if (current && *current && *current != parsed_) {
    const bool is_new = !parsed_ || **current != *parsed_;
    parsed_ = *current;
    if (is_new) parse(*parsed_, source.revokes_connections());
  }
  if (expiry_) expiry_->is_due = now >= due_at_;
  return expiry_;
}

void ExpiryReader::parse(const Certificates& certificates, bool is_managed) {
  const OpensslUse use;
  if (!use || certificates.is_anonymous || !check_certificates(certificates)) return;
  std::vector<CertificatePointer> all;
  for (const std::string* text : {&certificates.chain, &certificates.authorities}) {
    const BioPointer pem = open_pem(*text);
    while (auto one = read_certificate(pem.get())) all.push_back(std::move(one));
  }
  if (all.empty()) return;
  X509* const own = all.front().get();
  WallTime ca_end = WallTime::max();
  X509* link = own;
  for (int length = 0; length < chain_length_max; ++length) {
    X509* issuer = find_issuer(link, all);
    if (issuer == nullptr || issuer == link) break;
    link = issuer;
    ca_end = std::min(ca_end, end_of_validity(issuer));
  }
  ERR_clear_error();  // Failed verifications must not appear as errors of a connection.

  const WallTime own_end = end_of_validity(own);
  const auto lifetime = own_end - moment_of(X509_get0_notBefore(own)) - managed_backdating;
  expiry_ = {.expires_at = std::min(own_end, ca_end),
             .is_ca = ca_end <= own_end,
             .is_managed = is_managed};
  due_at_ = is_managed && !expiry_->is_ca ? own_end - lifetime / 4
                                          : expiry_->expires_at - certificate_warning_time;
}

}  // namespace cluster::net
