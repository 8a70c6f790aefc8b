#include "api/images/image_transfer.hpp"

#include <utility>

#include "api/admin/client.hpp"
#include "api/images/image_codec.hpp"

namespace cluster::agentlib {
namespace {

using ReadBlobChunk = std::function<Result<wire::LogChunk>(const wire::ReadImageBlob&)>;

Result<std::uint64_t> copy_blob(const std::string& digest, const ReadBlobChunk& read,
                                const AskImagePeer& to) {
  constexpr int setbacks_max = 3;  // A receiver that restarts begins at 0.
  std::uint64_t sent = 0;
  wire::PutImageBlob put{.digest = digest};  // Without data, it asks where to begin.
  for (int setbacks = 0; setbacks <= setbacks_max;) {
    const auto stored = admin::expect<wire::LogChunk>(to(put));
    if (!stored) return stored.error();
    if (stored->ended) return sent;
    if (stored->offset <= put.offset) ++setbacks;
    auto chunk = read({.digest = digest, .offset = stored->offset});
    if (!chunk) return std::move(chunk).error();
    sent += chunk->data.size();
    put = {.digest = digest,
           .offset = stored->offset,
           .data = std::move(chunk->data),
           .is_last = chunk->ended};
  }
  return Error{Errc::failed, "the transfer of the blob " + digest + " makes no progress"};
}

ReadBlobChunk blob_reader_of(const AskImagePeer& peer) {
  return [&peer](const wire::ReadImageBlob& request) {
    return admin::expect<wire::LogChunk>(peer(request));
  };
}

Result<std::uint64_t> copy_missing_blobs(const ReadBlobChunk& read, const BuiltImageName& image,
                                         const AskImagePeer& to) {
  const wire::KeepImage keep{to_string(image)};
  std::uint64_t sent = 0;
  const auto known = to(keep);
  if (known) return sent;
  if (known.error().code != Errc::not_found) return known.error();
  const auto manifest = read({.digest = image.digest});  // One chunk holds thousands of layers.
  if (!manifest) return manifest.error();
  auto blobs = decode_manifest_blobs(manifest->data.view());
  if (!blobs) return blobs.error();
  blobs->insert(blobs->begin(), image.digest);
  for (const std::string& digest : *blobs) {
    auto copied = copy_blob(digest, read, to);
    if (!copied) return copied;
    sent += *copied;
  }
  if (auto kept = to(keep); !kept) return std::move(kept).error();
  return sent;
}

}  // namespace

Result<std::uint64_t> push_image(const std::string& layout, const BuiltImageName& image,
                                 const AskImagePeer& to) {
  return copy_missing_blobs(std::bind_front(read_image_blob, layout), image, to);
}

Result<std::uint64_t> relay_image(const AskImagePeer& from, const BuiltImageName& image,
                                  const AskImagePeer& to) {
  return copy_missing_blobs(blob_reader_of(from), image, to);
}

Result<std::uint64_t> relay_blob(const AskImagePeer& from, const std::string& digest,
                                 const AskImagePeer& to) {
  return copy_blob(digest, blob_reader_of(from), to);
}

}  // namespace cluster::agentlib
