#include "agentlib/files/host_file.hpp"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>

namespace cluster::agentlib {

namespace {

Result<std::string> without_links(const std::string& path) {
  if (!path.starts_with('/')) {
    return Error{Errc::invalid_argument,
                 "\"" + path + "\" is a path on the agent's machine and must begin with /"};
  }
  std::error_code error;
  std::string real = std::filesystem::canonical(path, error).string();
  if (error) {
    return Error{error == std::errc::no_such_file_or_directory ? Errc::not_found : Errc::failed,
                 path + " on the agent's machine: " + error.message()};
  }
  return real;
}

bool is_below(const std::string& path, const std::vector<std::string>& allowed) {
  for (const std::string& one : allowed) {
    std::error_code error;
    const std::string real = std::filesystem::canonical(one, error).string();
    if (error) continue;
    if (real == "/" || path == real || path.starts_with(real + "/")) return true;
  }
  return false;
}

// `right` is S_IROTH or S_IXOTH.
bool permits(const struct stat& file, const TaskUser& user, mode_t right) {
  const bool is_member =
      file.st_gid == user.group || std::ranges::count(user.more_groups, file.st_gid) > 0;
  const int shift = file.st_uid == user.user ? 6 : is_member ? 3 : 0;
  return user.user == 0 || (file.st_mode >> shift & right) != 0;
}

// Goes by the contents, so that it also finds other agents of this machine, and bind mounts. The
// owners must agree, because anybody could create these names in /tmp.
bool is_agent_directory(int directory, const struct stat& info) {
  const auto has = [&](const char* name) {
    struct stat entry {};
    return ::fstatat(directory, name, &entry, 0) == 0 &&
           (entry.st_uid == info.st_uid || entry.st_uid == ::geteuid());
  };
  return has("lock") && has("checkpoint/data.mdb");
}

bool is_process_directory(int directory) {
  struct statfs system {};
  return ::fstatfs(directory, &system) == 0 && system.f_type == PROC_SUPER_MAGIC &&
         ::faccessat(directory, "environ", F_OK, 0) == 0;
}

Error not_readable(const std::string& path, const TaskUser& reader) {
  return {Errc::permission, "the task's user (id " + std::to_string(reader.user) +
                                " on the agent's machine) may not read " + path};
}

}  // namespace

Error not_allowed(const std::string& path) {
  return {Errc::permission,
          "the agent's operator does not allow tasks to use " + path +
              "; allow it with `cluster up --host-path " + path +
              "` on a local cluster, and otherwise with `cluster agent --host-path DIR`"};
}

Result<std::string> find_allowed(const std::string& path, const std::vector<std::string>& allowed) {
  auto real = without_links(path);
  if (real && !is_below(*real, allowed)) return not_allowed(path);
  return real;
}

Result<OwnedFile> open_host_file(const std::string& path, const std::vector<std::string>& allowed,
                                 const TaskUser& reader) {
  auto real = without_links(path);
  if (!real) return std::move(real).error();
  const bool is_free = ::geteuid() != 0 || is_below(*real, allowed);
  // Each directory is opened from the one before it, so nobody can put a link in between.
  OwnedFile at(::open("/", O_PATH | O_DIRECTORY | O_CLOEXEC));
  for (std::size_t begin = 1; begin < real->size();) {
    const std::size_t end = std::min(real->find('/', begin), real->size());
    struct stat info {};
    if (::fstat(at.get(), &info) != 0) return system_error("read " + path, errno);
    if (is_agent_directory(at.get(), info)) {
      return Error{
          Errc::permission,
          path + " is in the directory of an agent; pass files on with `outputs` or a volume"};
    }
    if (is_process_directory(at.get()))
      return Error{Errc::permission, path + " belongs to a process of the agent's machine"};
    if (!is_free && (info.st_mode & S_IXOTH) == 0) return not_allowed(path);
    if (!permits(info, reader, S_IXOTH) && (!is_free || is_below(real->substr(0, begin), allowed)))
      return not_readable(path, reader);
    at = OwnedFile(::openat(at.get(), real->substr(begin, end - begin).c_str(),
                            O_PATH | O_NOFOLLOW | O_CLOEXEC));
    if (!at) return system_error("open " + path, errno);
    begin = end + 1;
  }
  struct stat info {};
  if (::fstat(at.get(), &info) != 0) return system_error("read " + path, errno);
  if (!is_free && (info.st_mode & S_IROTH) == 0) return not_allowed(path);
  if (!permits(info, reader, S_IROTH)) return not_readable(path, reader);
  if (!S_ISREG(info.st_mode) && !S_ISDIR(info.st_mode)) {
    return Error{Errc::invalid_argument, path + " is neither a file nor a directory"};
  }
  OwnedFile file(
      ::open(("/proc/self/fd/" + std::to_string(at.get())).c_str(), O_RDONLY | O_CLOEXEC));
  if (!file) return system_error("open " + path, errno);
  return file;
}

}  // namespace cluster::agentlib
