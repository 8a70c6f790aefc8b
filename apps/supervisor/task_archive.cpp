#include "task_archive.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <string_view>
#include <vector>

#include "agentlib/files/tar_reader.hpp"
#include "agentlib/files/whole_file.hpp"

using namespace cluster::agentlib;

namespace {

constexpr std::size_t tar_block_size = 512;
constexpr std::size_t tar_name_max = 100;
constexpr std::size_t tar_piece_size = 1 << 16;
constexpr int exit_no_such_path = 2;

bool fail_for_path(const std::string& path) {
  write_all(2, path + ": " + std::strerror(errno) + "\n");
  return false;
}

void put_tar_bytes(std::string_view bytes) {
  if (write_all(1, bytes) != 0) ::_exit(1);  // The reader has left.
}

void put_tar_padding(std::uint64_t size) { put_tar_bytes(std::string(-size % tar_block_size, 0)); }

// Numbers that are too large for octal digits get GNU's base 256.
void set_tar_number(char* field, std::size_t size, std::uint64_t number) {
  if (number >> (3 * (size - 1)) == 0) {
    for (std::size_t i = size - 1; i-- > 0; number >>= 3) field[i] = "01234567"[number & 7];
    return;
  }
  for (std::size_t i = size; i-- > 1; number >>= 8) field[i] = static_cast<char>(number);
  field[0] = '\x80';
}

void put_tar_header(char kind, const std::string& name, const std::string& link,
                    const struct stat& info, std::uint64_t size) {
  for (const std::string* text : {&link, &name}) {
    if (text->size() <= tar_name_max) continue;
    put_tar_header(text == &name ? 'L' : 'K', "././@LongLink", "", {}, text->size() + 1);
    put_tar_bytes(*text + '\0');
    put_tar_padding(text->size() + 1);
  }
  std::string block(tar_block_size, 0);
  name.copy(block.data(), tar_name_max);
  set_tar_number(&block[100], 8, info.st_mode & ALLPERMS);
  set_tar_number(&block[108], 8, info.st_uid);
  set_tar_number(&block[116], 8, info.st_gid);
  set_tar_number(&block[124], 12, size);
  set_tar_number(&block[136], 12, static_cast<std::uint64_t>(std::max<time_t>(info.st_mtime, 0)));
  block[156] = kind;
  link.copy(&block[157], tar_name_max);
  std::string_view("ustar  ").copy(&block[257], 7);
  std::uint64_t checksum = std::uint64_t{8} * ' ';  // Its own field counts as spaces.
  for (const char c : block) checksum += static_cast<unsigned char>(c);
  set_tar_number(&block[148], 8, checksum);
  put_tar_bytes(block);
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
  put_tar_padding(size);
  return true;
}

bool put_tar_tree(const std::string& path, const std::string& name, bool is_recursive) {
  struct stat info {};
  if (::lstat(path.c_str(), &info) != 0) return errno == ENOENT || fail_for_path(path);
  if (S_ISREG(info.st_mode)) {
    const auto size = static_cast<std::uint64_t>(info.st_size);
    put_tar_header('0', name, "", info, size);
    return !is_recursive || put_tar_contents(path, size);
  }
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
  if (!is_recursive || system.f_type == PROC_SUPER_MAGIC || system.f_type == SYSFS_MAGIC)
    return true;
  DIR* const directory = ::opendir(path.c_str());
  if (directory == nullptr) return fail_for_path(path);
  std::vector<std::string> entries;
  while (const dirent* entry = ::readdir(directory))
    entries.push_back(std::string("/") + entry->d_name);
  ::closedir(directory);
  std::ranges::sort(entries);
  return std::ranges::all_of(entries, [&](const std::string& entry) {
    return entry == "/." || entry == "/.." || put_tar_tree(path + entry, name + entry, true);
  });
}

bool extract_tar_file(TarReader& archive, const char* path) {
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
bool create_tar_entry(TarReader& archive, const TarEntry& entry) {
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

}  // namespace

int write_tar(const std::string& path, bool is_recursive) {
  if (struct stat info{}; ::lstat(path.c_str(), &info) != 0)
    return fail_for_path(path), exit_no_such_path;
  std::string name = path.substr(0, path.find_last_not_of('/') + 1);
  name.erase(0, name.rfind('/') + 1);
  if (!put_tar_tree(path, name.empty() || name == ".." ? "." : name, is_recursive)) return 1;
  put_tar_bytes(std::string(2 * tar_block_size, 0));
  return 0;
}

int extract_tar(const std::string& directory) {
  if (::chdir(directory.c_str()) != 0) return fail_for_path(directory), exit_no_such_path;
  TarReader archive([](char* to, std::size_t size) -> cluster::Result<std::size_t> {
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
