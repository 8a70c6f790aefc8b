// Where a task finds the results of an earlier stage.
#pragma once

#include <string>

#include "base/text/lower_case.hpp"

namespace cluster {

// This directory of the sandbox has a file for each stage, and this variable has its path.
inline constexpr const char* results_directory = ".results";
inline constexpr const char* results_variable = "CLUSTER_RESULTS";

// "CLUSTER_RESULT_MAP_2" for the stage "map-2".
inline std::string result_variable_of(const std::string& stage) {
  std::string name = "CLUSTER_RESULT_" + upper_case(stage);
  for (char& c : name) c = c == '.' || c == '-' ? '_' : c;
  return name;
}

}  // namespace cluster
