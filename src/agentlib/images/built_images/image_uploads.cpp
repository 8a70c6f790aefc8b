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
  Transfers& own = transfers_of(allowance.team);
  const std::lock_guard turn(own.turn);
  if (part == nullptr) return keep(request, allowance.team);
  if (part->data.size() > own.room) {
    const auto room = make_room(allowance, part->data.size(), cancel);
    if (!room) return room.error();
    own.room = std::min<std::uint64_t>(*room, part->data.size() + uncounted_upload_max);
  }
  own.room -= part->data.size();
  const std::lock_guard lock(mutex_);
  auto response = store_.serve(request);
  if (response && store_.size_of(part->digest) > 0)
    own.blobs[part->digest] = BlobStore::Clock::now();
  return response;
}

ImageUploads::Transfers& ImageUploads::transfers_of(const std::string& team) {
  const std::lock_guard lock(mutex_);
  return transfers_[team];
}

Result<wire::AdminBody> ImageUploads::keep(const wire::AdminBody& request,
                                           const std::string& team) {
  const std::lock_guard lock(mutex_);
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
  Transfers& own = transfers_of(allowance.team);
  const auto abandoned = BlobStore::Clock::now() - upload_pause_max;
  {
    const std::lock_guard lock(mutex_);
    std::erase_if(own.blobs, [&](const auto& blob) { return blob.second < abandoned; });
  }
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
    const std::lock_guard lock(mutex_);
    own.room = 0;
    discard(std::exchange(own.blobs, {}));  // Otherwise they would block the next build.
    return upload_refusal(allowance);
  }
  std::uint64_t kept = tally.bytes;
  std::vector<BlobStore::Sent> excess;
  for (const BlobStore::Sent& one : sent) {
    if (used.contains(one.image.digest)) continue;
    add_image(one.image);
    if (tally.bytes <= allowance.bytes) {
      kept = tally.bytes;
    } else {
      excess.push_back(one);
    }
  }
  if (auto removed = remove_unless_used(excess, allowance.team, cancel); !removed)
    return std::move(removed).error();
  return allowance.bytes - kept + needed;
}

Result<std::set<std::string>> ImageUploads::blobs_in_use(const std::stop_token& cancel,
                                                         std::set<std::string>& manifests) const {
  const std::vector<BlobStore::Stored> all = store_.list();
  std::set<std::string> blobs;
  const auto add = [&](std::size_t i, const wire::ImageLocation& row) {
    if (!row.is_used) return;
    manifests.insert(all[i].image.digest);
    for (const std::string& blob : readable_blobs(store_, all[i].image)) blobs.insert(blob);
  };
  if (auto located = replicas_->locate(all, cancel, add); !located)
    return std::move(located).error();
  return blobs;
}

// Asks the leader again, because counting all images takes a while.
Result<void> ImageUploads::remove_unless_used(const std::vector<BlobStore::Sent>& excess,
                                              const std::string& team,
                                              const std::stop_token& cancel) {
  std::vector<BlobStore::Stored> images;
  images.reserve(excess.size());
  for (const BlobStore::Sent& one : excess) images.push_back({one.image, one.used_at});
  BlobStore::BlobUses freed;
  const auto remove = [&](std::size_t i, const wire::ImageLocation& row) {
    if (row.is_used) return;
    const BlobStore::Sent& one = excess[i];
    replicas_->logger.info("an unused image makes room", "image", to_string(one.image), "role",
                           team);
    for (const std::string& blob : readable_blobs(store_, one.image))
      freed.emplace(blob, std::max(one.sent_at, one.used_at));
    const std::lock_guard lock(mutex_);
    store_.remove_sender(one, team);
  };
  auto located = replicas_->locate(images, cancel, remove);
  const std::lock_guard lock(mutex_);
  discard(std::move(freed));
  return located;
}

void ImageUploads::discard(BlobStore::BlobUses blobs) {
  for (const auto& [team, open] : transfers_) {
    for (const auto& [blob, at] : open.blobs) blobs.erase(blob);
  }
  if (!blobs.empty()) store_.discard(blobs);
}

}  // namespace cluster::agentlib
