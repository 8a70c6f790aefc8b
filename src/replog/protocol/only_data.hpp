// Extracts what applications see of a log's entries: their own data, as it was appended.
#pragma once

#include <vector>

#include "cluster/log.hpp"
#include "replog/protocol/types.hpp"

namespace cluster::replog {

// Both fail with `corrupt` if compressed data is damaged.
Result<Bytes> appended_data(Value);
Result<std::vector<Entry>> only_data(std::vector<LogEntry> entries);

}  // namespace cluster::replog
