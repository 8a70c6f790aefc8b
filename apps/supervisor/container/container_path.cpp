#include "container/container_path.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>

namespace {

constexpr int links_max = 40;  // Like the kernel.

bool create(const std::string& path, PathKind kind) {
  if (kind == PathKind::directory) return ::mkdir(path.c_str(), 0755) == 0;
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
  if (file < 0) return false;
  ::close(file);
  return true;
}

}  // namespace

std::optional<std::string> find_place(const std::string& path, PathKind kind, bool creates) {
  std::string found;  // Has no links.
  std::string rest = path;
  for (int links = 0;;) {
    const std::size_t begin = rest.find_first_not_of('/');
    if (begin == rest.npos) return found.empty() ? "/" : found;
    const std::size_t end = std::min(rest.find('/', begin), rest.size());
    const std::string name = rest.substr(begin, end - begin);
    rest.erase(0, end);
    if (name == ".") continue;
    if (name == "..") {
      found.resize(found.empty() ? 0 : found.rfind('/'));
      continue;
    }
    const std::string next = found + "/" + name;
    char target[PATH_MAX];
    const ssize_t size = ::readlink(next.c_str(), target, sizeof target);
    if (size > 0) {
      if (++links > links_max) {
        errno = ELOOP;
        return std::nullopt;
      }
      if (target[0] == '/') found.clear();
      rest.insert(0, std::string(target, static_cast<std::size_t>(size)) + "/");
      continue;
    }
    if (errno == ENOENT && creates) {
      const bool is_last = rest.find_first_not_of('/') == rest.npos;
      if (!create(next, is_last ? kind : PathKind::directory)) return std::nullopt;
    } else if (errno != EINVAL) {  // Which means that it is no link.
      return std::nullopt;
    }
    found = next;
  }
}
