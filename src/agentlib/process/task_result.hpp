// The result of a task of a job: a short text that the task writes to the file CLUSTER_RESULT, and
// that later stages get. Its outputs are the files that they get (access/stage_outputs.hpp).
#pragma once

#include <cstddef>
#include <cstdint>
#include <stop_token>
#include <string>

#include "agentlib/model.hpp"

namespace cluster::agentlib {

inline constexpr const char* result_variable = "CLUSTER_RESULT";
inline constexpr const char* result_file = ".cluster-result";  // In the sandbox.
inline constexpr std::size_t result_size_max = 4096;

// The simulator's launcher shares this rule for a task whose command has succeeded.
struct SuccessFacts {
  bool has_outputs = false;
  bool has_result = false;  // It matters only after a reboot.
  bool is_of_earlier_boot = false;
};
enum class AfterSuccess : std::uint8_t { report, seal, lose };
AfterSuccess step_after_success(const SuccessFacts&);
TaskEnd end_with_lost_results();

// Adds its result to the end of a task that has succeeded. A task with a wrong result has failed.
void add_result(const std::string& sandbox, TaskEnd& end);

// Checks the outputs of a task that has succeeded, makes them durable, and adds their digest to its
// end. `task` is its directory. This reads all of them, so it needs a thread of its own.
void seal_outputs(const std::string& task, TaskEnd& end, const std::stop_token& cancel);

}  // namespace cluster::agentlib
