// Stores a founder's note in the file `formation` of its directory.
#pragma once

#include <string>

#include "replog/forming/messages.hpp"

namespace cluster::forming {

// Returns an empty note if there is none. Fails with `corrupt` if the file is damaged.
Result<Note> read_note(const std::string& directory);

// The note is durable on return. After a crash, either the old or the new one exists.
Result<void> write_note(const std::string& directory, const Note&);

}  // namespace cluster::forming
