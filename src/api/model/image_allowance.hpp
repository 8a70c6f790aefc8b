// The leader's answer when an agent asks how many unused built images a caller may store there.
#pragma once

#include <cstdint>
#include <string>

namespace cluster {

struct ImageAllowance {
  std::string team{};  // Empty: there is no limit.
  std::uint64_t bytes = 0;
  friend bool operator==(const ImageAllowance&, const ImageAllowance&) = default;
};

}  // namespace cluster
