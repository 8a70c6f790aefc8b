// The format of messages in a byte stream.
//
// Each end of a session starts with a preamble of 8 bytes. Frames follow, each with a whole
// message:
//
//   preamble   "CLU1"  u8 lane  u8 version  u8 side (0 dialer, 1 acceptor)  u8 reserved, 0
//   frame      u32 size of the payload  u32 CRC-32C of the size's four bytes and the payload
//   payload
//
// The highest bit of the size marks the payload as a part of a large message, and the next bit
// marks the last part. The parts of a message arrive in order; frames with small messages may come
// between them.
//
// Numbers are little endian. The acceptor answers the dialer's preamble with its own: the same
// lane, or lane 0 if it does not serve that lane. The checksum covers the size, so that a run of
// zeros is not a valid frame. Everything here is pure.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes/split_bytes.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::wire {

inline constexpr std::size_t preamble_size = 8;
inline constexpr std::size_t frame_header_size = 8;
inline constexpr std::uint8_t protocol_version = 1;
inline constexpr std::size_t part_size_max = 128u << 10;

enum class Side : std::uint8_t { dialer = 0, acceptor = 1 };

struct Preamble {
  std::uint8_t lane = 0;
  std::uint8_t version = protocol_version;
  Side side = Side::dialer;

  friend bool operator==(const Preamble&, const Preamble&) = default;
};

std::array<char, preamble_size> encode_preamble(const Preamble&);

// Decodes the first `preamble_size` bytes of a stream. Fails with `protocol` if they are not a
// preamble, and `unsupported` if their version is unknown.
Result<Preamble> decode_preamble(ByteView);

// True if a stream that starts with these bytes is TLS: they are the header of a handshake or alert
// record.
inline bool is_tls(ByteView opening) {
  return !opening.empty() && (opening[0] == 0x16 || opening[0] == 0x15);
}

enum class FrameKind : std::uint8_t { whole, part, last_part };

// Returns the header of a frame with `payload`, whose size must fit into 30 bits; a part has at
// most `part_size_max` bytes.
std::array<char, frame_header_size> encode_frame_header(ByteView payload,
                                                        FrameKind kind = FrameKind::whole);
std::array<char, frame_header_size> encode_frame_header(const SplitBytes& payload);

// Splits a stream into payloads, whatever pieces it arrives in. Holds at most one incomplete frame
// and the parts of one message. It allocates memory in proportion to the data that has arrived,
// whatever the headers announce.
class FrameReader {
 public:
  explicit FrameReader(std::size_t payload_size_max) : payload_size_max_(payload_size_max) {}

  // Appends the payloads that `bytes` completes. Payloads of one call share one allocation. Fails
  // with `protocol` for a wrong checksum, a message over the limit, or an empty part. The payloads
  // before the bad frame have then been appended, and the reader must not be used again.
  Result<void> feed(ByteView bytes, std::vector<Bytes>& payloads);

  std::size_t buffered_bytes() const { return partial_.size() + parts_.size(); }

 private:
  struct Header {
    std::size_t size = 0;  // The size of the payload.
    FrameKind kind = FrameKind::whole;
  };
  Result<Header> read_header(ByteView) const;
  std::size_t take_run(ByteView bytes, std::vector<Bytes>& payloads) const;
  void take_part(const Header&, ByteView payload, std::vector<Bytes>& payloads);
  Result<ByteView> continue_partial(ByteView bytes, std::vector<Bytes>& payloads);

  std::size_t payload_size_max_;
  std::string partial_;  // The start of an incomplete frame.
  std::string parts_;    // The parts of a large message that have arrived.
  std::size_t last_parts_size_ = 0;
};

}  // namespace cluster::wire
