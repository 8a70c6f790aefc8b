// Makes an upload (api/model/uploads.hpp) of a file that is in memory.
#pragma once

#include <vector>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::transfers {

// Returns the chunks, which depend only on the arguments. The job's `Upload` names the file.
Result<std::vector<Bytes>> pack_file(ByteView contents, bool is_executable);

}  // namespace cluster::transfers
