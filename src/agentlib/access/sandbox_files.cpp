#include "agentlib/access/sandbox_files.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/openat2.h>
#include <pwd.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <memory>
#include <utility>

#include "agentlib/files/file_access.hpp"
#include "agentlib/model.hpp"
#include "agentlib/process/log_reader.hpp"
#include "agentlib/process/task_directory.hpp"
#include "base/files/confined_directory.hpp"

namespace cluster::agentlib {

namespace {

std::string user_name(uid_t id) {
  std::array<char, 4096> room{};
  passwd entry{};
  passwd* found = nullptr;
  const bool has_name =
      ::getpwuid_r(id, &entry, room.data(), room.size(), &found) == 0 && found != nullptr;
  return has_name ? std::string(entry.pw_name) : std::to_string(id);
}

std::string group_name(gid_t id) {
  std::array<char, 4096> room{};
  group entry{};
  group* found = nullptr;
  const bool has_name =
      ::getgrgid_r(id, &entry, room.data(), room.size(), &found) == 0 && found != nullptr;
  return has_name ? std::string(entry.gr_name) : std::to_string(id);
}

SandboxFile describe_file(std::string path, const struct stat& status) {
  const auto modified = std::chrono::seconds(status.st_mtim.tv_sec) +
                        std::chrono::nanoseconds(status.st_mtim.tv_nsec);
  return {.path = std::move(path),
          .mode = status.st_mode,
          .links = static_cast<std::uint32_t>(status.st_nlink),
          .size = static_cast<std::uint64_t>(status.st_size),
          .modified = WallTime(std::chrono::duration_cast<std::chrono::milliseconds>(modified)),
          .user = user_name(status.st_uid),
          .group = group_name(status.st_gid)};
}

std::vector<std::string> directories_in(const std::string& path) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator at(path, error), end; !error && at != end;
       at.increment(error)) {
    std::error_code ignored;
    if (at->is_directory(ignored)) names.push_back(at->path().filename());
  }
  std::ranges::sort(names);
  return names;
}

}  // namespace

Error no_sandbox_file(const std::string& path) {
  return {Errc::not_found, "no file " + path + " in a sandbox"};
}

std::string mode_text(std::uint32_t mode) {
  std::string text = S_ISDIR(mode) ? "d" : S_ISLNK(mode) ? "l" : "-";
  for (int bit = 8; bit >= 0; --bit) text += (mode >> bit & 1) != 0 ? "xwr"[bit % 3] : '-';
  return text;
}

Result<SandboxFiles::Place> SandboxFiles::place_of(const std::string& path) const {
  const std::string tasks = tasks_directory(agent_directory_) + "/";
  if (!path.starts_with(tasks)) return no_sandbox_file(path);
  auto plain = plain_path(std::string_view(path).substr(tasks.size()));
  if (!plain) return std::move(plain).error();
  // FRAMEWORK/TASK/sandbox/...
  const std::size_t task = std::min(plain->find('/'), plain->size());
  const std::size_t sandbox = std::min(plain->find('/', task + 1), plain->size());
  const std::size_t below = std::min(plain->find('/', sandbox + 1), plain->size());
  if (sandbox == plain->size()) return no_sandbox_file(path);
  const TaskKey key{FrameworkId(plain->substr(0, task)),
                    TaskId(plain->substr(task + 1, sandbox - task - 1))};
  Place place{.sandbox = sandbox_directory(agent_directory_, key), .below = {}, .task = key};
  if (!is_safe(key) || tasks + plain->substr(0, below) != place.sandbox)
    return no_sandbox_file(path);
  if (below < plain->size()) place.below = plain->substr(below + 1);
  return place;
}

Result<TaskKey> SandboxFiles::task_of(const std::string& path) const {
  const auto place = place_of(path);
  if (!place) return place.error();
  return place->task;
}

Result<OwnedFile> SandboxFiles::open(const Place& place, int flags) {
  const std::string path = place.sandbox + "/" + place.below;
  const OwnedFile root(::open(place.sandbox.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (!root) return no_sandbox_file(path);
  open_how how{};
  // A FIFO must not block.
  how.flags = static_cast<std::uint64_t>(flags | O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  how.resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS;
  const std::string below = place.below.empty() ? "." : place.below;
  OwnedFile file(with_file_access([&] {
    return static_cast<int>(::syscall(SYS_openat2, root.get(), below.c_str(), &how, sizeof how));
  }));
  if (file) return file;
  if (errno == ENOENT || errno == ENOTDIR || errno == ENXIO) return no_sandbox_file(path);
  return system_error("open " + path, errno);
}

Result<std::vector<SandboxFile>> SandboxFiles::list(const std::string& path) const {
  const auto place = place_of(path);
  if (!place) return place.error();
  auto directory = open(*place, O_DIRECTORY);
  if (!directory) return std::move(directory).error();
  const std::unique_ptr<DIR, int (*)(DIR*)> entries(::fdopendir(directory->get()), ::closedir);
  if (!entries) return system_error("read " + path, errno);
  const int descriptor = directory->release();  // `entries` closes it.
  const std::string prefix =
      place->sandbox + (place->below.empty() ? "" : "/" + place->below) + "/";
  std::vector<SandboxFile> files;
  while (const dirent* entry = ::readdir(entries.get())) {
    const std::string name = entry->d_name;
    struct stat status {};
    const auto examine = [&] {
      return ::fstatat(descriptor, entry->d_name, &status, AT_SYMLINK_NOFOLLOW) == 0;
    };
    const bool is_there = name != "." && name != ".." && (examine() || with_file_access(examine));
    if (is_there) files.push_back(describe_file(prefix + name, status));
  }
  std::ranges::sort(files, {}, &SandboxFile::path);
  return files;
}

Result<SandboxFilePart> SandboxFiles::read(const std::string& path, std::uint64_t offset,
                                           std::size_t size_max) const {
  const auto place = place_of(path);
  if (!place) return place.error();
  auto file = open(*place, 0);
  if (!file) return std::move(file).error();
  struct stat status {};
  if (::fstat(file->get(), &status) != 0) return system_error("read " + path, errno);
  if (!S_ISREG(status.st_mode)) {
    return Error{Errc::invalid_argument, path + " is no regular file"};
  }
  SandboxFilePart part{.offset = offset, .size = static_cast<std::uint64_t>(status.st_size)};
  if (place->below == "stdout" || place->below == "stderr") {
    // The file is only the newest part of the output, and the agent releases old output.
    const auto parts = open_parts(place->sandbox, place->below.c_str());
    if (!parts) return parts.error();
    if (!parts->empty()) part.size = parts->back().end();
    if (offset >= part.size) return part;
    auto log = read_log(place->sandbox, place->below.c_str(), offset, size_max);
    if (!log) return std::move(log).error();
    part.data = log->data.view();
    part.offset = log->offset;
    return part;
  }
  if (offset >= part.size) return part;
  part.data.resize(static_cast<std::size_t>(std::min<std::uint64_t>(size_max, part.size - offset)));
  const ssize_t read =
      ::pread(file->get(), part.data.data(), part.data.size(), static_cast<off_t>(offset));
  if (read < 0) return system_error("read " + path, errno);
  part.data.resize(static_cast<std::size_t>(read));
  return part;
}

std::vector<TaskKey> SandboxFiles::tasks() const {
  std::vector<TaskKey> keys;
  const std::string tasks = tasks_directory(agent_directory_);
  for (const std::string& framework : directories_in(tasks)) {
    for (const std::string& task : directories_in(tasks + "/" + framework)) {
      const TaskKey key{FrameworkId(framework), TaskId(task)};
      std::error_code ignored;
      const bool has_sandbox =
          std::filesystem::is_directory(sandbox_directory(agent_directory_, key), ignored);
      if (has_sandbox) keys.push_back(key);
    }
  }
  return keys;
}

}  // namespace cluster::agentlib
