#include "agentlib/preparation/host_mounts.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

#include "agentlib/files/host_file.hpp"
#include "base/files/owned_file.hpp"
#include "cluster/project_names.hpp"

namespace cluster::agentlib {
namespace {

// Each directory is opened from the one before it, so nobody can put a symlink in between.
Result<void> create_host_directory(const std::filesystem::path& path) {
  OwnedFile at(::open("/", O_PATH | O_DIRECTORY | O_CLOEXEC));
  for (const auto& name : path.relative_path()) {
    if (::mkdirat(at.get(), name.c_str(), 0755) != 0 && errno != EEXIST) break;
    at = OwnedFile(::openat(at.get(), name.c_str(), O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    if (!at) break;
    errno = 0;
  }
  if (errno == 0) return {};
  // This is no failure of the agent's own disk.
  return Error{Errc::permission, system_error("create " + path.string(), errno).context};
}

}  // namespace

Result<std::string> find_host_mount(const VolumeMount& mount,
                                    const std::vector<std::string>& host_paths,
                                    const std::string& directory, const HostPathUser& user) {
  std::vector<std::string> allowed;
  if (is_project_name(user.project)) allowed = granted_host_paths(directory, user);
  for (const std::string& path : paths_granted_to_job(directory, user)) allowed.push_back(path);
  for (const std::string& path : unmarked_host_paths(host_paths))
    allowed.push_back(real_host_path(path));
  const std::string wanted = real_host_path(mount.source);
  if (mount.read_only && is_project_name(user.project)) {
    // A reader may not create directories below its path.
    const bool exists = ::access(wanted.c_str(), F_OK) == 0;
    for (const std::string& path : readable_host_paths(directory, user)) {
      if (exists || path == wanted) allowed.push_back(path);
    }
  }
  if (mount.create && is_within_paths(wanted, allowed) && ::access(wanted.c_str(), F_OK) != 0) {
    if (auto created = create_host_directory(wanted); !created) return created.error();
  }
  auto real = find_allowed(mount.source, {"/"});
  if (!real && !mount.create) return real;
  if (!is_within_paths(real ? *real : wanted, allowed)) return not_allowed(mount.source);
  return real;
}

}  // namespace cluster::agentlib
