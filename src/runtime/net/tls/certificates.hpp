// Creates authorities and the certificates that they issue: ECDSA on P-256, as PEM text. Used by
// `cluster certs`, `cluster up` and tests; certificates of any other authority work as well.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/tls.hpp"
#include "cluster/types.hpp"

namespace cluster::net {

struct KeyAndCertificate {
  std::string certificate;
  std::string key;
};

// The time from `begin` to `end`, in whole seconds.
struct Validity {
  WallTime begin;
  WallTime end;
};

struct CertificateRequest {
  std::string common_name;  // For people only; no decision depends on it. Limited to 64 characters.
  std::vector<std::string> uris;   // "cluster:member:7"
  std::vector<std::string> hosts;  // DNS names and addresses at which it listens.
  bool serves = true;              // False for certificates that are used only to dial.
  Validity validity;
};

// `key` is the private key's number in 32 bytes; empty: a random one.
Result<KeyAndCertificate> make_authority(const std::string& common_name, Validity,
                                         ByteView key = {});

// Fails with `invalid_argument` if the key does not match the authority's certificate, or a name is
// invalid.
Result<KeyAndCertificate> issue(const KeyAndCertificate& authority, const CertificateRequest&);

// Like `issue`, for the public key of `holder`, which is any certificate.
Result<std::string> certify(const KeyAndCertificate& authority, const CertificateRequest&,
                            const std::string& holder);

bool is_certifiable_host(const std::string& host);  // True if `CertificateRequest` accepts it.

struct CertificateFacts {
  std::string common_name;
  std::string issuer;  // The issuer's common name.
  std::vector<std::string> names;
  bool is_authority = false;
  Validity validity;
};

// Describes the first certificate in the text.
Result<CertificateFacts> describe_certificate(const std::string& pem);

// Checks whether handshakes could succeed with these certificates.
Result<void> check_certificates(const Certificates&);

}  // namespace cluster::net
