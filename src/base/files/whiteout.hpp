// How a layer says that files of the layers below it are gone: in archives of images, and for
// overlayfs.
#pragma once

#include <sys/stat.h>

#include <string>
#include <string_view>

#include "cluster/result.hpp"

namespace cluster::agentlib {

inline constexpr std::string_view whiteout_prefix = ".wh.";
inline constexpr std::string_view opaque_marker = ".wh..wh..opq";

// True if the file hides the file with its name in all lower layers.
bool is_whiteout(const struct stat& info);

// Hides everything that lower layers have in the directory `name` of `parent`.
Result<void> make_opaque(int parent, const std::string& name);
bool is_opaque(const std::string& directory);
// False if overlayfs could not read the mark on this file system. Marks `directory` as not opaque.
bool can_mark_opaque(const std::string& directory);

}  // namespace cluster::agentlib
