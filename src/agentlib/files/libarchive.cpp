#include "agentlib/files/libarchive.hpp"

#include <dlfcn.h>

#include <type_traits>

namespace cluster::agentlib {

Result<Libarchive> Libarchive::load() {
  void* const library = ::dlopen("libarchive.so.13", RTLD_NOW | RTLD_LOCAL);
  const auto find = [library](auto& function, const char* name) {
    function =
        reinterpret_cast<std::remove_reference_t<decltype(function)>>(::dlsym(library, name));
    return function != nullptr;
  };
  Libarchive all;
  const bool is_complete =
      library != nullptr && find(all.read_new, "archive_read_new") &&
      find(all.read_set_format, "archive_read_set_format") &&
      find(all.read_open, "archive_read_open") &&
      find(all.read_next_header, "archive_read_next_header") &&
      find(all.read_data_block, "archive_read_data_block") &&
      find(all.read_free, "archive_read_free") && find(all.filter_bytes, "archive_filter_bytes") &&
      find(all.error_string, "archive_error_string") &&
      find(all.entry_pathname, "archive_entry_pathname") &&
      find(all.entry_hardlink, "archive_entry_hardlink") &&
      find(all.entry_symlink, "archive_entry_symlink") &&
      find(all.entry_mode, "archive_entry_mode") && find(all.entry_size, "archive_entry_size") &&
      find(all.entry_uid, "archive_entry_uid") && find(all.entry_gid, "archive_entry_gid") &&
      find(all.entry_mtime, "archive_entry_mtime") && find(all.entry_rdev, "archive_entry_rdev") &&
      find(all.entry_xattr_reset, "archive_entry_xattr_reset") &&
      find(all.entry_xattr_next, "archive_entry_xattr_next");
  if (is_complete) return all;
  return Error{Errc::unsupported, "libarchive.so.13 is not installed (package libarchive-tools)"};
}

}  // namespace cluster::agentlib
