#include "agentlib/volumes/sync/sync_receiver.hpp"

#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <ratio>
#include <utility>

#include "base/random.hpp"
#include "runtime/net/tls/block_hash.hpp"

namespace cluster::agentlib {

SyncReceiver::SyncReceiver(std::string copy, std::uint64_t volume_size, MayWrite may_write,
                           SyncReceiverOptions options)
    : copy_(std::move(copy)),
      may_write_(std::move(may_write)),
      wants_specials_(options.wants_specials),
      block_size_(options.block_size_min) {
  constexpr std::uint64_t blocks_max = 4u << 20;
  while (block_size_ < sync_chunk_size && volume_size / block_size_ > blocks_max) block_size_ *= 2;
  ByteWriter key;
  while (key.size() < net::block_hash_key_size) key.fixed(system_random());
  key_ = key.take();
}

Result<void> SyncReceiver::list(SyncWriter& out) {
  Result<void> done = outcome(::mkdir(copy_.c_str(), 0700) == 0 || errno == EEXIST, "");
  if (done)
    done = out.add({.kind = SyncKind::key,
                    .path = wants_specials_ ? sync_specials_word : ByteView(),
                    .number = block_size_,
                    .data = key_});
  if (done)
    done = walk_tree(copy_, {[&](WalkedEntry& found) { return list_entry(found, out); },
                             [this](const std::string& path) { return outcome(false, path); }});
  return done ? out.finish() : done;
}

// The copy stays private, and its directories writable, until the end of the last pass.
Result<void> SyncReceiver::list_entry(WalkedEntry& found, SyncWriter& out) {
  const struct stat& info = found.info;
  const bool is_directory = S_ISDIR(info.st_mode);
  if (!is_directory && found.path.empty()) return system_error("update " + copy_, ENOTDIR);
  const bool is_first_name =
      S_ISREG(info.st_mode) && (info.st_nlink == 1 || listed_links_.insert(info.st_ino).second);
  if (!is_directory && !is_first_name) return out.add({.kind = SyncKind::link, .path = found.path});
  ::fchmodat(found.parent, found.name.c_str(), is_directory ? 0700 : 0600, 0);
  if (!found.open()) return outcome(false, found.path);
  if (!is_directory) return list_file(found, out);
  directories_.insert(found.path);
  return out.add({.kind = SyncKind::directory, .path = found.path});
}

Result<void> SyncReceiver::list_file(const WalkedEntry& found, SyncWriter& out) {
  constexpr auto chunk = static_cast<off_t>(sync_chunk_size);
  const std::string& path = found.path;
  const OwnedFile& file = found.file;
  const off_t size = found.info.st_size;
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
  if (record.kind == SyncKind::data)
    return write_data(static_cast<off_t>(record.number), record.data);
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
    case SyncKind::socket: return outcome(::mknod(full.c_str(), S_IFSOCK | 0600, 0) == 0, path);
    case SyncKind::link:  // This does not follow a symbolic link.
      if (!is_inside(other)) break;
      return outcome(::linkat(AT_FDCWD, (copy_ + other).c_str(), AT_FDCWD, full.c_str(), 0) == 0,
                     path);
    case SyncKind::rename:
      if (!is_file(other)) break;
      return outcome(std::rename((copy_ + other).c_str(), full.c_str()) == 0, path);
    case SyncKind::remove:
      directories_.erase(path);
      // The character '0' follows '/'.
      directories_.erase(directories_.lower_bound(path + "/"),
                         directories_.lower_bound(path + "0"));
      return outcome(remove_mirrored(full), path);
    case SyncKind::metadata: return set_metadata(path, record);
    case SyncKind::key:
    case SyncKind::hashes:
    case SyncKind::data: break;
  }
  return damaged_sync_stream();
}

Result<bool> SyncReceiver::clone(const SyncRecord& record, int file) {
  if (!may_clone_) return false;
  const auto opened =
      apply_record({.kind = SyncKind::file, .path = record.path, .number = record.number});
  if (!opened) return opened.error();
  if (::ioctl(file_.get(), FICLONE, file) == 0) return true;
  // After these, some of the blocks may have changed.
  if (errno == ENOSPC || errno == EDQUOT || errno == EIO || errno == ENOMEM || errno == EINTR)
    return outcome(false, std::string(record.path)).error();
  may_clone_ = errno != EOPNOTSUPP;
  return false;
}

Result<void> SyncReceiver::write_data(off_t offset, ByteView data) const {
  // Larger writes create larger units in the page cache, in which small changes are slow.
  constexpr std::size_t piece_max = 64u << 10;
  const auto has_hole_at = [&](std::size_t at) {
    return is_sparse_ && has_only_zeros(data.substr(at, sync_page_size));
  };
  while (!data.empty()) {
    const bool is_hole = has_hole_at(0);
    std::size_t size = sync_page_size;
    while (size < std::min(data.size(), piece_max) && has_hole_at(size) == is_hole)
      size += sync_page_size;
    const ByteView piece = data.substr(0, size);
    if (!is_hole || ::fallocate(file_.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, offset,
                                std::ssize(piece)) != 0) {
      if (::lseek(file_.get(), offset, SEEK_SET) < 0) return outcome(false, "");
      if (auto written = write_whole(file_.get(), piece); !written) return written;
    }
    offset += std::ssize(piece);
    data.remove_prefix(piece.size());
  }
  return {};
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
  is_sparse_ = record.data.empty();
  if (is_sparse_ || missing <= 0) return {};
  // Databases count on the space that they have allocated.
  if (auto allowed = may_write_(static_cast<std::uint64_t>(missing)); !allowed) return allowed;
  return outcome(::fallocate(file_.get(), 0, 0, size) == 0 || errno == EOPNOTSUPP, path);
}

Result<void> SyncReceiver::set_metadata(const std::string& path, const SyncRecord& record) const {
  const std::string full = copy_ + path;
  struct stat info {};
  if (::lstat(full.c_str(), &info) != 0) return outcome(false, path);
  const auto attributes = decode_metadata(record.data, info);
  if (!attributes) return attributes.error();
  if (record.number != 0) {
    const auto accessed = static_cast<std::int64_t>(record.number);
    info.st_atim = {.tv_sec = accessed / std::nano::den, .tv_nsec = accessed % std::nano::den};
  }
  return outcome(mirror_metadata(info, *attributes, full), path);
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
