// How long the calls of each function take, which decides how many of them travel together.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <unordered_map>

#include "cluster/types.hpp"

namespace cluster::functions {

class MeanTimes {
 public:
  void add(const std::string& function, Duration took) {
    if (means_.size() > functions_max) means_.clear();
    took = std::max(took, Duration(1));
    Duration& mean = means_.try_emplace(function, took).first->second;
    mean = (7 * mean + took) / 8;
  }

  // Returns 0 for an unknown function.
  std::size_t calls_in(Duration time, const std::string& function) const {
    const auto mean = means_.find(function);
    if (mean == means_.end()) return 0;
    return std::min(static_cast<std::size_t>(time / mean->second), calls_max);
  }

 private:
  static constexpr std::size_t functions_max = 4096;
  static constexpr std::size_t calls_max = 512;

  std::unordered_map<std::string, Duration> means_;
};

}  // namespace cluster::functions
