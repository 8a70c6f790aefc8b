#include "agentlib/images/built_images/image_uploads.hpp"

#include <algorithm>
#include <chrono>
#include <vector>

#include "api/images/image_layout.hpp"
#include "base/reasons/reasons.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::uint64_t uncounted_upload_max = 32U << 20;
constexpr std::chrono::hours upload_pause_max{1};

std::vector<std::string> readable_blobs(const BlobStore& store, const BuiltImageName& image) {
  auto blobs = blobs_of_image(store.directory(), image.digest);
  return blobs ? *std::move(blobs) : std::vector<std::string>();
}

// Adds up the sizes of blobs. Each counts once.
struct BlobTally {
  void add(const BlobStore& store, const std::string& blob) {
    if (seen.insert(blob).second) bytes += store.size_of(blob);
  }

  std::set<std::string> seen{};
  std::uint64_t bytes = 0;
};

Error upload_refusal(const ImageAllowance& allowance) {
  return reasons::quota_exceeded
      .of("the images that are being sent would bring role " + allowance.team +
          " over its disk limit of " + std::to_string(allowance.bytes >> 20) +
          " MiB; build a smaller image, or one at a time")
      .with("role", allowance.team)
      .as(Errc::permission);
}

}  // namespace

Result<wire::AdminBody> ImageUploads::serve(const wire::AdminBody& request,
                                            const ImageAllowance& allowance,
                                            const std::stop_token& cancel) {
  const auto* part = request.get_if<wire::PutImageBlob>();
  if (part != nullptr && allowance.team.empty()) return store_.serve(request);
  const std::lock_guard lock(mutex_);
  if (part == nullptr) return keep(request, allowance.team);
  Transfers& own = transfers_[allowance.team];
  if (part->data.size() > own.room) {
    const auto room = make_room(allowance, part->data.size(), cancel);
    if (!room) return room.error();
    own.room = std::min<std::uint64_t>(*room, part->data.size() + uncounted_upload_max);
  }
  own.room -= part->data.size();
  auto response = store_.serve(request);
  if (response && store_.size_of(part->digest) > 0)
    own.blobs[part->digest] = BlobStore::Clock::now();
  return response;
}

Result<wire::AdminBody> ImageUploads::keep(const wire::AdminBody& request,
                                           const std::string& team) {
  Transfers& own = transfers_[team];
  own.room = 0;
  auto response = store_.serve(request);
  const auto image = parse_built_image(request.get<wire::KeepImage>().image);
  if (!response || !image) return response;
  if (auto added = store_.add_sender(*image, team); !added) return std::move(added).error();
  for (const std::string& blob : readable_blobs(store_, *image)) own.blobs.erase(blob);
  return response;
}

Result<std::uint64_t> ImageUploads::make_room(const ImageAllowance& allowance, std::uint64_t needed,
                                              const std::stop_token& cancel) {
  Transfers& own = transfers_[allowance.team];
  const auto abandoned = BlobStore::Clock::now() - upload_pause_max;
  std::erase_if(own.blobs, [&](const auto& blob) { return blob.second < abandoned; });
  const std::vector<BlobStore::Sent> sent = store_.sent_by(allowance.team);
  BlobTally tally{.bytes = needed};
  const auto add_image = [&](const BuiltImageName& image) {
    for (const std::string& blob : readable_blobs(store_, image)) tally.add(store_, blob);
  };
  for (const auto& [blob, at] : own.blobs) tally.add(store_, blob);
  for (const BlobStore::Sent& one : sent) add_image(one.image);
  if (tally.bytes <= allowance.bytes) return allowance.bytes - tally.bytes + needed;

  std::set<std::string> used;
  auto exempt = blobs_in_use(cancel, used);
  if (!exempt) return std::move(exempt).error();
  tally = {.seen = *std::move(exempt), .bytes = needed};
  for (const auto& [blob, at] : own.blobs) tally.add(store_, blob);
  if (tally.bytes > allowance.bytes) {
    discard(std::exchange(own, {}).blobs);  // Otherwise they would block the next build.
    return upload_refusal(allowance);
  }
  std::uint64_t kept = tally.bytes;
  BlobStore::BlobUses freed;
  for (const BlobStore::Sent& one : sent) {
    if (used.contains(one.image.digest)) continue;
    add_image(one.image);
    if (tally.bytes <= allowance.bytes) {
      kept = tally.bytes;
      continue;
    }
    replicas_->logger.info("an unused image makes room", "image", to_string(one.image), "role",
                           allowance.team);
    for (const std::string& blob : readable_blobs(store_, one.image))
      freed.emplace(blob, std::max(one.sent_at, one.used_at));
    store_.remove_sender(one, allowance.team);
  }
  discard(std::move(freed));
  return allowance.bytes - kept + needed;
}

Result<std::set<std::string>> ImageUploads::blobs_in_use(const std::stop_token& cancel,
                                                         std::set<std::string>& manifests) const {
  const std::vector<BlobStore::Stored> all = store_.list();
  const auto locations = replicas_->locate(all, cancel);
  if (!locations) return locations.error();
  std::set<std::string> blobs;
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (!(*locations)[i].is_used) continue;
    manifests.insert(all[i].image.digest);
    for (const std::string& blob : readable_blobs(store_, all[i].image)) blobs.insert(blob);
  }
  return blobs;
}

void ImageUploads::discard(BlobStore::BlobUses blobs) {
  for (const auto& [team, open] : transfers_) {
    for (const auto& [blob, at] : open.blobs) blobs.erase(blob);
  }
  if (!blobs.empty()) store_.discard(blobs);
}

}  // namespace cluster::agentlib
