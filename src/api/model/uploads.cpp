#include "api/model/uploads.hpp"

#include <algorithm>
#include <cstdint>

#include "base/bytes/compression.hpp"
#include "base/bytes/sha256.hpp"
#include "base/task/setting_checks.hpp"

namespace cluster {
namespace {

// The first byte of a chunk.
constexpr char raw_chunk = 'r';
constexpr char compressed_chunk = 'z';
constexpr std::size_t chunk_checksum_size = 64;
constexpr std::size_t chunk_time_size = 8;
constexpr std::uint64_t chunk_account_flag = std::uint64_t{1} << 63;  // It is set in the time.

}  // namespace

std::string path_of(const Upload& upload) {
  std::string_view rest = upload.path.empty() ? upload.source : upload.path;
  const bool is_outside = rest.starts_with('/') || rules::has_step_up(std::string(rest));
  std::string path;
  while (!rest.empty()) {
    const std::string_view part = rest.substr(0, rest.find('/'));
    rest.remove_prefix(std::min(part.size() + 1, rest.size()));
    if (part.empty() || part == ".") continue;
    if (is_outside) path.clear();
    if (part != "..") path.append(path.empty() ? "" : "/").append(part);
  }
  return path;
}

std::vector<Bytes> split_upload(ByteView stream) {
  std::vector<Bytes> chunks;
  std::string manifest(1, manifest_chunk);
  for (std::size_t at = 0; at < stream.size(); at += upload_chunk_size) {
    const ByteView raw = stream.substr(at, upload_chunk_size);
    const Bytes compressed = compress(raw);
    std::string chunk(1, compressed.empty() ? raw_chunk : compressed_chunk);
    chunk += compressed.empty() ? raw : compressed.view();
    manifest += sha256_hex(chunk);
    chunks.emplace_back(std::move(chunk));
  }
  chunks.emplace_back(ByteView(manifest));
  return chunks;
}

Result<Bytes> decode_upload_chunk(ByteView chunk) {
  if (chunk.starts_with(compressed_chunk)) return decompress(chunk.substr(1), upload_chunk_size);
  if (chunk.starts_with(raw_chunk) && chunk.size() <= upload_chunk_size + 1)
    return Bytes(chunk.substr(1));
  return Error{Errc::corrupt, "a chunk of the upload is malformed"};
}

Result<std::vector<std::string>> decode_upload_manifest(ByteView chunk) {
  if (!chunk.starts_with(manifest_chunk) || chunk.size() % chunk_checksum_size != 1 ||
      chunk.size() / chunk_checksum_size > job_upload_size_max / upload_chunk_size) {
    return Error{Errc::corrupt, "the manifest of the upload is malformed"};
  }
  std::vector<std::string> checksums;
  for (std::size_t at = 1; at < chunk.size(); at += chunk_checksum_size) {
    checksums.emplace_back(chunk.substr(at, chunk_checksum_size));
  }
  return checksums;
}

std::string document_of_chunk(std::string_view role, std::string_view checksum) {
  // The name of a role may be longer than that of a document.
  return upload_documents + sha256_hex(role) + "/" + std::string(checksum);
}

Bytes encode_stored_chunk(const StoredChunk& stored) {
  auto time = static_cast<std::uint64_t>(stored.stored_at.time_since_epoch().count());
  if (!stored.account.empty()) time |= chunk_account_flag;
  std::string value;
  for (std::size_t i = 0; i < chunk_time_size; ++i) value += static_cast<char>(time >> (8 * i));
  return Bytes(ByteView(value.append(stored.account).append(stored.chunk)));
}

StoredChunk decode_stored_chunk(ByteView value) {
  if (value.size() < chunk_time_size) return {};
  std::uint64_t time = 0;
  for (std::size_t i = 0; i < chunk_time_size; ++i) {
    time |= std::uint64_t{static_cast<unsigned char>(value[i])} << (8 * i);
  }
  value.remove_prefix(chunk_time_size);
  // A time before 1970 has both of the highest bits.
  const bool has_account = time >> 62 == chunk_account_flag >> 62;
  if (has_account) time -= chunk_account_flag;
  const ByteView account = value.substr(0, has_account ? chunk_checksum_size : 0);
  return {.stored_at = WallTime(WallTime::duration(static_cast<std::int64_t>(time))),
          .chunk = value.substr(account.size()),
          .account = account};
}

std::string_view account_of_chunk(std::string_view name, ByteView value) {
  const std::string_view account = decode_stored_chunk(value).account;
  return account.empty() ? name.substr(name.find('/') + 1, chunk_checksum_size) : account;
}

std::size_t stored_chunk_size(ByteView value) {
  return std::max<std::size_t>(value.size(), 32u << 10);
}

}  // namespace cluster
