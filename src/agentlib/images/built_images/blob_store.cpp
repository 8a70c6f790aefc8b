#include "agentlib/images/built_images/blob_store.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <set>
#include <utility>

#include "agentlib/limits/machine_watch.hpp"
#include "api/images/image_codec.hpp"
#include "api/model/image_pins.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {
namespace {

bool mark_as_used(const std::string& path) {
  return ::utimensat(AT_FDCWD, path.c_str(), nullptr, 0) == 0;
}

// The kernel's own timestamps are too coarse for `remove_sender` to notice every use.
bool mark_layout_as_used(const std::string& layout) {
  std::error_code error;
  std::filesystem::last_write_time(layout, std::filesystem::file_time_type::clock::now(), error);
  return !error;
}

BlobStore::Clock::time_point time_of_last_use(const std::string& path) {
  struct stat info {};
  ::stat(path.c_str(), &info);
  return BlobStore::Clock::from_time_t(info.st_mtime) +
         std::chrono::duration_cast<BlobStore::Clock::duration>(
             std::chrono::nanoseconds(info.st_mtim.tv_nsec));
}

void remove_stored_layout(const std::string& layout) {
  ::unlink((layout + "/index.json").c_str());  // Without it, `keep` completes what a crash leaves.
  std::error_code ignored;
  std::filesystem::remove_all(layout, ignored);
}

std::vector<std::string> entries_of_store(const std::string& directory) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory, error), last; !error && at != last;
       at.increment(error)) {
    names.push_back(at->path().filename().string());
  }
  return names;
}

}  // namespace

BlobStore::BlobStore(std::string directory) : directory_(std::move(directory)) {
  // A failure shows when a blob arrives. Only the agent's user may read images.
  for (const char* part : {"", "/blobs", "/blobs/sha256", "/partial", "/images"})
    ::mkdir((directory_ + part).c_str(), 0700);
}

Result<wire::AdminBody> BlobStore::serve(const wire::AdminBody& request) {
  if (const auto* wanted = request.get_if<wire::KeepImage>()) {
    const auto image = parse_built_image(wanted->image);
    if (!image)
      return Error{Errc::invalid_argument, "a built image is cluster://NAME@sha256:DIGITS"};
    if (auto kept = keep(*image); !kept) return std::move(kept).error();
    return wire::AdminBody(wire::Done{});
  }
  const auto* read = request.get_if<wire::ReadImageBlob>();
  auto chunk =
      read != nullptr ? read_image_blob(directory_, *read) : put(request.get<wire::PutImageBlob>());
  if (!chunk) return std::move(chunk).error();
  return wire::AdminBody(*std::move(chunk));
}

// Several senders of a blob have the same data, so each continues where any of them has stopped.
Result<wire::LogChunk> BlobStore::put(const wire::PutImageBlob& part) {
  if (!is_digest(part.digest)) return bad_blob_digest();
  const std::lock_guard lock(mutex_);
  if (mark_as_used(path_of_blob(directory_, part.digest)))
    return wire::LogChunk{.data = {}, .ended = true};
  const auto known = arriving_.find(part.digest);
  const std::uint64_t size = known == arriving_.end() ? 0 : known->second.size;
  if (part.offset != size || (part.data.empty() && !part.is_last))
    return wire::LogChunk{.data = {}, .offset = size};
  auto appended = append(part, arriving_[part.digest]);
  if (!appended || part.is_last) arriving_.erase(part.digest);
  if (appended)
    return wire::LogChunk{.data = {}, .offset = size + part.data.size(), .ended = part.is_last};
  ::unlink((directory_ + "/partial/" + digits_of_digest(part.digest)).c_str());
  return std::move(appended).error();
}

Result<void> BlobStore::append(const wire::PutImageBlob& part, Arriving& blob) const {
  constexpr std::uint64_t unsynced_max = 32u << 20;  // No request waits for more than this.
  if (const auto space = read_disk_space(directory_); space && space->is_full(false)) {
    return Error{Errc::disk_full, "there is no room for the image on the agent's disk"};
  }
  const std::string digits = digits_of_digest(part.digest);
  const std::string path = directory_ + "/partial/" + digits;
  const OwnedFile file(::open(
      path.c_str(), O_WRONLY | O_CLOEXEC | (blob.size == 0 ? O_CREAT | O_TRUNC : O_APPEND), 0600));
  if (!file) return system_error("open " + path, errno);
  if (auto written = write_whole(file.get(), part.data.view()); !written) return written;
  blob.checksum.add(part.data.view());
  blob.size += part.data.size();
  const bool must_sync = part.is_last || blob.size / unsynced_max != part.offset / unsynced_max;
  if (must_sync && ::fdatasync(file.get()) != 0) return system_error("sync " + path, errno);
  if (!part.is_last) return {};
  if (blob.checksum.hex() != digits)
    return Error{Errc::corrupt, "the blob " + part.digest + " has the wrong checksum"};
  if (::rename(path.c_str(), path_of_blob(directory_, part.digest).c_str()) != 0)
    return system_error("rename " + path, errno);
  const OwnedFile parent(
      ::open((directory_ + "/blobs/sha256").c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!parent || ::fsync(parent.get()) != 0) return system_error("sync " + directory_, errno);
  return {};
}

std::string BlobStore::layout_of(const BuiltImageName& image) const {
  return directory_ + "/images/" + image.name + "@" + digits_of_digest(image.digest);
}

Result<std::string> BlobStore::keep(const BuiltImageName& image) {
  const std::lock_guard lock(mutex_);
  const auto blobs = blobs_of_image(directory_, image.digest);
  if (!blobs) return blobs.error();
  for (const std::string& blob : *blobs) {
    if (::access(path_of_blob(directory_, blob).c_str(), F_OK) != 0) return missing_blob(blob);
  }
  std::string layout = layout_of(image);
  if (::access((layout + "/index.json").c_str(), F_OK) == 0 && mark_layout_as_used(layout))
    return layout;
  ::mkdir(layout.c_str(), 0700);
  if (::symlink("../../blobs", (layout + "/blobs").c_str()) != 0 && errno != EEXIST)
    return system_error("create " + layout, errno);
  std::error_code ignored;
  const std::string index = fmt::format(
      R"({{"schemaVersion":2,"manifests":[{{"mediaType":"{}","digest":"{}","size":{}}}]}})",
      "application/vnd.oci.image.manifest.v1+json", image.digest,
      std::filesystem::file_size(path_of_blob(directory_, image.digest), ignored));
  int code =
      write_file(layout, "oci-layout", R"({"imageLayoutVersion":"1.0.0"})", {.durable = true});
  if (code == 0) code = write_file(layout, "index.json", index, {.durable = true});
  if (code != 0) return system_error("write to " + layout, code);
  return layout;
}

std::vector<BlobStore::Stored> BlobStore::list() const {
  std::vector<Stored> all;
  for (const std::string& entry : entries_of_store(directory_ + "/images")) {
    const std::size_t at = entry.find('@');
    const BuiltImageName image{.name = entry.substr(0, at),
                               .digest = "sha256:" + entry.substr(at + 1)};
    if (parse_built_image(to_string(image)))
      all.push_back({image, time_of_last_use(layout_of(image))});
  }
  return all;
}

void BlobStore::remove(const BuiltImageName& image, Clock::time_point unless_used_since) {
  const std::lock_guard lock(mutex_);
  const std::string layout = layout_of(image);
  if (time_of_last_use(layout) < unless_used_since) remove_stored_layout(layout);
}

Result<void> BlobStore::add_sender(const BuiltImageName& image, const std::string& team) {
  const std::lock_guard lock(mutex_);
  const std::string senders = layout_of(image) + "/senders";
  ::mkdir(senders.c_str(), 0700);
  if (const int code = write_file(senders, sha256_hex(team), "", {.durable = true}); code != 0)
    return system_error("write to " + senders, code);
  return {};
}

std::vector<BlobStore::Sent> BlobStore::sent_by(const std::string& team) const {
  const std::string sender = "/senders/" + sha256_hex(team);
  std::vector<Sent> sent;
  for (const Stored& one : list()) {
    const Clock::time_point at = time_of_last_use(layout_of(one.image) + sender);
    if (at != Clock::time_point()) sent.push_back({one.image, one.used_at, at});
  }
  std::ranges::sort(sent, std::greater(), &Sent::sent_at);
  return sent;
}

void BlobStore::remove_sender(const Sent& sent, const std::string& team) {
  const std::lock_guard lock(mutex_);
  const std::string layout = layout_of(sent.image);
  if (time_of_last_use(layout) != sent.used_at) return;
  ::unlink((layout + "/senders/" + sha256_hex(team)).c_str());
  if (::rmdir((layout + "/senders").c_str()) == 0) remove_stored_layout(layout);
}

std::uint64_t BlobStore::size_of(const std::string& digest) const {
  struct stat info {};
  if (::stat(path_of_blob(directory_, digest).c_str(), &info) != 0)
    ::stat((directory_ + "/partial/" + digits_of_digest(digest)).c_str(), &info);
  return static_cast<std::uint64_t>(info.st_size);
}

void BlobStore::discard(const BlobUses& blobs) {
  collect_if([&](const std::string& digest, Clock::time_point used_at) {
    const auto found = blobs.find(digest);
    return found != blobs.end() && used_at <= found->second;
  });
}

void BlobStore::collect(Clock::time_point unless_used_since) {
  collect_if(
      [&](const std::string&, Clock::time_point used_at) { return used_at < unless_used_since; });
}

void BlobStore::collect_if(
    const std::function<bool(const std::string&, Clock::time_point)>& is_spare) {
  const std::lock_guard lock(mutex_);
  std::set<std::string> used;
  for (const Stored& stored : list()) {
    const auto blobs = blobs_of_image(directory_, stored.image.digest);
    if (!blobs) return;  // Any blob may belong to it.
    used.insert(blobs->begin(), blobs->end());
  }
  for (const std::string& folder : {directory_ + "/blobs/sha256/", directory_ + "/partial/"}) {
    for (const std::string& digits : entries_of_store(folder)) {
      if (used.contains("sha256:" + digits) ||
          !is_spare("sha256:" + digits, time_of_last_use(folder + digits)))
        continue;
      ::unlink((folder + digits).c_str());
      arriving_.erase("sha256:" + digits);
    }
  }
}

void BlobStore::verify(const BuiltImageName& image) {
  const auto blobs = blobs_of_image(directory_, image.digest);
  for (const std::string& digest : blobs ? *blobs : std::vector{image.digest}) {
    Sha256 checksum;
    auto chunk = read_image_blob(directory_, {.digest = digest});
    for (; chunk; chunk = read_image_blob(
                      directory_, {.digest = digest, .offset = chunk->offset + blob_chunk_size})) {
      checksum.add(chunk->data.view());
      if (chunk->ended) break;
    }
    if (!chunk || checksum.hex() == digits_of_digest(digest)) continue;
    const std::lock_guard lock(mutex_);
    ::unlink(path_of_blob(directory_, digest).c_str());
  }
}

Result<std::string> pull_image(const AskImagePeer& from, const BuiltImageName& image,
                               BlobStore& to) {
  const AskImagePeer store = std::bind_front(&BlobStore::serve, &to);
  if (auto copied = relay_blob(from, image.digest, store); !copied)
    return std::move(copied).error();
  const auto blobs = blobs_of_image(to.directory(), image.digest);
  if (!blobs) return blobs.error();
  for (const std::string& digest : *blobs) {
    if (auto copied = relay_blob(from, digest, store); !copied) return std::move(copied).error();
  }
  return to.keep(image);
}

}  // namespace cluster::agentlib
