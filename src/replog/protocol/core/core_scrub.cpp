// Chooses the entries that are compared with other members' copies, and handles an entry that
// differs from most copies. See docs/PROTOCOL.md, "Comparing stores".
#include <algorithm>

#include "base/bytes/crc32c.hpp"
#include "replog/protocol/core/core.hpp"

namespace cluster::replog {
namespace {

constexpr std::uint64_t scrub_entries_max = 1u << 16;

}  // namespace

// Only chosen and durable entries are compared, so the effect is in `then`.
void Core::on_scrub(Position from, Effects& effects) {
  Position first = damage().end_at(std::max(from, kept_from_));
  Position end = std::min(first.plus(scrub_entries_max), chosen_end_);
  end = first < end ? damage().first_in(first, end) : first;
  effects.then.push_back(ScrubRange{{first, end}});
  finish(effects);
}

void Core::on(Time now, NodeId from, const RangeChecksum& request, Effects& effects) {
  (void)now;
  if (from == options_.self || !(request.first < request.end)) return;
  bool is_whole = request.first >= kept_from_ && request.end <= chosen_end_ &&
                  distance(request.first, request.end) <= scrub_entries_max &&
                  damage().first_in(request.first, request.end) == request.end &&
                  !acceptor_.is_witness();
  if (is_whole) {
    effects.then.push_back(SumRange{from, {request.first, request.end}});
  } else {
    effects.now.push_back(
        Send{from, RangeChecksumResponse{.first = request.first, .end = request.end}});
  }
}

void Core::on(Time now, NodeId from, const RangeChecksumResponse& response, Effects& effects) {
  (void)now;
  effects.now.push_back(RangeCompared{from, response});
}

// The entry in memory may be the one that was written, or one that was read back wrong at the
// start. The checksum tells which.
void Core::on_odd_copy(Time now, Position at, std::uint32_t checksum, Effects& effects) {
  if (at < kept_from_ || at >= chosen_end_ || damage().contains(at)) return;
  wake(now);
  repair_.on_found();
  const auto held = acceptor_.window().find(at);
  if (held && checksum_value(0, *held) == checksum) {
    log_.error("entry differs from the other members'", "position", at, "remedy",
               "written again from memory");
    repair_.on_written_from_memory();
    effects.changes.push_back(PutEntry{*held});
    return finish(effects);
  }
  log_.error("entry differs from the other members'", "position", at, "remedy",
             "asked for from the other members");
  repair_.add(at);
  ask_for_repair(now, effects);
  finish(effects);
}

std::uint32_t checksum_value(std::uint32_t before, const LogEntry& entry) {
  std::uint64_t words[] = {entry.position.value(), static_cast<std::uint64_t>(entry.value.kind),
                           entry.value.term};
  std::uint32_t sum = crc32c(ByteView(reinterpret_cast<const char*>(words), sizeof(words)), before);
  return crc32c(entry.value.data.view(), sum);
}

}  // namespace cluster::replog
