// Verifies signatures of somebody else, such as a login provider, with the public key that it
// publishes (RFC 7517, 7518).
#pragma once

#include <memory>
#include <string_view>
#include <utility>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::net {

class PublicKey {
 public:
  // The numbers are big-endian. Keys that are weaker than 2048 bits are refused.
  static Result<PublicKey> rsa(ByteView modulus, ByteView exponent);
  // `curve` is "P-256", "P-384" or "P-521"; the point's coordinates are big-endian.
  static Result<PublicKey> elliptic(std::string_view curve, ByteView x, ByteView y);

  // `algorithm` is "RS256", "PS256", "ES256" or one of the same kinds with 384 or 512 bits. False
  // for any other algorithm, and for those that do not belong to this kind of key.
  bool verify(std::string_view algorithm, ByteView data, ByteView signature) const;

 private:
  struct Impl;
  explicit PublicKey(std::shared_ptr<const Impl> impl) : impl_(std::move(impl)) {}
  std::shared_ptr<const Impl> impl_;
};

}  // namespace cluster::net
