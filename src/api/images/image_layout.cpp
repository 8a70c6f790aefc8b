#include "api/images/image_layout.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>

#include "api/images/image_codec.hpp"
#include "api/model/image_pins.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::size_t built_manifest_size_max = 1u << 20;

}  // namespace

std::string digits_of_digest(const std::string& digest) {
  return digest.substr(digest.find(':') + 1);
}

Error bad_blob_digest() {
  return {Errc::invalid_argument, "the digest of a blob is \"sha256:\" and 64 digits"};
}

Error missing_blob(const std::string& digest) {
  return {Errc::not_found, "the blob " + digest + " is not stored"};
}

std::string path_of_blob(const std::string& layout, const std::string& digest) {
  return layout + "/blobs/sha256/" + digits_of_digest(digest);
}

Result<wire::LogChunk> read_image_blob(const std::string& layout, const wire::ReadImageBlob& read) {
  if (!is_digest(read.digest)) return bad_blob_digest();
  const OwnedFile file(::open(path_of_blob(layout, read.digest).c_str(), O_RDONLY | O_CLOEXEC));
  if (!file)
    return errno == ENOENT ? missing_blob(read.digest) : system_error("open a blob", errno);
  std::string data(blob_chunk_size, '\0');
  const ssize_t count =
      ::pread(file.get(), data.data(), data.size(), static_cast<off_t>(read.offset));
  if (count < 0) return system_error("read the blob " + read.digest, errno);
  data.resize(static_cast<std::size_t>(count));
  return wire::LogChunk{
      .data = Bytes(ByteView(data)), .offset = read.offset, .ended = data.size() < blob_chunk_size};
}

Result<std::vector<std::string>> blobs_of_image(const std::string& layout,
                                                const std::string& digest) {
  const auto manifest = read_file(path_of_blob(layout, digest), built_manifest_size_max);
  if (!manifest) return missing_blob(digest);
  auto blobs = decode_manifest_blobs(*manifest);
  if (blobs) blobs->insert(blobs->begin(), digest);
  return blobs;
}

}  // namespace cluster::agentlib
