#include "task_archive.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <sys/mount.h>
#include <sys/xattr.h>
#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "agentlib/files/plain_tar_reader.hpp"
#include "agentlib/files/tar_writer.hpp"
#include "base/files/whole_file.hpp"

using namespace cluster::agentlib;

namespace {

constexpr std::size_t tar_piece_size = 1 << 16;
constexpr int exit_no_such_path = 2;

bool fail_for_path(const std::string& path) {
  write_all(2, path + ": " + std::strerror(errno) + "\n");
  return false;
}

void put_tar_bytes(std::string_view bytes) {
  if (write_all(1, bytes) != 0) ::_exit(1);  // The reader has left.
}

// A file that shrinks meanwhile is filled up with zeros.
bool put_tar_contents(const std::string& path, std::uint64_t size) {
  const int file = ::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
  if (file < 0) return fail_for_path(path);
  for (std::uint64_t left = size; left > 0;) {
    std::string piece(std::min<std::uint64_t>(left, tar_piece_size), 0);
    const ssize_t count = ::read(file, piece.data(), piece.size());
    if (count < 0) return fail_for_path(path);
    if (count > 0) piece.resize(static_cast<std::size_t>(count));
    put_tar_bytes(piece);
    left -= piece.size();
  }
  ::close(file);
  put_tar_bytes(tar_padding(size));
  return true;
}

struct TarWalk {
  bool is_recursive = false;
  bool skips_mounts = false;
  std::map<std::pair<dev_t, ino_t>, std::string> linked{};  // The first name of each such file.
};

void put_tar_header(char kind, const std::string& name, const std::string& link,
                    const struct stat& info, std::uint64_t size,
                    const std::string& capabilities = {}) {
  put_tar_bytes(tar_header(kind, {.path = name,
                                  .link = link,
                                  .size = size,
                                  .mode = info.st_mode & ALLPERMS,
                                  .user = info.st_uid,
                                  .group = info.st_gid,
                                  .modified = info.st_mtime,
                                  .capabilities = capabilities}));
}

bool is_mount_point(const std::string& path) {
  struct statx info {};
  ::statx(AT_FDCWD, path.c_str(), AT_SYMLINK_NOFOLLOW, 0, &info);
  return (info.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

bool put_tar_file(const std::string& path, const std::string& name, const struct stat& info,
                  TarWalk& walk) {
  // `docker cp` renames the entries of other archives, but not the targets of their hard links.
  if (walk.skips_mounts && info.st_nlink > 1) {
    const auto [first, is_new] = walk.linked.emplace(std::pair(info.st_dev, info.st_ino), name);
    if (!is_new) return put_tar_header('1', name, first->second, info, 0), true;
  }
  char capabilities[32];
  const ssize_t count = walk.skips_mounts ? ::lgetxattr(path.c_str(), "security.capability",
                                                        capabilities, sizeof capabilities)
                                          : 0;
  const auto size = static_cast<std::uint64_t>(info.st_size);
  put_tar_header('0', name, "", info, size,
                 count > 0 ? std::string(capabilities, capabilities + count) : "");
  return !walk.is_recursive || put_tar_contents(path, size);
}

bool put_tar_tree(const std::string& path, const std::string& name, TarWalk& walk) {
  struct stat info {};
  if (::lstat(path.c_str(), &info) != 0) return errno == ENOENT || fail_for_path(path);
  const bool is_skipped = walk.skips_mounts && name.find('/') != name.npos && is_mount_point(path);
  if (S_ISREG(info.st_mode)) return is_skipped || put_tar_file(path, name, info, walk);
  if (S_ISLNK(info.st_mode)) {
    std::string target(PATH_MAX, 0);
    const ssize_t size = ::readlink(path.c_str(), target.data(), target.size());
    if (size < 0) return fail_for_path(path);
    put_tar_header('2', name, target.substr(0, static_cast<std::size_t>(size)), info, 0);
  }
  if (S_ISFIFO(info.st_mode)) put_tar_header('6', name, "", info, 0);
  if (!S_ISDIR(info.st_mode)) return true;
  put_tar_header('5', name + "/", "", info, 0);
  struct statfs system {};
  ::statfs(path.c_str(), &system);
  if (!walk.is_recursive || is_skipped || system.f_type == PROC_SUPER_MAGIC ||
      system.f_type == SYSFS_MAGIC)
    return true;
  DIR* const directory = ::opendir(path.c_str());
  if (directory == nullptr) return fail_for_path(path);
  std::vector<std::string> entries;
  while (const dirent* entry = ::readdir(directory))
    entries.push_back(std::string("/") + entry->d_name);
  ::closedir(directory);
  std::ranges::sort(entries);
  return std::ranges::all_of(entries, [&](const std::string& entry) {
    return entry == "/." || entry == "/.." || put_tar_tree(path + entry, name + entry, walk);
  });
}

bool extract_tar_file(PlainTarReader& archive, const char* path) {
  const int file = ::open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
  if (file < 0) return false;
  std::string piece(tar_piece_size, 0);
  for (;;) {
    const auto size = archive.read(piece.data(), piece.size());
    if (size && *size == 0) return ::close(file) == 0;
    errno = size ? write_all(file, std::string_view(piece).substr(0, *size)) : ENODATA;
    if (errno != 0) return false;
  }
}

// Sets errno if it fails.
bool create_tar_entry(PlainTarReader& archive, const TarEntry& entry) {
  const char* const path = entry.path.c_str();
  errno = EXDEV;
  if ((entry.path + "/").find("/../") != std::string::npos) return false;
  for (std::size_t end = 0; (end = entry.path.find('/', end + 1)) != std::string::npos;)
    ::mkdir(entry.path.substr(0, end).c_str(), 0755);
  if (entry.kind == TarKind::directory)
    return ::mkdir(path, 0755) == 0 ||
           (errno == EEXIST && ::access((entry.path + "/").c_str(), F_OK) == 0);
  ::unlink(path);
  switch (entry.kind) {
    case TarKind::file: return extract_tar_file(archive, path);
    case TarKind::hard_link: return ::link(("./" + entry.link).c_str(), path) == 0;
    case TarKind::symbolic_link: return ::symlink(entry.link.c_str(), path) == 0;
    case TarKind::fifo: return ::mkfifo(path, 0600) == 0;
    default: errno = EPERM; return false;
  }
}

// The owner may not exist in the task's user namespace.
void set_tar_attributes(const TarEntry& entry) {
  const char* const path = entry.path.c_str();
  [[maybe_unused]] const int ignored =
      ::lchown(path, static_cast<uid_t>(entry.user), static_cast<gid_t>(entry.group));
  if (entry.kind != TarKind::symbolic_link) ::chmod(path, entry.mode);
  const timespec times[] = {{entry.modified, 0}, {entry.modified, 0}};
  ::utimensat(AT_FDCWD, path, times, AT_SYMLINK_NOFOLLOW);
}

int write_tar(const std::string& path, TarWalk walk) {
  if (struct stat info{}; ::lstat(path.c_str(), &info) != 0)
    return fail_for_path(path), exit_no_such_path;
  std::string name = path.substr(0, path.find_last_not_of('/') + 1);
  name.erase(0, name.rfind('/') + 1);
  if (!put_tar_tree(path, name.empty() || name == ".." ? "." : name, walk)) return 1;
  put_tar_bytes(tar_end());
  return 0;
}

int extract_tar(const std::string& directory, std::optional<FileOwner> owner) {
  if (::chdir(directory.c_str()) != 0) return fail_for_path(directory), exit_no_such_path;
  PlainTarReader archive([](char* to, std::size_t size) -> cluster::Result<std::size_t> {
    return std::fread(to, 1, size, stdin);
  });
  std::vector<TarEntry> directories;  // Their modes may forbid further entries.
  for (;;) {
    auto next = archive.next();
    if (!next) return write_all(2, next.error().context + "\n"), 1;
    if (!*next) break;
    TarEntry& entry = **next;
    if (entry.path.find_first_not_of("./") == std::string::npos && entry.kind == TarKind::directory)
      continue;
    entry.path = "./" + entry.path;
    if (owner) {
      entry.user = owner->user;
      entry.group = owner->group;
    }
    if (!create_tar_entry(archive, entry)) return fail_for_path(entry.path), 1;
    if (entry.kind == TarKind::directory) {
      directories.push_back(entry);
    } else {
      set_tar_attributes(entry);
    }
  }
  std::for_each(directories.rbegin(), directories.rend(), set_tar_attributes);
  return 0;
}

}  // namespace

bool uncover_root() {
  const int root = ::open_tree(AT_FDCWD, "/", OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
  return root >= 0 && ::fchdir(root) == 0 && ::chroot(".") == 0;
}

int run_archive(const std::string& action, const std::string& path, FileOwner of_task) {
  if (action == "extract") return extract_tar(path, std::nullopt);
  if (action == "extract-as-user") return extract_tar(path, of_task);
  return write_tar(path, {.is_recursive = action != "stat", .skips_mounts = action == "export"});
}
