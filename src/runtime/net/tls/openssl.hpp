// Owning pointers for OpenSSL's objects, and its error queue as text.
#pragma once

#include <openssl/bio.h>
#include <openssl/evp.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <memory>
#include <string>

namespace cluster::net {

// OpenSSL cleans up in a handler of exit(), and a program may exit while our threads still run. So
// each use is announced: exit() waits for running uses, and later ones are refused.
class OpensslUse {
 public:
  OpensslUse();
  ~OpensslUse();
  OpensslUse(const OpensslUse&) = delete;
  OpensslUse& operator=(const OpensslUse&) = delete;

  // False if the process is exiting; then no function of OpenSSL may be called.
  explicit operator bool() const { return is_allowed_; }

 private:
  bool is_allowed_;
};

template <auto free_function>
struct OpensslFree {
  template <class T>
  void operator()(T* object) const {
    if (OpensslUse use{}) free_function(object);
  }
};
template <class T, auto free_function>
using OpensslPointer = std::unique_ptr<T, OpensslFree<free_function>>;

using BioPointer = OpensslPointer<BIO, BIO_free_all>;
using CertificatePointer = OpensslPointer<X509, X509_free>;
using KeyPointer = OpensslPointer<EVP_PKEY, EVP_PKEY_free>;
using SslContextPointer = OpensslPointer<SSL_CTX, SSL_CTX_free>;
using SslPointer = OpensslPointer<SSL, SSL_free>;
using SslSessionPointer = OpensslPointer<SSL_SESSION, SSL_SESSION_free>;

// Returns the newest error in this thread's queue, and clears the queue.
std::string take_openssl_error();

// Read PEM text. Return none if the next block is of another kind or missing, or if the key is
// encrypted.
BioPointer open_pem(const std::string& text);
CertificatePointer read_certificate(BIO*);
KeyPointer read_key(BIO*);

// Returns, for example, "2027-01-31 12:00:00 UTC".
std::string to_text(const ASN1_TIME*);

}  // namespace cluster::net
