#include "agentlib/preparation/single_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <vector>

#include "agentlib/files/decompressed.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::string_view gzip_ending = ".gz";

// Copies everything that `read` returns to a new file, until it returns 0.
template <class Read>
Result<void> write_new(ConfinedDirectory& root, const std::string& path, mode_t mode,
                       std::uint64_t bytes_max, Read read) {
  auto place = root.find(path);
  if (!place) return std::move(place).error();
  ::unlinkat(place->directory, place->name.c_str(), 0);
  const OwnedFile file(::openat(place->directory, place->name.c_str(),
                                O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0644));
  if (!file) return path_error("create " + path, errno);
  ::fchmod(file.get(), mode);
  std::vector<char> buffer(256 << 10);
  for (std::uint64_t total = 0;;) {
    auto count = read(buffer.data(), buffer.size());
    if (!count) return std::move(count).error();
    if (*count == 0) return {};
    total += *count;
    if (total > bytes_max) {
      return Error{Errc::too_large, "its contents are larger than the task's disk"};
    }
    if (auto written = write_whole(file.get(), {buffer.data(), *count}); !written) return written;
  }
}

// Opens the file again, with a position of its own.
OwnedFile open_again(const OwnedFile& file) {
  return OwnedFile(
      ::open(("/proc/self/fd/" + std::to_string(file.get())).c_str(), O_RDONLY | O_CLOEXEC));
}

}  // namespace

bool is_single_file(std::string_view name, const OwnedFile& file, const std::stop_token& cancel) {
  constexpr std::string_view tar_mark = "ustar";
  constexpr std::size_t tar_mark_at = 257;
  if (!name.ends_with(gzip_ending) || name.size() == gzip_ending.size()) return false;
  if (name.ends_with(".tar.gz")) return false;
  const OwnedFile own = open_again(file);
  auto contents = Decompressed::open(read_from(own.get()), cancel);
  std::string head(tar_mark_at + tar_mark.size(), '\0');
  for (std::size_t have = 0; contents && have < head.size();) {
    auto count = (*contents)->read(head.data() + have, head.size() - have, cancel);
    if (!count || *count == 0) break;
    have += *count;
  }
  return !head.ends_with(tar_mark);
}

Result<void> unpack_single_file(const OwnedFile& file, ConfinedDirectory& root,
                                const std::string& path, const Download& download,
                                std::uint64_t bytes_max, const std::stop_token& cancel) {
  if (download.keep_archive) {
    const OwnedFile own = open_again(file);
    const ByteSource source = read_from(own.get());
    const auto kept = write_new(root, path, 0644, bytes_max, [&](char* to, std::size_t size) {
      return source(to, size, cancel);
    });
    if (!kept) return kept;
  }
  const OwnedFile own = open_again(file);
  auto contents = Decompressed::open(read_from(own.get()), cancel);
  if (!contents) return std::move(contents).error();
  const std::string name = path.substr(0, path.size() - gzip_ending.size());
  const mode_t mode = download.executable ? 0755 : 0644;
  const auto written = write_new(root, name, mode, bytes_max, [&](char* to, std::size_t size) {
    return (*contents)->read(to, size, cancel);
  });
  return written ? (*contents)->finish(cancel) : written;
}

}  // namespace cluster::agentlib
