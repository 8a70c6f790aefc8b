#include "replog/storage/space_guard.hpp"

#include <algorithm>
#include <string>

namespace cluster::replog {
namespace {

constexpr std::uint64_t unasked_bytes_max = 256u << 10;

class GuardedSink final : public SnapshotSink {
 public:
  GuardedSink(std::unique_ptr<SnapshotSink> sink, SpaceGuard guard)
      : sink_(std::move(sink)), guard_(std::move(guard)) {}

  Result<void> write(ByteView bytes) override {
    auto taken = guard_.take(bytes.size());
    return taken ? sink_->write(bytes) : taken;
  }
  Result<SnapshotOffered> finish() override { return sink_->finish(); }

 private:
  std::unique_ptr<SnapshotSink> sink_;
  SpaceGuard guard_;
};

}  // namespace

Error no_room_error(std::uint64_t needed, std::uint64_t spare) {
  return {Errc::disk_full, "there is no room for " + std::to_string(needed) +
                               " more bytes: the disk has " + std::to_string(spare) +
                               " beyond free_bytes_min; free some space"};
}

Result<void> SpaceGuard::take(std::uint64_t bytes) {
  if (bytes > allowed_) {
    const std::uint64_t spare = spare_();
    if (bytes > spare) return no_room_error(bytes, spare);
    allowed_ = bytes + std::min((spare - bytes) / 16, unasked_bytes_max);
  }
  allowed_ -= bytes;
  return {};
}

Result<std::unique_ptr<SnapshotSink>> create_within(SnapshotFiles& files, SnapshotRoom room,
                                                    const SnapshotOffered& about,
                                                    std::uint64_t expected_bytes) {
  auto sink = files.create(about);
  if (!sink) return sink;
  const DiskSpace space = files.space();
  if (room.compacts && !room.free_min)
    room.free_min = std::min(space.free - space.spare({}), space.free / 2);
  const std::uint64_t allocated = (*sink)->allocated_bytes();
  const std::uint64_t spare = space.spare(room.free_min);
  if (expected_bytes > allocated + spare) return no_room_error(expected_bytes - allocated, spare);
  SpaceGuard guard([&files, room] { return files.space().spare(room.free_min); }, allocated);
  return std::unique_ptr<SnapshotSink>(
      std::make_unique<GuardedSink>(*std::move(sink), std::move(guard)));
}

}  // namespace cluster::replog
