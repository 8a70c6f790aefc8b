// Reads small files that configure connections and keys. They are read again while the process
// runs, when an operator has replaced them.
#pragma once

#include <cstddef>
#include <string>

#include "cluster/result.hpp"

namespace cluster::net {

// Returns the error for the current errno: "cannot read PATH: Permission denied".
Error cannot_read(const std::string& path);

// Returns the text in UTF-8, whatever encoding the editor used. Text in an unknown encoding is
// returned as it is, because only comments in it may be more than ASCII. Fails with `too_large` for
// more than a mebibyte.
Result<std::string> read_file(const std::string& path);

}  // namespace cluster::net
