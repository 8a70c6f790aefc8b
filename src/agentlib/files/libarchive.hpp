// The functions of libarchive that we call. It is loaded on first use, because it brings a dozen
// other libraries, which would slow the start of every command (ADR 0070).
#pragma once

#include <archive.h>
#include <archive_entry.h>

#include "cluster/result.hpp"

namespace cluster::agentlib {

struct Libarchive {
  // Fails with `unsupported` if it is not installed. A later call tries again.
  static Result<Libarchive> load();

  decltype(&::archive_read_new) read_new = nullptr;
  decltype(&::archive_read_set_format) read_set_format = nullptr;
  decltype(&::archive_read_open) read_open = nullptr;
  decltype(&::archive_read_next_header) read_next_header = nullptr;
  decltype(&::archive_read_data_block) read_data_block = nullptr;
  decltype(&::archive_read_free) read_free = nullptr;
  decltype(&::archive_filter_bytes) filter_bytes = nullptr;
  decltype(&::archive_error_string) error_string = nullptr;
  decltype(&::archive_entry_pathname) entry_pathname = nullptr;
  decltype(&::archive_entry_hardlink) entry_hardlink = nullptr;
  decltype(&::archive_entry_symlink) entry_symlink = nullptr;
  decltype(&::archive_entry_mode) entry_mode = nullptr;
  decltype(&::archive_entry_size) entry_size = nullptr;
  decltype(&::archive_entry_uid) entry_uid = nullptr;
  decltype(&::archive_entry_gid) entry_gid = nullptr;
  decltype(&::archive_entry_mtime) entry_mtime = nullptr;
  decltype(&::archive_entry_rdev) entry_rdev = nullptr;
  decltype(&::archive_entry_xattr_reset) entry_xattr_reset = nullptr;
  decltype(&::archive_entry_xattr_next) entry_xattr_next = nullptr;
};

}  // namespace cluster::agentlib
