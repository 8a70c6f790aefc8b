// Replaces a file only when its new content is complete. Until then that content has no name, so a
// process that fails or is killed leaves nothing behind.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <string>

namespace cluster::agentlib {

// Opens a file without a name in `directory`, with the owner of `old`. Returns -1 if `old` is empty
// or must be written in place: it has further names, is mounted, or no such file can be made.
int open_replacement(int directory, int old);

// Gives such a file the name of the old one. Returns 0 or an errno.
int put_in_place(int directory, const std::string& name, int replacement);

}  // namespace cluster::agentlib
