// Measures how the leader's CPU time for one change grows with the number of other objects.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace bench {

// `kind` is "services", "waiting" or "groups". Prints a line for each of the ascending `counts`.
void measure_growth(const std::string& directory, const std::string& kind, std::uint32_t agents,
                    const std::vector<std::uint32_t>& counts);

}  // namespace bench
