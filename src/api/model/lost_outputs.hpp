// How a task ends that could not get the outputs of an earlier one:
// "cannot copy the files of task ID from the agent at ADDRESS: CAUSE".
//
// The state reads these texts (master/state/apply_outputs.cpp), also from agents of earlier
// versions, so they must not change. The supervisor uses this header too.
#pragma once

namespace cluster {

inline constexpr const char* reason_no_inputs = "files";
inline constexpr const char* copy_failed_prefix = "cannot copy the files of task ";
inline constexpr const char* copy_failed_infix = " from the agent at ";
// These are causes.
inline constexpr const char* outputs_not_kept = "the task's files are not kept any more";
inline constexpr const char* outputs_unavailable = "the masters count these files as lost";

}  // namespace cluster
