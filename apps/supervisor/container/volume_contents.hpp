// Prepares the files of a volume when a container starts. Other tasks may change them at the same
// time, so no symbolic link is followed out of the volume.
#pragma once

#include <sys/types.h>

#include <string>

// Opens a path below the directory `volume` with O_PATH. Missing directories are created with the
// volume's owner and mode. Returns -1 and sets errno on failure; EXDEV means that it leads out.
int open_sub_path(int volume, const std::string& path);

// Lets the group read and write all files of the volume, and makes new files belong to it. Does
// nothing if the top directory is in that state already. Skips files that cannot be changed.
void share_with_group(int volume, gid_t group);
