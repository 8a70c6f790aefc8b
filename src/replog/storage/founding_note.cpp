#include "replog/storage/founding_note.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <vector>

#include "base/text/hex.hpp"
#include "replog/storage/directory.hpp"
#include "replog/storage/disk_error.hpp"

namespace cluster::replog {
namespace {

// Returns the paths that the note may have, the preferred one first. Without a cluster they are
// only their beginnings.
std::vector<std::filesystem::path> founding_note_paths(const FoundingNote& note) {
  std::string name = "founded-";
  if (note.cluster)
    name += hex_of(note.cluster.value()) + "-" + std::to_string(note.member.value());
  std::error_code ignored;
  std::string own = std::filesystem::absolute(note.directory, ignored).lexically_normal();
  if (own.ends_with('/')) own.pop_back();
  std::vector<std::filesystem::path> paths;
  if (!note.note_directory.empty()) paths.emplace_back(note.note_directory + "/" + name);
  paths.emplace_back(own + "." + name);
  return paths;
}

// Returns "" if there is no such note.
std::string find_founding_note(const std::filesystem::path& path, bool is_prefix) {
  std::error_code code;
  if (!is_prefix) return std::filesystem::exists(path, code) ? path.string() : "";
  for (std::filesystem::directory_iterator at(path.parent_path(), code), end; !code && at != end;
       at.increment(code)) {
    if (at->path().filename().string().starts_with(path.filename().string())) return at->path();
  }
  return "";
}

Result<void> create_founding_note(const std::string& path) {
  const int file = ::open(path.c_str(), O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0600);
  if (file < 0) return errno == EEXIST ? Result<void>{} : disk_error("make " + path, errno);
  const int code = ::fsync(file) == 0 ? 0 : errno;
  ::close(file);
  return code == 0 ? sync_parent_of(path) : disk_error("sync " + path, code);
}

}  // namespace

Result<void> FoundingNote::write() const {
  Result<void> written;
  for (const std::filesystem::path& path : founding_note_paths(*this)) {
    written = create_founding_note(path);
    if (written) break;
  }
  return written;
}

Result<void> FoundingNote::check_absent() const {
  if (const auto known = read_directory(directory); known || known.error().code != Errc::not_found)
    return {};
  for (const std::filesystem::path& path : founding_note_paths(*this)) {
    const std::string found = find_founding_note(path, !cluster);
    if (found.empty()) continue;
    return Error{
        Errc::already_exists,
        directory +
            " is empty, but this member has founded its cluster before, and a second one "
            "would lack the data. Mount its disk, or add it as a new member with a join "
            "token, or restore a backup. To begin anew after all members are gone, delete " +
            found};
  }
  return {};
}

}  // namespace cluster::replog
