// How the masters store uploads (`TaskSettings::uploads`). Pure.
//
// An upload is a file stream (base/files/file_stream.hpp) that is split into chunks. A further
// chunk, the manifest, lists their checksums; its own checksum is `Upload::digest`. Each chunk is a
// document of the state, named after a role and its checksum.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/task_settings.hpp"
#include "cluster/types.hpp"

namespace cluster {

inline constexpr std::size_t upload_chunk_size = 256u << 10;  // Before it is encoded.
inline constexpr std::size_t job_uploads_max = 100;
inline constexpr std::size_t job_upload_size_max = 64u << 20;
// These limit the sum of `stored_chunk_size`.
inline constexpr std::size_t role_upload_size_max = 256u << 20;
inline constexpr std::size_t total_upload_size_max = 512u << 20;
inline constexpr const char* upload_documents = "upload/";  // Their names begin so.

inline constexpr char manifest_chunk = 'm';  // The first byte of a manifest. Checksums follow.

// Returns where a task finds the upload, relative to its sandbox. Empty: the sandbox itself.
std::string path_of(const Upload&);

// Returns the encoded chunks of a stream. The last one is the manifest.
std::vector<Bytes> split_upload(ByteView stream);
// These fail with `corrupt` if `split_upload` has not made the chunk.
Result<Bytes> decode_upload_chunk(ByteView chunk);
Result<std::vector<std::string>> decode_upload_manifest(ByteView chunk);

// Without a checksum, it returns the beginning of the names of all chunks of the role.
std::string document_of_chunk(std::string_view role, std::string_view checksum = {});

// The value of such a document.
struct StoredChunk {
  WallTime stored_at{};
  ByteView chunk{};
  // The hexadecimal SHA-256 of the team's role, if the chunk's role is below it. Since format 12.
  std::string_view account{};
};
Bytes encode_stored_chunk(const StoredChunk&);
StoredChunk decode_stored_chunk(ByteView value);
// Returns the SHA-256 of the role for whose share the document counts.
std::string_view account_of_chunk(std::string_view name, ByteView value);
// Small chunks count as larger ones, which limits the number of documents.
std::size_t stored_chunk_size(ByteView value);

}  // namespace cluster
