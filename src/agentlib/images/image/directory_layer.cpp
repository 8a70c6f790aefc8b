#include "agentlib/images/image/directory_layer.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <map>

#include "agentlib/files/file_access.hpp"
#include "agentlib/files/layered_files.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/record_fields.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {

namespace {

constexpr const char* implied_file = "implied";
constexpr mode_t mode_bits = 07777;

std::string parent_of(const std::string& path) {
  const std::size_t slash = path.rfind('/');
  return slash == std::string::npos ? std::string() : path.substr(0, slash);
}

class DirectoryLayer {
 public:
  DirectoryLayer(const std::vector<std::string>& layers, std::string to)
      : files_(layers), to_(std::move(to)) {
    for (const std::string& layer : layers) {
      const std::string text =
          read_file(parent_of(layer) + "/" + implied_file).value_or(std::string());
      FieldReader fields(text);
      for (std::string_view key, path; fields.next(key, path);) {
        implied_.emplace(layer + "/" + std::string(path), path);
      }
    }
  }

  Result<bool> make() {
    std::set<std::string> paths;
    for (const auto& [place, path] : implied_) paths.insert(path);
    for (const std::string& path : paths) {
      const std::vector<std::string> places = files_.find_described(path);
      if (places.empty()) continue;
      // The image may have something else at this path, such as a link to another directory.
      const auto highest = implied_.find(places[0]);
      if (highest == implied_.end() || highest->second != path) continue;
      const struct stat right = description_of(places);
      struct stat shown {};
      if (::lstat(places[0].c_str(), &shown) != 0 || is_same(right, shown)) continue;
      if (auto made = make_path(path); !made) return std::move(made).error();
    }
    return is_made_;
  }

 private:
  static bool is_same(const struct stat& a, const struct stat& b) {
    return a.st_uid == b.st_uid && a.st_gid == b.st_gid &&
           (a.st_mode & mode_bits) == (b.st_mode & mode_bits);
  }

  // The highest layer that describes the directory counts; if there is none, it is an ordinary one.
  struct stat description_of(const std::vector<std::string>& places) const {
    const auto described = std::ranges::find_if(
        places, [&](const std::string& place) { return !implied_.contains(place); });
    struct stat info {};
    ::lstat((described == places.end() ? places[0] : *described).c_str(), &info);
    return info;
  }

  Result<void> make_path(const std::string& path) {
    if (!path.empty()) {
      if (auto made = make_path(parent_of(path)); !made) return made;
    }
    const std::string directory = path.empty() ? to_ : to_ + "/" + path;
    if (::mkdir(directory.c_str(), 0700) != 0) {
      return errno == EEXIST ? Result<void>() : system_error("create " + directory, errno);
    }
    is_made_ = true;
    const struct stat info = description_of(files_.find_described(path));
    if ((can_set_owners() && ::lchown(directory.c_str(), info.st_uid, info.st_gid) != 0) ||
        ::chmod(directory.c_str(), info.st_mode & mode_bits) != 0) {
      return system_error("set the owner of " + directory, errno);
    }
    return {};
  }

  const LayeredFiles files_;
  const std::string to_;
  std::map<std::string, std::string> implied_;  // From the place in a layer to the path.
  bool is_made_ = false;
};

}  // namespace

Result<void> write_implied(const std::string& layer, const std::set<std::string>& directories) {
  if (directories.empty()) return {};
  std::string text;
  for (const std::string& path : directories) put_field(text, "directory", path);
  const int code = write_file(parent_of(layer), implied_file, text, {});
  return code == 0 ? Result<void>() : system_error("write to " + parent_of(layer), code);
}

Result<bool> make_directory_layer(const std::vector<std::string>& layers, const std::string& to) {
  return with_file_access([&] { return DirectoryLayer(layers, to).make(); });
}

}  // namespace cluster::agentlib
