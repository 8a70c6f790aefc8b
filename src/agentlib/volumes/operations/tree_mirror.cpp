#include "agentlib/volumes/operations/tree_mirror.hpp"

#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <optional>
#include <set>

#include "agentlib/files/file_access.hpp"
#include "agentlib/volumes/file_stamps.hpp"
#include "agentlib/volumes/operations/tree_files.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {
namespace {

constexpr off_t mirror_chunk_size = 1 << 20;
constexpr std::size_t mirror_block_size = 4096;

bool mirror_attributes(int from, int to) {
  return set_portable_attributes(to, portable_attributes(from));
}

}  // namespace

TreeMirror::TreeMirror(std::string source, std::string copy)
    : source_(std::move(source)), copy_(std::move(copy)) {}

Result<void> TreeMirror::update(const Progress& progress) {
  horizon_ = stamp_horizon(source_);
  return with_file_access([&] { return pass(progress); });
}

Result<void> TreeMirror::finish(const Progress& progress) {
  is_last_ = true;
  return with_file_access([&] { return pass(progress); });
}

Result<void> TreeMirror::pass(const Progress& progress) {
  progress_ = progress;
  links_.clear();
  bytes_written_ = 0;
  const OwnedFile root(::open(source_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!root || (!is_last_ && ::syncfs(root.get()) != 0)) return failure(copy_);
  return copy_directory(root.get(), copy_, 0);
}

Result<void> TreeMirror::copy_directory(int directory, const std::string& to, int depth) {
  if (depth > mirror_depth_max) {
    return Error{Errc::too_large, source_ + " has directories that are nested more than " +
                                      std::to_string(mirror_depth_max) + " deep"};
  }
  struct stat info {};
  const auto names = entry_names_of(directory);
  if (!names || ::fstat(directory, &info) != 0) return on_unreadable(to);
  if (::mkdir(to.c_str(), 0700) != 0 && (errno != EEXIST || ::chmod(to.c_str(), 0700) != 0)) {
    return failure(to);
  }
  const OwnedFile copy(::open(to.c_str(), mirror_read_flags));
  const auto present = copy ? entry_names_of(copy.get()) : std::nullopt;
  if (!present) return failure(to);
  for (const std::string& name : *present) {
    if (!names->contains(name) && !remove_mirrored(to + "/" + name)) return failure(to);
  }
  for (const std::string& name : *names) {
    Result<void> done = progress_(0);
    if (done) done = copy_entry(directory, name, to + "/" + name, depth);
    if (!done) return done;
  }
  if (!mirror_attributes(directory, copy.get()) || !mirror_metadata(info, to)) return failure(to);
  return {};
}

Result<void> TreeMirror::copy_entry(int directory, const std::string& name, const std::string& to,
                                    int depth) {
  struct stat info {};
  if (::fstatat(directory, name.c_str(), &info, AT_SYMLINK_NOFOLLOW) != 0) return on_unreadable(to);
  OwnedFile from;
  if (S_ISDIR(info.st_mode) || S_ISREG(info.st_mode)) {
    from = OwnedFile(::openat(directory, name.c_str(), mirror_read_flags));
    if (!from || ::fstat(from.get(), &info) != 0) return on_unreadable(to);
  }
  const Inode inode{info.st_dev, info.st_ino};
  const bool is_further_name =
      S_ISREG(info.st_mode) && info.st_nlink > 1 && !links_.emplace(inode, to).second;
  struct stat before {};
  const bool exists = ::lstat(to.c_str(), &before) == 0;
  const bool is_same_file = S_ISREG(info.st_mode) && S_ISREG(before.st_mode) && !is_further_name &&
                            (before.st_nlink == 1 || copied_[to].source == inode);
  if (!is_same_file && !(S_ISDIR(info.st_mode) && S_ISDIR(before.st_mode))) {
    copied_.erase(to);
    if (exists && !remove_mirrored(to)) return failure(to);
  }
  if (is_further_name) {
    return ::link(links_[inode].c_str(), to.c_str()) == 0 ? Result<void>() : failure(to);
  }
  if (S_ISDIR(info.st_mode)) return copy_directory(from.get(), to, depth + 1);
  if (S_ISREG(info.st_mode)) return copy_file(from.get(), info, to);
  if (S_ISLNK(info.st_mode)) {
    std::string target(PATH_MAX, '\0');
    if (::readlinkat(directory, name.c_str(), target.data(), target.size()) < 0) {
      return on_unreadable(to);
    }
    if (::symlink(target.c_str(), to.c_str()) != 0) return failure(to);
  } else if (!S_ISFIFO(info.st_mode)) {
    return {};
  } else if (::mkfifo(to.c_str(), 0600) != 0) {
    return failure(to);
  }
  return mirror_metadata(info, to) ? Result<void>() : failure(to);
}

Result<void> TreeMirror::copy_file(int from, const struct stat& info, const std::string& to) {
  const FileStamp stamp = stamp_of(info, horizon_);
  Copied& copied = copied_[to];
  if (stamp.version != 0 && stamp.version == copied.version) return {};
  ::chmod(to.c_str(), 0600);
  const OwnedFile copy(::open(to.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  struct stat before {};
  if (!copy || ::ftruncate(copy.get(), info.st_size) != 0 || ::fstat(copy.get(), &before) != 0) {
    return failure(to);
  }
  if (::ioctl(copy.get(), FICLONE, from) != 0) {
    const off_t missing = info.st_size - before.st_blocks * S_BLKSIZE;
    if (stamp.is_allocated && missing > 0) {
      if (auto allowed = progress_(static_cast<std::uint64_t>(missing)); !allowed) return allowed;
      if (::fallocate(copy.get(), 0, 0, info.st_size) != 0 && errno != EOPNOTSUPP)
        return failure(to);
    }
    if (auto done = copy_blocks(from, copy.get(), info.st_size); !done) return done;
  }
  if (!mirror_attributes(from, copy.get()) || !mirror_metadata(info, to)) return failure(to);
  copied = {.source = {info.st_dev, info.st_ino}, .version = stamp.version};
  return {};
}

Result<void> TreeMirror::copy_blocks(int from, int to, off_t size) {
  std::string wanted;
  std::string present;
  for (off_t offset = 0;; offset += mirror_chunk_size) {
    if (const off_t data = end_of_hole(from, offset, size); data != offset) {
      offset = std::min(data, end_of_hole(to, offset, size));
    }
    if (offset >= size) return {};
    if (auto allowed = progress_(0); !allowed) return allowed;
    wanted.resize(static_cast<std::size_t>(std::min(mirror_chunk_size, size - offset)));
    present.resize(wanted.size());
    if (!read_padded(from, offset, wanted) || !read_padded(to, offset, present))
      return failure(copy_);
    for (std::size_t at = 0; at < wanted.size(); at += mirror_block_size) {
      const std::size_t first = at;
      while (at < wanted.size() &&
             wanted.compare(at, mirror_block_size, present, at, mirror_block_size) != 0) {
        at += mirror_block_size;
      }
      if (at == first) continue;
      const std::string_view changed = std::string_view(wanted).substr(first, at - first);
      if (::lseek(to, offset + static_cast<off_t>(first), SEEK_SET) < 0) return failure(copy_);
      if (const int code = write_all(to, changed)) return system_error("copy " + source_, code);
      bytes_written_ += changed.size();
    }
  }
}

Result<void> TreeMirror::on_unreadable(const std::string& to) const {
  const bool has_changed = errno == ENOENT || errno == ELOOP || errno == EINVAL || errno == ENXIO;
  return has_changed && !is_last_ ? Result<void>() : failure(to);
}

Error TreeMirror::failure(const std::string& to) const {
  const int code = errno;
  return system_error("copy " + source_ + to.substr(copy_.size()), code);
}

}  // namespace cluster::agentlib
