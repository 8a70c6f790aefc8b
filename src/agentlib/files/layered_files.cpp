#include "agentlib/files/layered_files.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <climits>

#include "base/files/owned_file.hpp"
#include "base/files/whiteout.hpp"

namespace cluster::agentlib {

namespace {

constexpr int followed_links_max = 40;  // Like the kernel.

std::string read_link(const std::string& path) {
  char target[PATH_MAX];
  const ssize_t size = ::readlink(path.c_str(), target, sizeof target);
  return size <= 0 ? std::string() : std::string(target, static_cast<std::size_t>(size));
}

// Takes the first part of a path away: "etc" of "/etc/passwd". Empty: there is none left.
std::string take_part(std::string& path) {
  const std::size_t begin = std::min(path.find_first_not_of('/'), path.size());
  const std::size_t end = std::min(path.find('/', begin), path.size());
  std::string part = path.substr(begin, end - begin);
  path.erase(0, end);
  return part;
}

}  // namespace

LayeredFiles::LayeredFiles(const std::vector<std::string>& layers)
    : roots_(layers.rbegin(), layers.rend()) {}

LayeredFiles::Found LayeredFiles::look_up(const std::vector<std::string>& directory,
                                          std::string_view name, bool looks_behind) {
  Found found;
  for (const std::string& place : directory) {
    std::string path = place + "/" + std::string(name);
    struct stat info {};
    if (::lstat(path.c_str(), &info) != 0) continue;
    const bool is_directory = S_ISDIR(info.st_mode);
    if (is_whiteout(info) || (!is_directory && !found.places.empty())) break;
    const bool hides_others = !is_directory || (!looks_behind && is_opaque(path));
    if (found.places.empty()) found.info = info;
    found.places.push_back(std::move(path));
    if (hides_others) break;
  }
  return found;
}

LayeredFiles::Found LayeredFiles::find(std::string path, bool looks_behind) const {
  std::vector<Found> trail(1);  // The directories from the root to the present one.
  trail[0].places = roots_;
  trail[0].info.st_mode = S_IFDIR;
  int links = 0;
  for (std::string part = take_part(path); !part.empty(); part = take_part(path)) {
    if (part == ".") continue;
    if (part == "..") {
      if (trail.size() > 1) trail.pop_back();
      continue;
    }
    const bool is_last = path.find_first_not_of('/') == std::string::npos;
    Found next = look_up(trail.back().places, part, looks_behind && is_last);
    if (next.places.empty()) return {};
    if (S_ISLNK(next.info.st_mode)) {
      const std::string target = read_link(next.places[0]);
      if (target.empty() || ++links > followed_links_max) return {};
      if (target.front() == '/') trail.resize(1);
      path = target + "/" + path;
    } else if (S_ISDIR(next.info.st_mode)) {
      trail.push_back(std::move(next));
    } else {
      return is_last ? next : Found{};
    }
  }
  return std::move(trail.back());
}

std::vector<std::string> LayeredFiles::find_directory(std::string_view path) const {
  Found found = find(std::string(path), false);
  return S_ISDIR(found.info.st_mode) ? std::move(found.places) : std::vector<std::string>();
}

std::vector<std::string> LayeredFiles::find_described(std::string_view path) const {
  Found found = find(std::string(path), true);
  return S_ISDIR(found.info.st_mode) ? std::move(found.places) : std::vector<std::string>();
}

std::optional<std::string> LayeredFiles::read(std::string_view path, std::size_t size_max) const {
  const Found found = find(std::string(path), false);
  if (!S_ISREG(found.info.st_mode)) return std::nullopt;
  const OwnedFile file(::open(found.places[0].c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
  if (!file) return std::nullopt;
  std::string text(std::min(static_cast<std::size_t>(found.info.st_size), size_max), '\0');
  std::size_t filled = 0;
  while (filled < text.size()) {
    const ssize_t count = ::read(file.get(), text.data() + filled, text.size() - filled);
    if (count <= 0) break;
    filled += static_cast<std::size_t>(count);
  }
  text.resize(filled);
  return text;
}

}  // namespace cluster::agentlib
