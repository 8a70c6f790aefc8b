// The keys with which masters encrypt secrets, from a file that all masters have.
//
// Each line of the file is a key of 64 hexadecimal digits. The first usable one encrypts; all of
// them decrypt, so a new key is put before the old one until no secret needs the old one. The file
// is read again when a secret is stored, and when one needs a key that is not known yet.
//
// A value is encrypted with AES-256-GCM: 12 bytes nonce, the encrypted value, 16 bytes tag. The tag
// covers the secret's name too, so a value cannot be moved to another name.
#pragma once

#include <memory>
#include <string>

#include "base/bytes/secret_box.hpp"
#include "cluster/result.hpp"

namespace cluster::net {

// Fails with `invalid_argument` if the file is missing or contains something else. An optional file
// may be missing until a key is needed.
Result<std::shared_ptr<SecretBox>> open_secret_keys(const std::string& path,
                                                    bool is_optional = false);

// Returns a new random key as a line of such a file.
Result<std::string> make_secret_key();

}  // namespace cluster::net
