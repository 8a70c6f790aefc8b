// The security of a runtime's connections: mutual TLS, or plain text if it is requested explicitly.
//
//   auto files = cluster::certificate_files(
//       {.chain = "cert.pem", .key = "key.pem", .authorities = "ca.pem"});
//   cluster::Runtime::threads({.security = cluster::Tls{files}});
//   cluster::Runtime::threads({.security = cluster::Insecure{}});
//
// With TLS both ends show a certificate, and each accepts only those of its own authorities. The
// subject alternative names of a certificate identify its owner: the URI `cluster:member:7` for
// member 7, `cluster:agent:NAME`, `cluster:client:NAME`, and the DNS names or addresses where it
// listens. A connection to member 7 accepts only member 7's certificate, and log messages in the
// name of member 7 are refused from other certificates. `cluster certs` creates such certificates;
// any other authority works as well.
//
// TLS 1.3 and 1.2 are supported, nothing older. OpenSSL is used internally and appears in no
// header.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "cluster/result.hpp"

namespace cluster {

// Plain text without authentication: whoever can reach a port can run programs.
struct Insecure {};

// The certificates that one end of a connection shows and trusts, as PEM text.
struct Certificates {
  std::string chain;        // Our certificate first, then the intermediate ones.
  std::string key;          // The private key of our certificate; not encrypted.
  std::string authorities;  // The authorities whose certificates we accept.
  // Peers to refuse, each by a name in its certificate or by the id of its key
  // (`IdentityInfo::id`).
  std::vector<std::string> revoked{};
  std::uint32_t epoch = 0;  // When it rises, all open connections are closed.
  // There is no chain and no key. Such a process can only be a `Client` that sends a token.
  bool is_anonymous = false;

  friend bool operator==(const Certificates&, const Certificates&) = default;
};

// Supplies the certificates at each handshake, so that new ones are used without a restart. Open
// connections keep the certificates that they started with.
class CertificateSource {
 public:
  virtual ~CertificateSource() = default;
  // Called on the node thread of each runtime that shares the source; must not block for long.
  // Returning the same pointer means that nothing has changed. After an error or with an invalid
  // set, the last valid set is used, and a warning is logged.
  virtual Result<std::shared_ptr<const Certificates>> certificates() = 0;
  // If true, `revoked` and `epoch` also apply to open connections. `certificates` is then called
  // for each read, and must be cheap.
  virtual bool revokes_connections() const { return false; }
};

struct CertificateFiles {
  std::string chain;
  std::string key;
  std::string authorities;
};

// Reads the files, and reads them again whenever one has changed. To replace them while a process
// runs, write new files beside them and rename these. A client that has a token may name only
// `authorities`.
std::shared_ptr<CertificateSource> certificate_files(CertificateFiles files);

struct Tls {
  std::shared_ptr<CertificateSource> certificates{};
};

// Without a choice the runtime neither listens nor connects; the error says what to choose.
using Security = std::variant<std::monostate, Insecure, Tls>;

}  // namespace cluster
