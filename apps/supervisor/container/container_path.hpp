// Finds places in the root file system of a container, which an image may have filled with
// anything.
#pragma once

#include <optional>
#include <string>

enum class PathKind { directory, file };

// Returns `path` without links, below this process's root. With `creates`, parts that are missing
// are created, also where a link leads to nothing, as /etc/resolv.conf does in many images. Links
// of /proc to open files are read as text, so they do not lead out. Returns none and sets errno if
// there is no such place.
std::optional<std::string> find_place(const std::string& path, PathKind kind, bool creates);
