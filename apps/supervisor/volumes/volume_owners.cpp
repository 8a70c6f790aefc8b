#include "volumes/volume_owners.hpp"

#include <fcntl.h>
#include <linux/capability.h>
#include <linux/openat2.h>
#include <linux/securebits.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <utility>

#include "agentlib/container/ids.hpp"
#include "agentlib/container/subordinate_ids.hpp"
#include "agentlib/files/file_capabilities.hpp"
#include "agentlib/volumes/tar_listing.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/whole_file.hpp"
#include "volumes/volume_files.hpp"

using namespace cluster::agentlib;

namespace {

bool pass_on_file_capabilities() {
  __user_cap_header_struct header{.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
  __user_cap_data_struct data[2] = {};
  constexpr std::uint32_t wanted = ((2u << CAP_FSETID) - 1) | 1u << CAP_SETFCAP;
  data[0].effective = data[0].permitted = data[0].inheritable = wanted;
  if (::syscall(SYS_capset, &header, data) != 0) return false;
  for (int one = CAP_CHOWN; one <= CAP_SETFCAP; ++one) {
    if ((wanted >> one & 1) != 0 && ::prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, one, 0, 0) != 0)
      return false;
  }
  return true;
}

std::uint32_t arriving_id(const std::vector<IdRange>& available, std::uint32_t id) {
  const bool is_subordinate =
      id > root_image_ids.outside && has_id(available, id - root_image_ids.outside);
  return is_subordinate ? id : available.front().outside;
}

// Calls `change`, which clears the capabilities of this regular file, and sets them again.
bool keep_capabilities(const std::string& path, const std::function<bool()>& change) {
  char value[sizeof(vfs_ns_cap_data)];
  const ssize_t size = ::getxattr(path.c_str(), capabilities_attribute, value, sizeof value);
  return change() && (size <= 0 || ::setxattr(path.c_str(), capabilities_attribute, value,
                                              static_cast<std::size_t>(size), 0) == 0);
}

bool set_listed_owner(int root, const ListedFile& listed) {
  const uid_t user = arriving_id(subordinate_ids().users, listed.user);
  const gid_t group = arriving_id(subordinate_ids().groups, listed.group);
  if (user == ::geteuid() && group == ::getegid()) return true;
  open_how how{};
  how.flags = O_PATH | O_NOFOLLOW | O_CLOEXEC;
  how.resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS;
  const OwnedFile file(
      static_cast<int>(::syscall(SYS_openat2, root, listed.path.c_str(), &how, sizeof how)));
  struct stat info {};
  if (!file || ::fstat(file.get(), &info) != 0) return false;
  const std::string path = "/proc/self/fd/" + std::to_string(file.get());
  const auto give = [&] { return ::fchownat(file.get(), "", user, group, AT_EMPTY_PATH) == 0; };
  if (!(S_ISREG(info.st_mode) ? keep_capabilities(path, give) : give())) return false;
  // A new owner clears these bits.
  if (!S_ISREG(info.st_mode) || (info.st_mode & (S_ISUID | S_ISGID)) == 0) return true;
  return ::chmod(path.c_str(), info.st_mode & ALLPERMS) == 0;
}

}  // namespace

void enter_portable_ids() {
  static bool has_entered = false;
  if (!has_subordinate_ids() || std::exchange(has_entered, true)) return;
  if (::setns(subordinate_ids().portable_namespace, CLONE_NEWUSER) != 0 ||
      ::prctl(PR_SET_SECUREBITS, SECBIT_NO_SETUID_FIXUP) != 0 || !pass_on_file_capabilities()) {
    ::_exit(copy_failed("use the subordinate ids of the agent's user"));
  }
}

bool add_tar_owner_options(const std::string& volume, std::vector<std::string>& options) {
  if (::geteuid() == 0) return true;
  struct stat info {};
  if (::stat(volume.c_str(), &info) != 0) return false;
  const auto add = [&](const char* option, std::uint32_t own) {
    const int map = ::memfd_create("owners", 0);  // tar inherits it.
    options.push_back(option + std::to_string(map));
    return map >= 0 && write_all(map, "+" + std::to_string(own) + " :" +
                                          std::to_string(portable_own_id(info.st_uid)) + "\n") == 0;
  };
  return add("--owner-map=/proc/self/fd/", ::geteuid()) &&
         add("--group-map=/proc/self/fd/", ::getegid());
}

bool set_listed_owners(const std::string& directory, const std::string& index) {
  if (!has_subordinate_ids()) return true;
  const OwnedFile root(::open(directory.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  FILE* const lines = root ? std::fopen(index.c_str(), "re") : nullptr;
  if (lines == nullptr) return false;
  char* line = nullptr;
  std::size_t capacity = 0;
  int error = 0;
  while (error == 0 && ::getline(&line, &capacity, lines) > 0) {
    const auto listed = parse_tar_listing(line);
    if (listed && !set_listed_owner(root.get(), *listed)) error = errno;
  }
  if (std::ferror(lines) != 0) error = EIO;
  std::free(line);
  std::fclose(lines);
  errno = error;
  return error == 0;
}
