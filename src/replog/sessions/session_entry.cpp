#include "replog/sessions/session_entry.hpp"

namespace cluster::replog {

void write_session_entry(const SessionEntry& entry, ByteWriter& out) {
  out.byte(static_cast<std::uint8_t>(entry.verb));
  out.fixed(entry.session);
  out.number(entry.awaited);
  out.number(entry.sequence - entry.awaited);
  out.number(entry.round);
  out.number(entry.age_ms);
  out.text(entry.command);
}

Result<SessionEntry> decode_session_entry(ByteView data) {
  ByteReader in(data);
  SessionEntry entry;
  entry.verb = static_cast<SessionVerb>(in.byte());
  entry.session = in.fixed();
  entry.awaited = in.number();
  entry.sequence = entry.awaited + in.number();
  entry.round = in.number();
  entry.age_ms = in.number();
  entry.command = in.text();
  if (!in.is_sound() || !in.at_end() || entry.verb > SessionVerb::close ||
      entry.sequence < entry.awaited || entry.sequence > session_number_max ||
      entry.age_ms > session_number_max) {
    return Error{Errc::corrupt, "a proposal is malformed, or was written by a newer version"};
  }
  return entry;
}

Error command_too_large(std::size_t size, std::size_t limit) {
  return {Errc::too_large, "a command of " + std::to_string(size) + " bytes is over the limit of " +
                               std::to_string(limit) + " (LogOptions::entry_size_max)"};
}

}  // namespace cluster::replog
