// One end of a session whose messages are sealed with a secret that both ends share.
//
//   dialer     u8 1 (opening)  u8 key  16 bytes nonce
//   acceptor   u8 1            u8 key  16 bytes nonce
//   both       u8 2 (sealed)   32 bytes HMAC-SHA256  message
//   both       u8 3            refusal: wrong secret; the session then closes
//
// The HMAC covers both nonces, the direction, the number of the message and the message. So a
// message of one session is worthless in another, the secret is never sent, and a peer without it
// gets only a nonce and a refusal. Pure: the caller provides the nonces.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::forming {

// The secret with which a session is sealed. These numbers are sent: never renumber.
enum class KeyKind : std::uint8_t {
  secret = 1,  // The secret that was given to all machines.
  // The cluster's id, which its members know; only for data that is no secret among them.
  members = 2,
};

using Nonce = std::array<char, 16>;

struct Opening {
  KeyKind kind = KeyKind::secret;
  Nonce nonce{};
  friend bool operator==(const Opening&, const Opening&) = default;
};

Bytes encode(const Opening&);
// Fails with `protocol` if this is not an opening, and `permission` if it is a refusal.
Result<Opening> decode_opening(ByteView);
Bytes encode_refusal();

class Seal {
 public:
  Seal(std::string secret, bool is_dialer, const Nonce& dialer, const Nonce& acceptor);

  Bytes seal(ByteView message);
  // Returns the message. Fails with `permission` if it was sealed with another secret, or if the
  // other end reports that ours was. Messages must be opened in order, each once.
  Result<Bytes> open(const Bytes& sealed);

 private:
  std::string code_of(bool by_dialer, std::uint64_t number, ByteView message) const;

  std::string secret_;
  bool is_dialer_;
  std::string nonces_;
  std::uint64_t sent_ = 0;
  std::uint64_t opened_ = 0;
};

}  // namespace cluster::forming
