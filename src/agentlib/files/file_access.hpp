// Lets a rootless agent read, change and delete the files of its subordinate ids (ADR 0048).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <type_traits>
#include <utility>

namespace cluster::agentlib {

// Says which numbers subordinate ids have: see `SubordinateIds`. The ids of other users, including
// root, appear as 65534.
enum class IdView : std::uint8_t { machine, portable };

bool can_set_owners();  // True for root, and for a user with subordinate ids.

void run_with_file_access(const std::function<void()>& work, IdView view = IdView::machine);

// Calls `work` with root's permissions for those files, and returns its result and errno. Without
// subordinate ids, or within another such call, this is a plain call.
//
// `work` runs in a child process that shares memory and descriptors. It must join the threads that
// it starts, and must not signal or wait for other processes, or call the host program.
template <class Work>
std::invoke_result_t<Work> with_file_access(Work work, IdView view = IdView::machine) {
  std::optional<std::invoke_result_t<Work>> result;
  run_with_file_access([&] { result.emplace(work()); }, view);
  return *std::move(result);
}

}  // namespace cluster::agentlib
