// The certificates used for handshakes: one set of certificates as OpenSSL holds it, and the choice
// of the current set.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "cluster/logger.hpp"
#include "cluster/result.hpp"
#include "cluster/tls.hpp"
#include "runtime/net/tls/openssl.hpp"

namespace cluster::net {

class TlsStream;

// A connection keeps the context that it began with. Sessions for resumption belong to the context
// too, so that new certificates are always verified.
class TlsContext {
 public:
  // Fails with `invalid_argument`; the error names the invalid part and the reason.
  static Result<std::shared_ptr<TlsContext>> make(const Certificates&);

  SSL_CTX* get() const { return context_.get(); }
  bool is_anonymous() const { return SSL_CTX_get0_certificate(get()) == nullptr; }

  // Returns the newest session for a place that was dialed before, or none. The caller shares its
  // ownership.
  SslSessionPointer find_session(const std::string& place) const;
  void remember_session(const std::string& place, SslSessionPointer);

  bool is_revoked(const std::string& name_or_key) const { return revoked_.contains(name_or_key); }
  std::uint32_t epoch() const { return epoch_; }

  std::string describe() const;  // Returns the names in our certificate, and when it expires.
  // Returns an empty string while our own certificate is valid.
  std::string problem_of_own() const;

 private:
  TlsContext(SslContextPointer context, const Certificates& certificates)
      : context_(std::move(context)),
        revoked_(certificates.revoked.begin(), certificates.revoked.end()),
        epoch_(certificates.epoch) {}

  SslContextPointer context_;
  std::set<std::string> revoked_;
  std::uint32_t epoch_;
  std::map<std::string, SslSessionPointer> sessions_;
};

// Asks the source at each handshake, and creates a new context when the certificates change.
class TlsContexts {
 public:
  TlsContexts(std::shared_ptr<CertificateSource> source, Logger logger);

  // Returns the current context. If the source's certificates are invalid, that is the last valid
  // one.
  Result<std::shared_ptr<TlsContext>> current();
  const std::shared_ptr<CertificateSource>& source() const { return source_; }

  // Returns why an open connection must end now; "" if it may continue.
  std::string revocation_of(const TlsStream&);

 private:
  Result<void> refresh();

  std::shared_ptr<CertificateSource> source_;
  Logger logger_;
  // The last certificates from the source, valid or not.
  std::shared_ptr<const Certificates> tried_;
  Result<void> outcome_;  // The result of trying them.
  std::shared_ptr<TlsContext> good_;
  std::string warned_of_;
};

}  // namespace cluster::net
