// The words for how important tasks are. A header of its own, because records of roles need them,
// too: each source that encodes a TaskClass must know them.
#pragma once

#include <array>
#include <string_view>

#include "cluster/fields.hpp"
#include "cluster/task_settings.hpp"

namespace cluster {

template <>
struct Words<TaskClass> {
  static constexpr std::array<std::string_view, 4> all{"standard", "best-effort", "batch",
                                                       "production"};
};

}  // namespace cluster
