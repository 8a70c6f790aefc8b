// Keeps the owners of files in the archives and moves of a rootless agent. Subordinate ids travel
// with the numbers that a root agent uses. All other ids arrive as those of the agent's user.
#pragma once

#include <string>
#include <vector>

// Lets this process and its programs use all files of tasks, with the numbers above. It can signal
// no task afterwards. Does nothing without subordinate ids; exits on failure.
void enter_portable_ids();

// Lets `tar --create` write `portable_own_id` for the agent's user. Returns false with errno.
bool add_tar_owner_options(const std::string& volume, std::vector<std::string>& options);

// Sets the owners that `tar -vv --quoting-style=c` has listed in the file `index`. tar itself fails
// on an id that it cannot set. Returns false with errno.
bool set_listed_owners(const std::string& directory, const std::string& index);
