// Creates the certificates for mutual TLS (cluster/tls.hpp) and the key that encrypts secrets, as
// `cluster certs` does. Link `cluster::node`.
//
//   const CertificateAuthority authority("certs");
//   authority.create().value();
//   auto folder = authority.issue({.kind = CertificateOwner::Kind::member, .name = "1"}).value();
//   auto runtime = Runtime::threads({.security = Tls{certificate_files(certificates_in(folder))}});
//
// These functions block while they use files. Only one caller may change a directory at a time.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/tls.hpp"
#include "cluster/types.hpp"

namespace cluster {

// The process or user that a certificate is for.
struct CertificateOwner {
  enum class Kind : std::uint8_t { member, agent, client };
  Kind kind = Kind::client;
  std::string name{};                // For a member: its number.
  std::vector<std::string> hosts{};  // The DNS names and addresses on which it listens.
};

// A directory with a CA (ca.pem, ca.key) and a folder for each certificate that it has issued. Such
// a folder (cert.pem, key.pem, ca.pem) has all that one process needs; copy it to its machine. A
// member's folder also gets the directory's key for secrets, if there is one.
class CertificateAuthority {
 public:
  using Days = std::chrono::days;

  explicit CertificateAuthority(std::string directory) : directory_(std::move(directory)) {}

  // Fails with `already_exists` instead of overwriting files.
  Result<void> create(Days valid = Days(3650)) const;
  // Creates a new CA if this one is missing, incomplete, not valid yet, or expires within `margin`.
  // Every process then needs a new certificate, so this suits clusters on one machine.
  Result<void> replace_if_invalid(Days valid = Days(3650), Days margin = Days(30)) const;

  // Returns the new folder: DIRECTORY/member-1, agent-NAME or client-NAME. The certificate never
  // outlives the CA. Fails with `already_exists` instead of overwriting files.
  Result<std::string> issue(const CertificateOwner&, Days valid = Days(365)) const;
  // The same, but keeps an existing certificate of this CA that names the hosts and is valid for at
  // least `margin`, and replaces any other.
  Result<std::string> ensure_issued(const CertificateOwner&, Days valid = Days(365),
                                    Days margin = Days(30)) const;

 private:
  std::string directory_;
};

// Returns the paths of the files in the folder of an issued certificate.
CertificateFiles certificates_in(const std::string& folder);

// Returns the path for `NodeOptions::secrets_key_file` in a CA's directory or a member's folder.
std::string secrets_key_in(const std::string& directory);
// Creates a random key there unless it exists.
Result<void> ensure_secrets_key(const std::string& directory);

struct CertificateInfo {
  std::string common_name{};
  std::string issuer{};              // The issuer's common name.
  std::vector<std::string> names{};  // The subject alternative names: "cluster:member:1".
  bool is_authority = false;
  WallTime valid_from{};
  WallTime valid_until{};
};

// These describe the first certificate in PEM text, or in a file with it.
Result<CertificateInfo> parse_certificate(const std::string& pem);
Result<CertificateInfo> read_certificate(const std::string& path);

// Fails and says why if no handshake could succeed with these certificates.
Result<void> validate_certificates(const Certificates&);

}  // namespace cluster
