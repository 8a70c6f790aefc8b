// The label with which the job scheduler tells an agent that a task has `at_most_once`.
#pragma once

namespace cluster {

inline constexpr const char* once_label = "cluster.at_most_once";

}  // namespace cluster
