#include "base/files/whole_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>

namespace cluster::agentlib {

namespace {

int sync_directory(const std::string& directory) {
  int file = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (file < 0) return errno;
  int error = ::fsync(file) == 0 ? 0 : errno;
  ::close(file);
  return error;
}

// Gives `draft` the name `path`, unless that exists. Returns 0 or an errno; the draft may remain.
int rename_exclusively(const std::string& draft, const std::string& path) {
  if (::renameat2(AT_FDCWD, draft.c_str(), AT_FDCWD, path.c_str(), RENAME_NOREPLACE) == 0) return 0;
  if (errno != EINVAL && errno != ENOSYS) return errno;
  // Not every file system can do this.
  if (::link(draft.c_str(), path.c_str()) != 0) return errno;
  ::unlink(draft.c_str());
  return 0;
}

}  // namespace

int write_all(int file, std::string_view content) {
  while (!content.empty()) {
    ssize_t n = ::write(file, content.data(), content.size());
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return errno;
    content.remove_prefix(static_cast<std::size_t>(n));
  }
  return 0;
}

std::optional<std::string> read_file(const std::string& path, std::size_t size_max) {
  int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return std::nullopt;
  auto content = read_rest(file, size_max);
  ::close(file);
  return content;
}

std::optional<std::string> read_rest(int file, std::size_t size_max) {
  std::string content;
  char buffer[16384];
  ssize_t n = 0;
  while ((n = ::read(file, buffer, sizeof buffer)) != 0) {
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) break;
    content.append(buffer, static_cast<std::size_t>(n));
    if (content.size() > size_max) break;
  }
  if (n < 0 || content.size() > size_max) return std::nullopt;
  return content;
}

int write_file(const std::string& directory, const std::string& name, std::string_view content,
               WriteMode mode) {
  std::string path = directory + "/" + name;
  // The name contains the writer's pid, because a supervisor and an agent may try to create the
  // same file.
  std::string draft = path + "." + std::to_string(::getpid()) + ".draft";
  int file = ::open(draft.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
  int error = file < 0 ? errno : write_all(file, content);
  if (error == 0 && mode.durable && ::fsync(file) != 0) error = errno;
  if (file >= 0 && ::close(file) != 0 && error == 0) error = errno;
  if (error == 0) {
    if (mode.exclusive) {
      error = rename_exclusively(draft, path);
    } else if (::rename(draft.c_str(), path.c_str()) != 0) {
      error = errno;
    }
  }
  if (error != 0) ::unlink(draft.c_str());
  // An agent that restarts on a full disk writes many files that it already has.
  const bool is_full = error == ENOSPC || error == EDQUOT;
  if (is_full && !mode.durable && !mode.exclusive && read_file(path, content.size()) == content)
    return 0;
  if (error == 0 && mode.durable) error = sync_directory(directory);
  return error;
}

}  // namespace cluster::agentlib
