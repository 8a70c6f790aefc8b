#include "replog/storage/file_tree.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <map>
#include <system_error>
#include <utility>

namespace cluster::replog {
namespace {

Error tree_error(const std::string& action, const std::string& path, int code) {
  return {code == ENOSPC || code == EDQUOT ? Errc::disk_full : Errc::storage,
          "cannot " + action + " " + path + ": " + std::generic_category().message(code)};
}

// `use(descriptor)` returns 0 or an error number.
template <class F>
Result<void> with_tree_file(const char* action, const std::string& path, int flags, F use) {
  const int file = ::open(path.c_str(), flags | O_CLOEXEC, 0600);
  const int code = file < 0 ? errno : use(file);
  if (file >= 0) ::close(file);
  return code == 0 ? Result<void>{} : tree_error(action, path, code);
}

class SystemFileTree final : public FileTree {
 public:
  Result<std::vector<TreeEntry>> list(const std::string& directory) override {
    std::map<std::string, TreeEntry> found;
    std::error_code error;
    for (std::filesystem::recursive_directory_iterator at(directory, error), end;
         !error && at != end; at.increment(error)) {
      const std::string path = at->path().string();
      const std::string name = path.substr(directory.size() + 1);
      struct stat info {};
      if (::lstat(path.c_str(), &info) != 0) return tree_error("examine", path, errno);
      if (S_ISDIR(info.st_mode)) {
        found[name + '/'] = {name + '/'};
      } else if (S_ISREG(info.st_mode)) {
        found[name] = {name, static_cast<std::uint64_t>(info.st_size),
                       std::to_string(info.st_ino) + ' ' + std::to_string(info.st_mtim.tv_sec) +
                           ' ' + std::to_string(info.st_mtim.tv_nsec),
                       info.st_nlink > 1};
      } else {
        return Error{
            Errc::invalid_argument,
            "cannot copy " + path + ": link_files may create only regular files and directories"};
      }
    }
    if (error) return tree_error("list", directory, error.value());
    std::vector<TreeEntry> sorted;
    sorted.reserve(found.size());
    for (auto& [name, entry] : found) sorted.push_back(std::move(entry));
    return sorted;
  }

  Result<Bytes> read(const std::string& path, std::uint64_t offset, std::size_t size) override {
    std::string bytes(size, '\0');
    auto done = with_tree_file("read", path, O_RDONLY, [&](int file) {
      for (std::size_t at = 0; at < size;) {
        const ssize_t got =
            ::pread(file, bytes.data() + at, size - at, static_cast<off_t>(offset + at));
        if (got < 0 && errno == EINTR) continue;
        if (got <= 0) return got == 0 ? ENODATA : errno;
        at += static_cast<std::size_t>(got);
      }
      return 0;
    });
    if (!done) return std::move(done).error();
    return Bytes(std::move(bytes));
  }

  Result<void> append(const std::string& path, ByteView bytes) override {
    return with_tree_file("write", path, O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW, [&](int file) {
      for (ByteView rest = bytes; !rest.empty();) {
        const ssize_t written = ::write(file, rest.data(), rest.size());
        if (written < 0 && errno == EINTR) continue;
        if (written < 0) return errno;
        rest.remove_prefix(static_cast<std::size_t>(written));
      }
      // The disk works during the copy, and no sync of a journal waits behind gigabytes at its end.
      constexpr off_t step = 4 << 20;
      const off_t end = ::lseek(file, 0, SEEK_CUR);
      if (end >= step && end % step < static_cast<off_t>(bytes.size())) {
        ::sync_file_range(file, 0, end - end % step, SYNC_FILE_RANGE_WRITE);
      }
      return 0;
    });
  }

  Result<void> make_directories(const std::string& path) override {
    std::error_code error;
    std::filesystem::create_directories(path, error);
    return error ? tree_error("create", path, error.value()) : Result<void>{};
  }

  Result<void> rename(const std::string& from, const std::string& to) override {
    std::error_code error;
    std::filesystem::rename(from, to, error);
    return error ? tree_error("rename", from, error.value()) : Result<void>{};
  }

  Result<void> flush(const std::string& path) override {
    return with_tree_file("sync", path, O_RDONLY,
                          [](int file) { return ::fsync(file) == 0 ? 0 : errno; });
  }

  Result<void> remove_all(const std::string& path) override {
    std::error_code error;
    std::filesystem::remove_all(path, error);
    return error ? tree_error("remove", path, error.value()) : Result<void>{};
  }

  DiskSpace space(const std::string& path) override { return disk_space(path); }
};

}  // namespace

FileTree& system_file_tree() {
  static auto& tree = *new SystemFileTree;  // Other threads may use it while the process exits.
  return tree;
}

}  // namespace cluster::replog
