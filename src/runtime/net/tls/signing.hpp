// Keys, fingerprints and signatures for the cluster's own CA. Certificates and keys are PEM text,
// and a text with several certificates stands for the first unless it is called `authorities`.
#pragma once

#include <openssl/types.h>

#include <cstddef>
#include <string>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::net {

inline constexpr std::size_t key_id_size = 16;  // A key's id is the beginning of its fingerprint.

// Returns the SHA-256 of the public key (SubjectPublicKeyInfo) in hexadecimal digits; "" if there
// is no certificate.
std::string fingerprint_of(const std::string& certificate);
std::string fingerprint_of(X509*);
std::string pem_of(X509*);
std::vector<std::string> split_certificates(const std::string& authorities);

// True if one of the authorities has signed the certificate. Times are not checked.
bool is_issued_by(const std::string& certificate, const std::string& authorities);

// Signatures are base64.
Result<std::string> sign_text(const std::string& key, ByteView text);
bool is_signed_by(const std::string& certificate, ByteView text, const std::string& signature);

Result<std::string> random_bytes(std::size_t size);
std::string digest_of(ByteView);  // SHA-256 in hexadecimal digits.

}  // namespace cluster::net
