// The numbers of fields are those of the Container Storage Interface, version 1.
#include "agentlib/volumes/csi/csi_responses.hpp"

#include <limits>
#include <utility>

#include "agentlib/storage/volume_record.hpp"
#include "base/task/external_volumes.hpp"
#include "cluster/text.hpp"

namespace cluster::agentlib {

namespace {

constexpr std::size_t csi_id_size_max = 1024;

// Sizes are signed, and a negative one means nothing.
std::uint64_t size_in(const ProtoMessage& message, int field) {
  const std::uint64_t value = message.number(field);
  return value > std::numeric_limits<std::int64_t>::max() ? 0 : value;
}

Result<std::string> id_in(const ProtoMessage& message, int field) {
  const std::string_view id = message.text(field);
  if (id.empty() || id.size() > csi_id_size_max || !is_utf8(id) || id.find('\0') != id.npos) {
    return Error{Errc::protocol, "the response has no usable id"};
  }
  return std::string(id);
}

// Most responses have everything in their first field.
Result<ProtoMessage> content_of(std::string_view response) {
  const auto whole = ProtoMessage::parse(response);
  return whole ? whole->message(1) : whole;
}

Result<std::vector<ProtoMessage>> list_in(std::string_view response) {
  const auto whole = ProtoMessage::parse(response);
  if (!whole) return whole.error();
  return whole->messages(1);
}

}  // namespace

Result<std::string> read_plugin_name(std::string_view response) {
  const auto in = ProtoMessage::parse(response);
  if (!in) return in.error();
  if (is_driver_name(in->text(1))) return std::string(in->text(1));
  return Error{Errc::protocol, "the plug-in's name is not " + std::string(driver_name_form)};
}

Result<std::set<std::uint64_t>> read_csi_capabilities(std::string_view response) {
  const auto list = list_in(response);
  if (!list) return list.error();
  std::set<std::uint64_t> types;
  for (const ProtoMessage& capability : *list) {
    const auto call = capability.message(1);
    if (!call) return call.error();
    types.insert(call->number(1));
  }
  return types;
}

Result<CsiNode> read_csi_node(std::string_view response) {
  const auto in = ProtoMessage::parse(response);
  if (!in) return in.error();
  const auto id = id_in(*in, 1);
  if (!id) return id.error();
  const auto topology = in->message(3);
  if (!topology) return topology.error();
  const auto segments = topology->map(1);
  if (!segments) return segments.error();
  return CsiNode{.id = *id, .topology = *segments};
}

Result<CsiVolume> read_csi_volume(std::string_view response) {
  const auto in = content_of(response);
  if (!in) return in.error();
  const auto id = id_in(*in, 2);
  if (!id) return id.error();
  const auto context = in->map(3);
  if (!context) return context.error();
  const auto topology = read_csi_topologies(*in, 5);
  if (!topology) return topology.error();
  return CsiVolume{.id = *id, .bytes = size_in(*in, 1), .context = *context, .topology = *topology};
}

Result<TextMap> read_publish_context(std::string_view response) {
  const auto in = ProtoMessage::parse(response);
  if (!in) return in.error();
  return in->map(1);
}

Result<CsiExpansion> read_csi_expansion(std::string_view response) {
  const auto in = ProtoMessage::parse(response);
  if (!in) return in.error();
  return CsiExpansion{.bytes = size_in(*in, 1), .needs_node = in->number(2) != 0};
}

Result<CsiSnapshot> read_csi_snapshot(std::string_view response) {
  const auto in = content_of(response);
  if (!in) return in.error();
  const auto id = id_in(*in, 2);
  if (!id) return id.error();
  return CsiSnapshot{.id = *id, .is_ready = in->number(5) != 0};
}

Result<CsiUsage> read_csi_usage(std::string_view response) {
  constexpr std::uint64_t unit_of_bytes = 1;
  const auto list = list_in(response);
  if (!list) return list.error();
  CsiUsage usage;
  for (const ProtoMessage& one : *list) {
    const std::uint64_t available = size_in(one, 1);
    const std::uint64_t total = size_in(one, 2);
    const std::uint64_t used = size_in(one, 3);
    if (one.number(4) == unit_of_bytes) usage.bytes = used;
    // A plug-in need not say what is available, and a file system keeps a few percent back.
    usage.is_full = usage.is_full || (total != 0 && available == 0 && used >= total - total / 10);
  }
  return usage;
}

}  // namespace cluster::agentlib
