#include "runtime/net/tls/signing.hpp"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/sha.h>
#include <openssl/x509v3.h>

#include "base/text/base64.hpp"
#include "base/text/hex.hpp"
#include "runtime/net/tls/openssl.hpp"

namespace cluster::net {
namespace {

using SigningContext = OpensslPointer<EVP_MD_CTX, EVP_MD_CTX_free>;

const unsigned char* input_of(ByteView text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}
unsigned char* output_to(std::string& text) {
  return reinterpret_cast<unsigned char*>(text.data());
}

CertificatePointer first_certificate(const std::string& pem) {
  auto certificate = read_certificate(open_pem(pem).get());
  ERR_clear_error();
  return certificate;
}

}  // namespace

std::string fingerprint_of(const std::string& certificate) {
  const OpensslUse use;
  return use ? fingerprint_of(first_certificate(certificate).get()) : "";
}

std::string fingerprint_of(X509* certificate) {
  if (certificate == nullptr) return {};
  const X509_PUBKEY* key = X509_get_X509_PUBKEY(certificate);
  const int size = i2d_X509_PUBKEY(key, nullptr);
  if (size <= 0) return {};
  std::string encoded(static_cast<std::size_t>(size), '\0');
  unsigned char* out = output_to(encoded);
  i2d_X509_PUBKEY(key, &out);
  return digest_of(encoded);
}

std::string pem_of(X509* certificate) {
  const BioPointer memory(BIO_new(BIO_s_mem()));
  if (!memory || PEM_write_bio_X509(memory.get(), certificate) != 1) return {};
  char* data = nullptr;
  const long size = BIO_get_mem_data(memory.get(), &data);
  return {data, static_cast<std::size_t>(size)};
}

std::vector<std::string> split_certificates(const std::string& authorities) {
  const OpensslUse use;
  if (!use) return {};
  std::vector<std::string> all;
  const BioPointer pem = open_pem(authorities);
  while (const auto next = read_certificate(pem.get())) all.push_back(pem_of(next.get()));
  ERR_clear_error();
  return all;
}

bool is_issued_by(const std::string& certificate, const std::string& authorities) {
  const OpensslUse use;
  if (!use) return false;
  const CertificatePointer leaf = first_certificate(certificate);
  if (!leaf) return false;
  bool is_issued = false;
  const BioPointer pem = open_pem(authorities);
  while (const auto authority = read_certificate(pem.get())) {
    EVP_PKEY* key = X509_get0_pubkey(authority.get());
    is_issued = is_issued || (key != nullptr && X509_check_ca(authority.get()) > 0 &&
                              X509_verify(leaf.get(), key) == 1);
  }
  ERR_clear_error();
  return is_issued;
}

Result<std::string> sign_text(const std::string& key, ByteView text) {
  const OpensslUse use;
  if (!use) return Error{Errc::closed, "this process is exiting"};
  const KeyPointer signer = read_key(open_pem(key).get());
  const SigningContext context(EVP_MD_CTX_new());
  std::size_t size = signer ? static_cast<std::size_t>(EVP_PKEY_get_size(signer.get())) : 0;
  std::string signature(size, '\0');
  if (!signer || !context ||
      EVP_DigestSignInit(context.get(), nullptr, EVP_sha256(), nullptr, signer.get()) != 1 ||
      EVP_DigestSign(context.get(), output_to(signature), &size, input_of(text), text.size()) !=
          1) {
    return Error{Errc::invalid_argument, "cannot sign with this key: " + take_openssl_error()};
  }
  std::string encoded;
  append_base64(signature.substr(0, size), encoded);
  return encoded;
}

bool is_signed_by(const std::string& certificate, ByteView text, const std::string& signature) {
  const OpensslUse use;
  if (!use) return false;
  const CertificatePointer signer = first_certificate(certificate);
  EVP_PKEY* key = signer ? X509_get0_pubkey(signer.get()) : nullptr;
  const SigningContext context(EVP_MD_CTX_new());
  const auto bytes = from_base64(signature);
  const bool is_signed =
      key != nullptr && context && bytes &&
      EVP_DigestVerifyInit(context.get(), nullptr, EVP_sha256(), nullptr, key) == 1 &&
      EVP_DigestVerify(context.get(), input_of(*bytes), bytes->size(), input_of(text),
                       text.size()) == 1;
  ERR_clear_error();
  return is_signed;
}

Result<std::string> random_bytes(std::size_t size) {
  const OpensslUse use;
  std::string bytes(size, '\0');
  if (use && RAND_bytes(output_to(bytes), static_cast<int>(size)) == 1) return bytes;
  return Error{Errc::failed, "OpenSSL has no random numbers"};
}

std::string digest_of(ByteView bytes) {
  const OpensslUse use;
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  if (!use || EVP_Digest(bytes.data(), bytes.size(), output_to(digest), nullptr, EVP_sha256(),
                         nullptr) != 1)
    return {};
  return hex_of(digest);
}

}  // namespace cluster::net
