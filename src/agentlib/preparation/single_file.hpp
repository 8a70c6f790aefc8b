// Unpacks a download that is one compressed file and no archive: "words.gz" becomes "words".
#pragma once

#include <cstdint>
#include <stop_token>
#include <string>
#include <string_view>

#include "base/files/confined_directory.hpp"
#include "cluster/task_settings.hpp"

namespace cluster::agentlib {

// True for names such as "words.gz", unless the file is a tar archive nevertheless.
bool is_single_file(std::string_view name, const OwnedFile& file, const std::stop_token& cancel);

// Writes the contents beside `path`, without its ending. `download` says whether they can be
// executed, and whether `path` itself is written, too. Fails if they have more than `bytes_max`.
Result<void> unpack_single_file(const OwnedFile& file, ConfinedDirectory& root,
                                const std::string& path, const Download& download,
                                std::uint64_t bytes_max, const std::stop_token& cancel);

}  // namespace cluster::agentlib
