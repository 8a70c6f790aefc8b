// Encrypts and decrypts the values of secrets. The masters store only what a box returns;
// src/runtime/net has the implementation (secret_keys.hpp).
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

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
  // Encrypts with the newest usable key. The value can be opened only under the same name.
  virtual Result<SealedValue> seal(std::string_view name, ByteView value) = 0;
  // Fails with `not_found` if this process does not have the key, and `corrupt` if the data is not
  // what `seal` returned for this name.
  virtual Result<Bytes> open(std::string_view name, const SealedValue&) = 0;

  // Returns the names of the keys, the newest first. A box that has one fixed key returns none.
  virtual std::vector<std::string> key_names() { return {}; }
  // Tells which keys are usable. The oldest one always is, and so are all without this function.
  using IsUsable = std::function<bool(const std::string& key)>;
  virtual void limit_keys(const IsUsable&) {}
};

}  // namespace cluster
