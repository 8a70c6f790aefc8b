// Bounds the number of a journal's open files, however many segments it has.
#pragma once

#include <memory>

#include "replog/journal/journal_files.hpp"

namespace cluster::replog::journal {

inline constexpr std::size_t open_files_max = 8;

// Returns a folder that closes the least recently used files, and reopens them by name on demand.
// So calls on a renamed or removed file may fail. The file of the last durable write stays open,
// and so do files with unsynced changes, because closing could hide a write error.
std::unique_ptr<Folder> bound_open_files(std::unique_ptr<Folder>);

}  // namespace cluster::replog::journal
