// Encrypts and decrypts the values of secrets. The masters store only what a box returns;
// src/runtime/net has the implementation (secret_keys.hpp).
#pragma once

#include <string>
#include <string_view>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

struct SealedValue {
  std::string key;  // Identifies the key that encrypted it, without revealing it: "3f9a2c1d".
  Bytes data;

  friend bool operator==(const SealedValue&, const SealedValue&) = default;
};

// All calls must be made on one thread.
class SecretBox {
 public:
  virtual ~SecretBox() = default;
  // Encrypts with the newest key. The value can be opened only under the same name.
  virtual Result<SealedValue> seal(std::string_view name, ByteView value) = 0;
  // Fails with `not_found` if this process does not have the key, and `corrupt` if the data is not
  // what `seal` returned for this name.
  virtual Result<Bytes> open(std::string_view name, const SealedValue&) = 0;
};

}  // namespace cluster
