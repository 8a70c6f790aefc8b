#include "replog/state/checkpoint.hpp"

#include <algorithm>
#include <utility>

#include "base/bytes/byte_codec.hpp"
#include "base/bytes/crc32c.hpp"
#include "cluster/logger.hpp"
#include "replog/protocol/snapshot_magic.hpp"

namespace cluster::replog {
namespace {

constexpr std::uint8_t checkpoint_format = 1;
constexpr std::size_t checkpoint_sum_bytes = 8;

constexpr std::size_t snapshot_head_bytes = snapshot_head_magic.size() + 1 + 8;

// Returns fewer bytes only at the end of the snapshot.
Result<std::string> read_up_to(SnapshotReader& reader, std::uint64_t size) {
  std::string bytes;
  while (bytes.size() < size) {
    auto part = reader.read(std::min<std::uint64_t>(size - bytes.size(), 1u << 20));
    if (!part) return std::move(part).error();
    if (part->empty()) break;
    bytes += part->view();
  }
  return bytes;
}

}  // namespace

StateCheckpoint encode_checkpoint(const Checkpoint& checkpoint) {
  const StatePlace& place = checkpoint.place;
  const Bytes members = place.configuration.is_empty() ? Bytes{} : encode(place.configuration);
  ByteWriter to;
  to.byte(checkpoint_format);
  to.number(checkpoint.owner.cluster.value());
  to.number(checkpoint.owner.log.value());
  to.number(place.end.value());
  to.number(place.term);
  to.number(place.configuration.since().value());
  to.text(members.view());
  to.text(checkpoint.sessions.view());
  to.fixed(crc32c(to.view()));
  return {.applied_end = place.end, .log_state = Bytes(to.take())};
}

Result<Checkpoint> decode_checkpoint(const StateCheckpoint& stored) {
  auto wrong = [&](const std::string& why) {
    return Error{Errc::corrupt, "the state's checkpoint at position " +
                                    to_field(stored.applied_end) + " " + why +
                                    "; checkpoint() must return both fields as commit() got them"};
  };
  const ByteView all = stored.log_state.view();
  if (all.size() <= checkpoint_sum_bytes) return wrong("has no complete log_state");
  const ByteView body = all.substr(0, all.size() - checkpoint_sum_bytes);
  if (ByteReader(all.substr(body.size())).fixed() != crc32c(body)) return wrong("is damaged");
  ByteReader from(body);
  if (from.byte() != checkpoint_format) {
    return Error{Errc::unsupported, "the state's checkpoint needs a later release of libcluster"};
  }
  Checkpoint checkpoint;
  StatePlace& place = checkpoint.place;
  checkpoint.owner.cluster = ClusterUid(from.number());
  checkpoint.owner.log = LogId(from.number());
  place.end = Position(from.number());
  place.term = from.number();
  const Position since(from.number());
  const Bytes members(from.text());
  checkpoint.sessions = Bytes(from.text());
  if (!from.is_sound() || !from.at_end() || !place.end) return wrong("is malformed");
  if (place.end != stored.applied_end) {
    return wrong("has the log_state of position " + to_field(place.end));
  }
  if (members.empty()) return checkpoint;
  auto configuration = decode_configuration(members.view(), since);
  if (!configuration) return std::move(configuration).error();
  place.configuration = *std::move(configuration);
  return checkpoint;
}

Result<void> write_snapshot_head(SnapshotWriter& writer, const SnapshotHead& head) {
  if (head.content == SnapshotHead::Content::none) return {};
  ByteWriter fields;
  fields.byte(static_cast<std::uint8_t>(head.content));
  fields.fixed(head.body.size());
  for (const ByteView part : {snapshot_head_magic, fields.view(), head.body.view()}) {
    if (auto written = writer.write(part); !written) return written;
  }
  return {};
}

Result<SnapshotHead> read_snapshot_head(SnapshotReader& reader) {
  auto start = read_up_to(reader, snapshot_head_bytes);
  if (!start) return std::move(start).error();
  if (!start->starts_with(snapshot_head_magic)) return SnapshotHead{};
  ByteReader fields(ByteView(*start).substr(snapshot_head_magic.size()));
  const auto content = static_cast<SnapshotHead::Content>(fields.byte());
  const std::uint64_t size = fields.fixed();
  if (content != SnapshotHead::Content::sessions && content != SnapshotHead::Content::checkpoint) {
    return Error{Errc::unsupported, "the snapshot needs a later release of libcluster"};
  }
  auto body = read_up_to(reader, size);
  if (!body) return std::move(body).error();
  if (!fields.is_sound() || body->size() != size) {
    return Error{Errc::corrupt, "the snapshot ends inside its head"};
  }
  return SnapshotHead{content, Bytes(*std::move(body))};
}

}  // namespace cluster::replog
