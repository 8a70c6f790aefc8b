#include "agentlib/volumes/sync/sync_stream.hpp"

#include <utility>

namespace cluster::agentlib {

SyncWriter::SyncWriter(Send send) : send_(std::move(send)) {}

Result<void> SyncWriter::add(const SyncRecord& record) {
  // The messages that are in flight together must fit into the queue of a connection.
  if (records_.size() + record.data.size() > sync_chunk_size + sync_chunk_size / 4) {
    if (auto sent = flush(); !sent) return sent;
  }
  records_.byte(static_cast<std::uint8_t>(record.kind));
  records_.text(record.path);
  records_.number(record.number);
  records_.text(record.data);
  return records_.size() >= sync_chunk_size ? flush() : Result<void>();
}

Result<void> SyncWriter::finish() {
  const Result<void> sent = flush();
  return sent ? send_({}) : sent;
}

// No kind of record is the first byte of compressed data.
Result<void> SyncWriter::flush() {
  if (records_.size() == 0) return {};
  Bytes message(compressor_.compress(records_.view()));
  if (message.empty()) message = Bytes(records_.view());
  records_.clear();
  return send_(std::move(message));
}

Error damaged_sync_stream() {
  return {Errc::protocol, "the stream of the volume's changes is damaged"};
}

Result<void> read_sync_message(ByteView message, Decompressor& decompressor,
                               const std::function<Result<void>(const SyncRecord&)>& take) {
  if (is_compressed(message)) {
    const auto plain = decompressor.decompress(message, 8 * sync_chunk_size);
    if (!plain) return damaged_sync_stream();
    message = *plain;
  }
  for (ByteReader reader(message); !reader.at_end();) {
    const SyncRecord record{static_cast<SyncKind>(reader.byte()), reader.text(), reader.number(),
                            reader.text()};
    if (!reader.is_sound() || record.kind > SyncKind::socket || record.number > INT64_MAX / 2)
      return damaged_sync_stream();
    if (auto taken = take(record); !taken) return taken;
  }
  return {};
}

std::string encode_metadata(const struct stat& info, const FileAttributes& attributes) {
  ByteWriter writer;
  writer.number(info.st_mode & ALLPERMS);
  writer.number(info.st_uid);
  writer.number(info.st_gid);
  writer.number(static_cast<std::uint64_t>(info.st_mtim.tv_sec));
  writer.number(static_cast<std::uint64_t>(info.st_mtim.tv_nsec));
  for (const auto& [name, value] : attributes) {
    writer.text(name);
    writer.text(value);
  }
  return writer.take();
}

Result<FileAttributes> decode_metadata(ByteView data, struct stat& info) {
  ByteReader reader(data);
  info.st_mode = (info.st_mode & S_IFMT) | static_cast<mode_t>(reader.number() & ALLPERMS);
  info.st_uid = static_cast<uid_t>(reader.number());
  info.st_gid = static_cast<gid_t>(reader.number());
  info.st_mtim.tv_sec = static_cast<time_t>(reader.number());
  info.st_mtim.tv_nsec = static_cast<long>(reader.number());
  FileAttributes attributes;
  while (!reader.at_end()) {
    const std::string name(reader.text());
    attributes[name] = reader.text();
  }
  if (!reader.is_sound()) return damaged_sync_stream();
  return attributes;
}

}  // namespace cluster::agentlib
