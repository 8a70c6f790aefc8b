// The cells that the tables of several subjects have in common.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "cluster/listing.hpp"
#include "cluster/text.hpp"

namespace cluster::operators {

inline Cell number_cell(std::uint64_t number) {
  return Cell::number(static_cast<std::int64_t>(number));
}

// JSON has the time, and the table its age.
inline Cell time_cell(WallTime at, WallTime now) {
  return {utc_text(at), age_text(std::max(now, at) - at)};
}

inline std::string joined(const std::vector<std::string>& names) {
  std::string text;
  for (const std::string& name : names) text += (text.empty() ? "" : ",") + name;
  return text;
}

}  // namespace cluster::operators
