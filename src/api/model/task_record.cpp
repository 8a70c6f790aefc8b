// The functions of `TaskRecord`, which hide whether its spec is shared.
#include <tuple>

#include "api/model/records.hpp"
#include "base/bytes/word_patch.hpp"

namespace cluster {

Bytes TaskRecord::own_spec() const { return apply_word_patch(spec, spec_patch.view()); }

bool operator==(const TaskRecord& a, const TaskRecord& b) {
  const auto other_fields = [](const TaskRecord& task) {
    // This stops compiling when a field is added.
    const auto& [key, agent, name, resources, job, spec, status, acknowledged, kill_requested,
                 launched_at, details, spec_patch] = task;
    return std::tie(key, agent, name, resources, job, status, acknowledged, kill_requested,
                    launched_at, details);
  };
  return other_fields(a) == other_fields(b) && a.own_spec() == b.own_spec();
}

}  // namespace cluster
