#include "agentlib/storage/volume_record.hpp"

#include <unistd.h>
#include <filesystem>
#include <utility>

#include "base/files/whole_file.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::agentlib {

// A record is a message of Protocol Buffers, so later versions can add fields.
std::string encode(const VolumeRecord& record) {
  ProtoWriter out;
  out.text(1, record.driver)
      .text(2, record.id)
      .number(3, record.is_given)
      .map(4, record.context)
      .number(5, record.bytes)
      .number(6, record.needs_node_expansion)
      .text(7, record.file_system);
  for (const std::string& option : record.mount_options) {
    out.message(8, ProtoWriter().text(1, option));
  }
  for (const TextMap& place : record.topology) out.message(13, ProtoWriter().map(1, place));
  // The last field is never 0, so a record that was cut off lacks it.
  return out.text(9, record.node)
      .number(10, static_cast<std::uint64_t>(record.step))
      .number(11, record.used_at_ms)
      .number(12, static_cast<std::uint64_t>(record.access))
      .bytes();
}

std::optional<VolumeRecord> decode_volume_record(std::string_view bytes) {
  const auto in = ProtoMessage::parse(bytes);
  if (!in) return std::nullopt;
  auto context = in->map(4);
  const auto options = in->messages(8);
  const std::uint64_t step = in->number(10);
  const std::uint64_t access = in->number(12);
  const bool is_known = step <= static_cast<std::uint64_t>(AttachStep::published) &&
                        (access == static_cast<std::uint64_t>(VolumeAccess::one_writer) ||
                         access == static_cast<std::uint64_t>(VolumeAccess::readers) ||
                         access == static_cast<std::uint64_t>(VolumeAccess::writers));
  auto topology = read_csi_topologies(*in, 13);
  if (!topology || !context || !options || !is_known || in->text(1).empty()) return std::nullopt;
  VolumeRecord record{.driver = std::string(in->text(1)),
                      .id = std::string(in->text(2)),
                      .is_given = in->number(3) != 0,
                      .context = *std::move(context),
                      .bytes = in->number(5),
                      .needs_node_expansion = in->number(6) != 0,
                      .access = static_cast<VolumeAccess>(access),
                      .file_system = std::string(in->text(7)),
                      .node = std::string(in->text(9)),
                      .step = static_cast<AttachStep>(step),
                      .used_at_ms = in->number(11),
                      .topology = *std::move(topology)};
  for (const ProtoMessage& option : *options) record.mount_options.emplace_back(option.text(1));
  return record;
}

Result<std::vector<TextMap>> read_csi_topologies(const ProtoMessage& message, int field) {
  const auto places = message.messages(field);
  if (!places) return places.error();
  std::vector<TextMap> all;
  for (const ProtoMessage& place : *places) {
    auto segments = place.map(1);
    if (!segments) return segments.error();
    all.push_back(*std::move(segments));
  }
  return all;
}

std::string csi_directory(const std::string& agent_directory) { return agent_directory + "/csi"; }

StoredVolumeRecords read_volume_records(const std::string& agent_directory) {
  constexpr std::size_t volume_record_size_max = 4 << 20;
  StoredVolumeRecords records;
  std::error_code error;
  for (std::filesystem::directory_iterator at(csi_directory(agent_directory), error), last;
       !error && at != last; at.increment(error)) {
    const std::string name = at->path().filename().string();
    const std::string file = at->path() / volume_record_file;
    if (!rules::is_scoped_id(name) || ::access(file.c_str(), F_OK) != 0) continue;
    records[name] = decode_volume_record(read_file(file, volume_record_size_max).value_or(""));
  }
  return records;
}

std::optional<CsiHandle> reported_handle(const VolumeRecord& record) {
  if (record.id.empty() || record.is_given) return std::nullopt;
  // Until the next step begins, the call that attaches the volume may still fail.
  return CsiHandle{.driver = record.driver,
                   .id = record.id,
                   .context = record.context,
                   .bytes = record.needs_node_expansion ? 0 : record.bytes,
                   .topology = record.topology,
                   .node = record.step > AttachStep::attached ? record.node : ""};
}

}  // namespace cluster::agentlib
