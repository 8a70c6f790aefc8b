// The two ends of a session of calls exchange these messages. See docs/PROTOCOL.md, "Calls between
// copies". Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes/byte_codec.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"
#include "registry/work/model.hpp"

namespace cluster::work {

using CallId = std::uint64_t;  // The caller chooses it.

// The first message of a dialer.
struct Hello {
  CopyId wanted;
  CopyId caller;
  std::string caller_name;
  std::string space{};  // It is not sent: certificates say where their holders may work.

  friend bool operator==(const Hello&, const Hello&) = default;
};

// Every later message is a sequence of these.
struct Frame {
  enum class Kind : std::uint8_t {
    request = 1,   // `head` is a `RequestHead`, `amount` the body's size, and `data` its start.
    response = 2,  // The same without a head.
    more = 3,      // `data` continues a body.
    failure = 4,   // It ends the call; `head` is the error.
    refusal = 5,   // The same, but the handler has not run, and the caller may try again.
    cancel = 6,
    part = 7,      // `data` continues a stream.
    finish = 8,    // The caller's stream has ended.
    credit = 9,    // The call's stream may advance by `amount`.
    received = 10  // It belongs to no call: `amount` further bytes of messages have arrived.
  };

  Kind kind{};
  CallId call = 0;
  std::uint64_t amount = 0;
  std::string head{};
  Bytes data{};

  friend bool operator==(const Frame&, const Frame&) = default;
};

// The caller believes that the receiver has this key's piece, with this token or a later one.
struct Claim {
  std::string kind;
  std::string key;
  std::uint32_t piece = 0;
  Revision token{};

  friend bool operator==(const Claim&, const Claim&) = default;
};

struct RequestHead {
  std::string handler;
  Duration timeout{};  // The time that is left; 0: there is no limit.
  bool has_streams = false;
  std::optional<Claim> claim{};

  friend bool operator==(const RequestHead&, const RequestHead&) = default;
};

Bytes encode(const Hello&);
void append_frame(ByteWriter&, const Frame&);
std::string encode(const RequestHead&);
std::string encode_failure(const Error&);

std::optional<Hello> decode_hello(ByteView);
// `in` reads `message`, whose memory the frame's data shares.
std::optional<Frame> read_frame(ByteReader& in, const Bytes& message);
std::optional<RequestHead> decode_request_head(ByteView);
std::optional<Error> decode_failure(ByteView);

}  // namespace cluster::work
