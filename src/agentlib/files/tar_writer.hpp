// Makes the parts of a tar archive in GNU's format. The supervisor uses this too.
#pragma once

#include <cstdint>
#include <string>

#include "agentlib/files/tar_entry.hpp"

namespace cluster::agentlib {

// `type` is tar's flag, such as '0' for a file. It replaces the entry's `kind`.
std::string tar_header(char type, const TarEntry&);
std::string tar_padding(std::uint64_t size);  // It follows contents of this size.
std::string tar_end();

}  // namespace cluster::agentlib
