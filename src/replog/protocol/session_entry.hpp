// The data of entries of `Kind::proposal`, and what applying one tells its proposer.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/bytes/byte_codec.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::replog {

// Limits sequence numbers and times, so that their sums cannot overflow.
inline constexpr std::uint64_t session_number_max = std::uint64_t{1} << 60;

// These values are stored and sent: never renumber them.
enum class SessionVerb : std::uint8_t {
  open = 0,
  command = 1,
  packed_command = 2,  // The command is compressed.
  skip = 3,            // Takes the sequence number of a command whose caller has given up.
  acknowledge = 4,     // Only reports `awaited`.
  close = 5,
  run = 6,  // Stands for entries of `command` with consecutive numbers: see run.hpp.
};

// The digests of the arguments of `propose_once`.
struct CommandKey {
  std::array<std::uint64_t, 2> key{};
  std::uint64_t command = 0;

  friend bool operator==(const CommandKey&, const CommandKey&) = default;
};

Result<CommandKey> make_command_key(ByteView key, ByteView command);
void write_command_key(const CommandKey&, ByteWriter&);
CommandKey read_command_key(ByteReader&);

struct SessionEntry {
  SessionVerb verb = SessionVerb::open;
  std::uint64_t session = 0;   // For `open`: a random number that identifies the request.
  std::uint64_t awaited = 0;   // The proposer needs no result of a lower sequence number.
  std::uint64_t sequence = 0;  // At least `awaited`.
  std::uint64_t round = 0;     // Grows whenever the proposer sends its open commands again.
  std::uint64_t age_ms = 0;    // Age of the session on the proposer's monotonic clock.
  ByteView command{};
  std::optional<CommandKey> key{};
  std::uint64_t time_ms = 0;  // The leader's wall clock; 0: none.

  friend bool operator==(const SessionEntry&, const SessionEntry&) = default;
};

constexpr std::size_t size_of_number(std::uint64_t number) {  // As `ByteWriter` writes it.
  return (static_cast<std::size_t>(std::bit_width(number | 1)) + 6) / 7;
}

void write_session_head(const SessionEntry&, ByteWriter&);  // All but the command and its size.
std::size_t size_of_session_head(const SessionEntry&);
void write_session_entry(const SessionEntry&, ByteWriter&);
bool has_verb(ByteView data, SessionVerb);
// The command refers to the end of `data`. Fails with `corrupt`.
Result<SessionEntry> decode_session_entry(ByteView data);
void set_entry_time(Bytes& data, std::uint64_t time_ms);  // Replaces an earlier time; 0 removes it.
Error command_too_large(std::size_t size, std::size_t limit);

// These values are sent: never renumber them.
enum class ProposalStatus : std::uint8_t {
  none = 0,  // There is nothing to report.
  opened = 1,
  applied = 2,        // By this entry, or by an earlier copy.
  result_lost = 3,    // An earlier copy was applied, and its result was evicted.
  early = 4,          // Not applied, because a lower sequence number is missing.
  expired = 5,        // The session is gone: neither this entry nor a later one is applied.
  key_reused = 6,     // Not applied, because its key belongs to another command.
  key_forgotten = 7,  // An earlier copy was handled, and its key has been forgotten since.
};

struct ProposalOutcome {
  ProposalStatus status = ProposalStatus::none;
  std::uint64_t session = 0;  // As in the entry.
  // The sequence number; for `opened` the new session, and for `early` the entry's round.
  std::uint64_t number = 0;
  Bytes result{};

  friend bool operator==(const ProposalOutcome&, const ProposalOutcome&) = default;
};

}  // namespace cluster::replog
