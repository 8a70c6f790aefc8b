// Reads the blobs of built images from a directory. These functions block.
#pragma once

#include <string>
#include <vector>

#include "api/wire/file_messages.hpp"
#include "api/wire/image_messages.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

inline constexpr std::size_t blob_chunk_size = 512u << 10;

// These two read an OCI layout, or the directory of a `BlobStore`.
Result<wire::LogChunk> read_image_blob(const std::string& layout, const wire::ReadImageBlob&);
// Returns the digests of the manifest, the configuration and the layers.
Result<std::vector<std::string>> blobs_of_image(const std::string& layout,
                                                const std::string& digest);
std::string path_of_blob(const std::string& layout, const std::string& digest);

std::string digits_of_digest(const std::string& digest);
Error bad_blob_digest();
Error missing_blob(const std::string& digest);

}  // namespace cluster::agentlib
