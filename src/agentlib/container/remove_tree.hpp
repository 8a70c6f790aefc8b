// Deletes directories that tasks have written to.
#pragma once

#include <string>

namespace cluster::agentlib {

// Deletes `path` with everything in it, also directories whose permissions forbid it as long as
// they belong to this user or its subordinate ids. Never follows links. Returns false if something
// is left.
bool remove_tree(const std::string& path);

// Gives `path` and everything in it to a user. Never follows links. Returns 0 or an errno.
int give_tree(const std::string& path, unsigned user, unsigned group);

// Does so only for the files of root, and only if `path` is one. It changes `path` last, so the
// next call completes an interrupted one.
int give_files_of_root(const std::string& path, unsigned user, unsigned group);
// The same for the owner and the group `id_of_next_user`. Modes stay as they are.
int give_files_of_next_user(const std::string& path, unsigned user, unsigned group);

}  // namespace cluster::agentlib
