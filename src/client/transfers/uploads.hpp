// Packs the local files of a job (`TaskSettings::uploads`) for the masters. This blocks.
#pragma once

#include <string>
#include <vector>

#include "api/model/job.hpp"
#include "cluster/result.hpp"

namespace cluster::transfers {

// Reads the uploads that have no digest, sets their digests, and returns their chunks. Relative
// sources begin at `directory`. Fails with `too_large` beyond the limits of api/model/uploads.hpp.
Result<std::vector<Bytes>> pack_uploads(JobSpec&, const std::string& directory);

// Returns the chunks of the file stream that has just been written to this file in memory.
Result<std::vector<Bytes>> split_written(int file);

}  // namespace cluster::transfers
