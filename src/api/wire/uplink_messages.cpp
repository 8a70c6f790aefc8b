#include "api/wire/uplink_messages.hpp"

#include "base/bytes/byte_codec.hpp"

namespace cluster::wire {
namespace {

// These bound the memory for a message of many empty items.
constexpr std::size_t uplink_records_max = 1U << 16;
constexpr std::size_t origin_names_max = 1U << 16;

}  // namespace

Bytes encode(const AgentOrigin& origin) {
  ByteWriter out;
  out.text(origin.from);
  for (const bool flag : {origin.is_private, origin.has_certificate, origin.is_member})
    out.byte(flag ? 1 : 0);
  out.number(origin.names.size());
  for (const std::string& name : origin.names) out.text(name);
  return Bytes(out.take());
}

Bytes encode(const UplinkBatch& batch) {
  ByteWriter out;
  out.fixed(batch.cluster.value());
  out.number(batch.sender.value());
  out.number(batch.term);
  out.number(batch.share);
  out.byte(batch.is_admitting ? 1 : 0);
  out.number(batch.records.size());
  for (const UplinkRecord& record : batch.records) {
    out.byte(static_cast<std::uint8_t>(record.kind));
    out.number(record.channel.value());
    out.text(record.data.view());
  }
  return Bytes(out.take());
}

Result<AgentOrigin> decode_agent_origin(ByteView bytes) {
  ByteReader in(bytes);
  AgentOrigin origin;
  origin.from = in.text();
  origin.is_private = in.flag();
  origin.has_certificate = in.flag();
  origin.is_member = in.flag();
  const std::size_t count = in.count();
  origin.names.resize(count <= origin_names_max ? count : in.fail());
  for (std::string& name : origin.names) name = in.text();
  if (!in.is_sound()) return Error{Errc::protocol, "the origin of an agent is malformed"};
  return origin;
}

Result<UplinkBatch> decode_uplink_batch(ByteView bytes) {
  ByteReader in(bytes);
  UplinkBatch batch;
  batch.cluster = ClusterUid(in.fixed());
  batch.sender = NodeId(in.number());
  batch.term = in.number();
  batch.share = in.number();
  batch.is_admitting = in.flag();
  const std::size_t count = in.count();
  batch.records.resize(count <= uplink_records_max ? count : in.fail());
  for (UplinkRecord& record : batch.records) {
    std::uint8_t kind = in.byte();
    if (kind > static_cast<std::uint8_t>(UplinkRecord::Kind::leave)) kind = in.fail();
    record.kind = static_cast<UplinkRecord::Kind>(kind);
    record.channel = HomeChannel(in.number());
    // A slice would keep the whole batch in memory while one slow agent does not read.
    record.data = Bytes(in.text());
    if (!record.channel) in.fail();
  }
  if (!in.is_sound()) return Error{Errc::protocol, "a message on the uplink lane is malformed"};
  return batch;
}

}  // namespace cluster::wire
