#include "runtime/net/tls/public_key.hpp"

#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/ecdsa.h>
#include <openssl/err.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>

#include <algorithm>
#include <string>

#include "runtime/net/tls/openssl.hpp"

namespace cluster::net {
namespace {

using NumberPointer = OpensslPointer<BIGNUM, BN_free>;
using ContextPointer = OpensslPointer<EVP_PKEY_CTX, EVP_PKEY_CTX_free>;
using DigestPointer = OpensslPointer<EVP_MD_CTX, EVP_MD_CTX_free>;
using BuilderPointer = OpensslPointer<OSSL_PARAM_BLD, OSSL_PARAM_BLD_free>;
using ParametersPointer = OpensslPointer<OSSL_PARAM, OSSL_PARAM_free>;
using EcdsaPointer = OpensslPointer<ECDSA_SIG, ECDSA_SIG_free>;

constexpr int rsa_bits_min = 2048;
constexpr std::size_t number_size_max = 1024;  // An RSA key of 8192 bits.

const unsigned char* bytes_of(ByteView bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

NumberPointer number_of(ByteView bytes) {
  if (bytes.empty() || bytes.size() > number_size_max) return nullptr;
  return NumberPointer(BN_bin2bn(bytes_of(bytes), static_cast<int>(bytes.size()), nullptr));
}

KeyPointer key_of(const char* kind, OSSL_PARAM_BLD* builder) {
  const ParametersPointer parameters(OSSL_PARAM_BLD_to_param(builder));
  const ContextPointer context(EVP_PKEY_CTX_new_from_name(nullptr, kind, nullptr));
  EVP_PKEY* key = nullptr;
  const bool is_made =
      parameters && context && EVP_PKEY_fromdata_init(context.get()) == 1 &&
      EVP_PKEY_fromdata(context.get(), &key, EVP_PKEY_PUBLIC_KEY, parameters.get()) == 1;
  return KeyPointer(is_made ? key : nullptr);
}

Error no_key(const char* why) {
  ERR_clear_error();
  return {Errc::invalid_argument, why};
}

// ECDSA signatures are two numbers of equal size here, and a structure in OpenSSL.
std::string to_der(ByteView signature) {
  const ByteView r = signature.substr(0, signature.size() / 2);
  NumberPointer first = number_of(r);
  NumberPointer second = number_of(signature.substr(r.size()));
  const EcdsaPointer both(ECDSA_SIG_new());
  if (!first || !second || !both) return {};
  if (ECDSA_SIG_set0(both.get(), first.get(), second.get()) != 1) return {};
  static_cast<void>(first.release());
  static_cast<void>(second.release());
  unsigned char* data = nullptr;
  const int size = i2d_ECDSA_SIG(both.get(), &data);
  if (size <= 0) return {};
  std::string der(reinterpret_cast<char*>(data), static_cast<std::size_t>(size));
  OPENSSL_free(data);
  return der;
}

const EVP_MD* hash_algorithm_of(std::string_view algorithm) {
  if (algorithm.ends_with("256")) return EVP_sha256();
  if (algorithm.ends_with("384")) return EVP_sha384();
  return algorithm.ends_with("512") ? EVP_sha512() : nullptr;
}

}  // namespace

struct PublicKey::Impl {
  KeyPointer key;
  std::size_t coordinate_size = 0;  // 0 for RSA.
};

Result<PublicKey> PublicKey::rsa(ByteView modulus, ByteView exponent) {
  OpensslUse use;
  if (!use) return Error{Errc::closed, "the process is exiting"};
  const NumberPointer n = number_of(modulus);
  const NumberPointer e = number_of(exponent);
  const BuilderPointer builder(OSSL_PARAM_BLD_new());
  const bool is_built =
      n && e && builder &&
      OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_N, n.get()) == 1 &&
      OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_E, e.get()) == 1;
  KeyPointer key = is_built ? key_of("RSA", builder.get()) : nullptr;
  if (!key) return no_key("these numbers are no RSA key");
  if (EVP_PKEY_get_bits(key.get()) < rsa_bits_min) return no_key("an RSA key needs 2048 bits");
  return PublicKey(std::make_shared<const Impl>(Impl{std::move(key)}));
}

Result<PublicKey> PublicKey::elliptic(std::string_view curve, ByteView x, ByteView y) {
  OpensslUse use;
  if (!use) return Error{Errc::closed, "the process is exiting"};
  const bool is_known = curve == "P-256" || curve == "P-384" || curve == "P-521";
  if (!is_known) return no_key("the key's curve is none of P-256, P-384 and P-521");
  const std::size_t size = curve == "P-256" ? 32 : curve == "P-384" ? 48 : 66;
  if (x.size() != size || y.size() != size) return no_key("a coordinate has the wrong size");
  std::string point = "\x04";  // Both coordinates follow.
  point.append(x).append(y);
  const std::string name(curve);
  const BuilderPointer builder(OSSL_PARAM_BLD_new());
  const bool is_built = builder &&
                        OSSL_PARAM_BLD_push_utf8_string(builder.get(), OSSL_PKEY_PARAM_GROUP_NAME,
                                                        name.c_str(), name.size()) == 1 &&
                        OSSL_PARAM_BLD_push_octet_string(builder.get(), OSSL_PKEY_PARAM_PUB_KEY,
                                                         point.data(), point.size()) == 1;
  KeyPointer key = is_built ? key_of("EC", builder.get()) : nullptr;
  if (!key) return no_key("these coordinates are no point of the curve");
  return PublicKey(std::make_shared<const Impl>(Impl{std::move(key), size}));
}

bool PublicKey::verify(std::string_view algorithm, ByteView data, ByteView signature) const {
  OpensslUse use;
  const EVP_MD* digest = hash_algorithm_of(algorithm);
  if (!use || digest == nullptr || algorithm.size() != 5) return false;
  const bool is_elliptic = impl_->coordinate_size != 0;
  const bool is_pss = algorithm.starts_with("PS");
  std::string der;
  if (is_elliptic) {
    // Each algorithm belongs to one curve.
    const std::size_t size = algorithm == "ES256" ? 32 : algorithm == "ES384" ? 48 : 66;
    const bool is_right = algorithm.starts_with("ES") && impl_->coordinate_size == size &&
                          signature.size() == 2 * size;
    if (!is_right) return false;
    der = to_der(signature);
    signature = der;
  } else if (!is_pss && !algorithm.starts_with("RS")) {
    return false;
  }
  const DigestPointer context(EVP_MD_CTX_new());
  EVP_PKEY_CTX* of_key = nullptr;
  const bool is_ready = context && EVP_DigestVerifyInit(context.get(), &of_key, digest, nullptr,
                                                        impl_->key.get()) == 1;
  const bool has_padding =
      is_ready &&
      (!is_pss || (EVP_PKEY_CTX_set_rsa_padding(of_key, RSA_PKCS1_PSS_PADDING) == 1 &&
                   EVP_PKEY_CTX_set_rsa_pss_saltlen(of_key, RSA_PSS_SALTLEN_DIGEST) == 1));
  const bool is_valid =
      has_padding && EVP_DigestVerify(context.get(), bytes_of(signature), signature.size(),
                                      bytes_of(data), data.size()) == 1;
  ERR_clear_error();
  return is_valid;
}

}  // namespace cluster::net
