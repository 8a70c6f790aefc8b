#include "agentlib/network/router_handle.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "agentlib/process/process_mark.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::string_view announcement_prefix = "router-holder.";

bool is_network_link(const std::string& path, const std::string& inode) {
  char target[64] = {};
  return ::readlink(path.c_str(), target, sizeof target - 1) > 0 && target == "net:[" + inode + "]";
}

}  // namespace

std::string router_site(const std::string& directory) {
  struct stat place {};
  ::stat(directory.c_str(), &place);
  return boot_id() + "-" + std::to_string(place.st_dev) + "-" + std::to_string(place.st_ino);
}

std::unique_ptr<RouterHandle> RouterHandle::find(const std::string& directory) {
  DIR* entries = ::opendir(directory.c_str());
  if (entries == nullptr) return nullptr;
  const std::string site = router_site(directory) + "-";
  std::unique_ptr<RouterHandle> found;
  for (const dirent* entry = nullptr; !found && (entry = ::readdir(entries)) != nullptr;) {
    std::string_view rest = entry->d_name;
    if (!rest.starts_with(announcement_prefix)) continue;
    rest.remove_prefix(announcement_prefix.size());
    std::string name, inode, process, file;
    for (std::string* part : {&name, &inode, &process, &file}) {
      *part = rest.substr(0, rest.find('.'));
      rest.remove_prefix(std::min(part->size() + 1, rest.size()));
    }
    const std::string path = "/proc/" + process + "/fd/" + file;
    if (!name.starts_with(site) || !is_network_link(path, inode)) {
      ::unlinkat(::dirfd(entries), entry->d_name, 0);
      continue;
    }
    // The holder may have reused its descriptor meanwhile.
    OwnedFile network(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC));
    if (is_network_link("/proc/self/fd/" + std::to_string(network.get()), inode)) {
      found = std::make_unique<RouterHandle>(directory, std::move(name), std::move(network));
    }
  }
  ::closedir(entries);
  return found;
}

RouterHandle::RouterHandle(const std::string& directory, std::string name, OwnedFile network)
    : name_(std::move(name)), network_(std::move(network)) {
  struct stat space {};
  ::fstat(network_.get(), &space);
  std::string file = directory + "/" + std::string(announcement_prefix) + name_ + "." +
                     std::to_string(space.st_ino) + "." + std::to_string(::getpid()) + "." +
                     std::to_string(network_.get());
  if (OwnedFile(::open(file.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600)))
    announcement_ = std::move(file);
}

RouterHandle::~RouterHandle() { ::unlink(announcement_.c_str()); }

std::string RouterHandle::path() const {
  return "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(network_.get());
}

}  // namespace cluster::agentlib
