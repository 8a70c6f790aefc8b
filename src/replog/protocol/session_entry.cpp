#include "replog/protocol/session_entry.hpp"

#include <utility>

#include "base/bytes/sha256.hpp"

namespace cluster::replog {
namespace {

constexpr std::uint8_t keyed_verb_flag = 0x40;
constexpr std::uint8_t entry_time_mark = 0x80;
constexpr std::size_t entry_time_bytes = 9;

std::array<std::uint64_t, 2> proposal_digest(ByteView bytes) {
  Sha256 sum;
  sum.add(bytes);
  const auto digest = sum.bytes();
  ByteReader in(ByteView(reinterpret_cast<const char*>(digest.data()), digest.size()));
  return {in.fixed(), in.fixed()};
}

void write_entry_time(std::uint64_t time_ms, ByteWriter& out) {
  if (time_ms == 0) return;
  out.byte(entry_time_mark);
  out.fixed(time_ms);
}

ByteView without_entry_time(ByteView data) {
  const bool has_time =
      data.size() >= entry_time_bytes && ByteReader(data).byte() == entry_time_mark;
  return has_time ? data.substr(entry_time_bytes) : data;
}

}  // namespace

Result<CommandKey> make_command_key(ByteView key, ByteView command) {
  if (!key.empty()) return CommandKey{proposal_digest(key), proposal_digest(command)[0]};
  return Error{Errc::invalid_argument,
               "the key of propose_once is empty; give each command its own, such as a UUID"};
}

void write_command_key(const CommandKey& key, ByteWriter& out) {
  for (const std::uint64_t word : {key.key[0], key.key[1], key.command}) out.fixed(word);
}

CommandKey read_command_key(ByteReader& in) { return {{in.fixed(), in.fixed()}, in.fixed()}; }

void write_session_head(const SessionEntry& entry, ByteWriter& out) {
  write_entry_time(entry.time_ms, out);
  out.byte(
      static_cast<std::uint8_t>(static_cast<int>(entry.verb) | (entry.key ? keyed_verb_flag : 0)));
  out.fixed(entry.session);
  out.number(entry.awaited);
  out.number(entry.sequence - entry.awaited);
  out.number(entry.round);
  out.number(entry.age_ms);
  if (entry.key) write_command_key(*entry.key, out);
}

std::size_t size_of_session_head(const SessionEntry& entry) {
  ByteWriter out;
  write_session_head(entry, out);
  return out.size();
}

void write_session_entry(const SessionEntry& entry, ByteWriter& out) {
  write_session_head(entry, out);
  out.text(entry.command);
}

bool has_verb(ByteView data, SessionVerb verb) {
  return without_entry_time(data).starts_with(static_cast<char>(verb));
}

Result<SessionEntry> decode_session_entry(ByteView data) {
  ByteReader in(data);
  SessionEntry entry;
  std::uint8_t verb = in.byte();
  if (verb == entry_time_mark) {
    entry.time_ms = in.fixed();
    if (entry.time_ms == 0 || entry.time_ms > session_number_max) in.fail();
    verb = in.byte();
  }
  entry.verb = static_cast<SessionVerb>(verb & ~keyed_verb_flag);
  entry.session = in.fixed();
  entry.awaited = in.number();
  entry.sequence = entry.awaited + in.number();
  entry.round = in.number();
  entry.age_ms = in.number();
  if ((verb & keyed_verb_flag) != 0) {
    entry.key = read_command_key(in);
    if (entry.verb != SessionVerb::command && entry.verb != SessionVerb::packed_command) in.fail();
  }
  entry.command = in.text();
  if (!in.is_sound() || !in.at_end() || entry.verb > SessionVerb::run ||
      entry.sequence < entry.awaited || entry.sequence > session_number_max ||
      entry.age_ms > session_number_max) {
    return Error{Errc::corrupt, "a proposal is malformed, or was written by a newer version"};
  }
  return entry;
}

void set_entry_time(Bytes& data, std::uint64_t time_ms) {
  const ByteView rest = without_entry_time(data.view());
  if (time_ms == 0 && rest.size() == data.size()) return;
  ByteWriter out;
  out.reserve(entry_time_bytes + rest.size());
  write_entry_time(time_ms, out);
  std::string whole = out.take();
  whole += rest;
  data = Bytes(std::move(whole));
}

Error command_too_large(std::size_t size, std::size_t limit) {
  return {Errc::too_large, "a command of " + std::to_string(size) + " bytes is over the limit of " +
                               std::to_string(limit) + " (LogOptions::entry_size_max)"};
}

}  // namespace cluster::replog
