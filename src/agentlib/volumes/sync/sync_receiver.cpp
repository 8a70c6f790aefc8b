#include "agentlib/volumes/sync/sync_receiver.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <utility>

#include "base/random.hpp"
#include "runtime/net/tls/block_hash.hpp"

namespace cluster::agentlib {

SyncReceiver::SyncReceiver(std::string copy, std::uint64_t volume_size, MayWrite may_write)
    : copy_(std::move(copy)), may_write_(std::move(may_write)) {
  constexpr std::uint64_t blocks_max = 4u << 20;
  while (block_size_ < sync_chunk_size && volume_size / block_size_ > blocks_max) block_size_ *= 2;
  ByteWriter key;
  while (key.size() < net::block_hash_key_size) key.fixed(system_random());
  key_ = key.take();
}

Result<void> SyncReceiver::list(SyncWriter& out) {
  Result<void> done = outcome(::mkdir(copy_.c_str(), 0700) == 0 || errno == EEXIST, "");
  if (done) done = out.add({.kind = SyncKind::key, .number = block_size_, .data = key_});
  if (done) done = list_directory("", out);
  return done ? out.finish() : done;
}

// Directories stay private and writable until the last pass gives them their metadata.
Result<void> SyncReceiver::list_directory(const std::string& path, SyncWriter& out) {
  ::chmod((copy_ + path).c_str(), 0700);
  const OwnedFile directory(::open((copy_ + path).c_str(), mirror_read_flags | O_DIRECTORY));
  const auto names = directory ? entry_names_of(directory.get()) : std::nullopt;
  if (!names) return outcome(false, path);
  directories_.insert(path);
  Result<void> done = out.add({.kind = SyncKind::directory, .path = path});
  for (auto name = names->begin(); done && name != names->end(); ++name) {
    const std::string entry = path + "/" + *name;
    struct stat info {};
    if (::lstat((copy_ + entry).c_str(), &info) != 0) return outcome(false, entry);
    if (S_ISDIR(info.st_mode)) {
      done = list_directory(entry, out);
    } else if (S_ISREG(info.st_mode) &&
               (info.st_nlink == 1 || listed_links_.insert(info.st_ino).second)) {
      done = list_file(entry, info.st_size, out);
    } else {
      done = out.add({.kind = SyncKind::link, .path = entry});
    }
  }
  return done;
}

Result<void> SyncReceiver::list_file(const std::string& path, off_t size, SyncWriter& out) {
  constexpr auto chunk = static_cast<off_t>(sync_chunk_size);
  ::chmod((copy_ + path).c_str(), 0600);
  const OwnedFile file(::open((copy_ + path).c_str(), mirror_read_flags));
  if (!file) return outcome(false, path);
  Result<void> done = out.add({.kind = SyncKind::file, .path = path});
  std::string buffer;
  for (off_t offset = 0; done && (offset = end_of_hole(file.get(), offset, size)) < size;
       offset += chunk) {
    offset -= offset % chunk;
    buffer.resize(static_cast<std::size_t>(std::min(chunk, size - offset)));
    if (!read_padded(file.get(), offset, buffer)) return outcome(false, path);
    const auto hashes = net::hash_blocks(key_, buffer, block_size_);
    if (!hashes) return hashes.error();
    done = out.add(
        {.kind = SyncKind::hashes, .number = static_cast<std::uint64_t>(offset), .data = *hashes});
    if (done) done = may_write_(0);
  }
  return done;
}

Result<void> SyncReceiver::apply(ByteView message) {
  if (auto allowed = may_write_(0); !allowed) return allowed;
  auto done = read_sync_message(message, decompressor_,
                                [this](const SyncRecord& record) { return apply_record(record); });
  // The disk begins to write, so that the sync after the pass has little left to wait for.
  if (file_) ::sync_file_range(file_.get(), 0, 0, SYNC_FILE_RANGE_WRITE);
  return done;
}

Result<void> SyncReceiver::apply_record(const SyncRecord& record) {
  if (record.kind == SyncKind::data) {
    if (::lseek(file_.get(), static_cast<off_t>(record.number), SEEK_SET) < 0)
      return outcome(false, "");
    // Larger writes create larger units in the page cache, in which small changes are slow.
    constexpr std::size_t piece = 64u << 10;
    Result<void> done;
    for (std::size_t at = 0; done && at < record.data.size(); at += piece)
      done = write_whole(file_.get(), record.data.substr(at, piece));
    return done;
  }
  const std::string path(record.path);
  const std::string full = copy_ + path;
  const std::string other(record.data);
  if (!is_inside(path) && (record.kind != SyncKind::metadata || !path.empty()))
    return damaged_sync_stream();
  switch (record.kind) {
    case SyncKind::directory:
      if (::mkdir(full.c_str(), 0700) != 0) return outcome(false, path);
      directories_.insert(path);
      return {};
    case SyncKind::file: return open_file(path, record);
    case SyncKind::symlink: return outcome(::symlink(other.c_str(), full.c_str()) == 0, path);
    case SyncKind::fifo: return outcome(::mkfifo(full.c_str(), 0600) == 0, path);
    case SyncKind::link:
      if (!is_file(other)) break;
      return outcome(::link((copy_ + other).c_str(), full.c_str()) == 0, path);
    case SyncKind::rename:
      if (!is_file(other)) break;
      return outcome(std::rename((copy_ + other).c_str(), full.c_str()) == 0, path);
    case SyncKind::remove:
      directories_.erase(path);
      // The character '0' follows '/'.
      directories_.erase(directories_.lower_bound(path + "/"),
                         directories_.lower_bound(path + "0"));
      return outcome(remove_mirrored(full), path);
    case SyncKind::metadata: return set_metadata(path, record.data);
    case SyncKind::key:
    case SyncKind::hashes:
    case SyncKind::data: break;
  }
  return damaged_sync_stream();
}

Result<void> SyncReceiver::open_file(const std::string& path, const SyncRecord& record) {
  const std::string full = copy_ + path;
  const auto size = static_cast<off_t>(record.number);
  if (is_file(path)) ::chmod(full.c_str(), 0600);
  file_ = OwnedFile(
      ::open(full.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600));
  struct stat info {};
  if (!file_ || ::ftruncate(file_.get(), size) != 0 || ::fstat(file_.get(), &info) != 0)
    return outcome(false, path);
  const off_t missing = size - info.st_blocks * S_BLKSIZE;
  if (record.data.empty() || missing <= 0) return {};
  // Databases count on the space that they have allocated.
  if (auto allowed = may_write_(static_cast<std::uint64_t>(missing)); !allowed) return allowed;
  return outcome(::fallocate(file_.get(), 0, 0, size) == 0 || errno == EOPNOTSUPP, path);
}

Result<void> SyncReceiver::set_metadata(const std::string& path, ByteView encoded) const {
  const std::string full = copy_ + path;
  struct stat info {};
  if (::lstat(full.c_str(), &info) != 0) return outcome(false, path);
  const auto attributes = decode_metadata(encoded, info);
  if (!attributes) return attributes.error();
  if (S_ISDIR(info.st_mode) || S_ISREG(info.st_mode)) {
    const OwnedFile file(::open(full.c_str(), mirror_read_flags));
    if (!file || !set_portable_attributes(file.get(), *attributes)) return outcome(false, path);
  }
  return outcome(mirror_metadata(info, full), path);
}

bool SyncReceiver::is_inside(const std::string& path) const {
  const std::size_t slash = path.rfind('/');
  if (slash == std::string::npos || path.find('\0') != std::string::npos) return false;
  const std::string name = path.substr(slash + 1);
  return !name.empty() && name != "." && name != ".." &&
         directories_.contains(path.substr(0, slash));
}

bool SyncReceiver::is_file(const std::string& path) const {
  struct stat info {};
  return is_inside(path) && ::lstat((copy_ + path).c_str(), &info) == 0 && S_ISREG(info.st_mode);
}

Result<void> SyncReceiver::outcome(bool is_done, const std::string& path) const {
  const int code = errno;
  return is_done ? Result<void>() : system_error("update " + copy_ + path, code);
}

}  // namespace cluster::agentlib
