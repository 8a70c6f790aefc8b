// The encoding of the cluster's commands as log entries.
#pragma once

#include <cstddef>
#include <cstdint>

#include "api/model/commands.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

// An entry with `LaunchTasks` or `EndTasks` is invalid beyond these limits. The size is that of the
// complete specs.
inline constexpr std::size_t batched_tasks_max = 256;
inline constexpr std::size_t batched_specs_size_max = 4U << 20;

Bytes encode(const ClusterCommand&);
// Returns the command as an entry of a log that takes `size_max` bytes. A larger one is compressed;
// a graph of thousands of stages needs that.
Bytes encode_entry(const ClusterCommand&, std::size_t size_max);
// Decodes a command. Fails with `unsupported` if the command begins a format that this version
// cannot read: nothing after it may be applied.
Result<ClusterCommand> decode_registry_command(ByteView);

}  // namespace cluster
