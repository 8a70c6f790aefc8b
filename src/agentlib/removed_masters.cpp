#include "agentlib/removed_masters.hpp"

#include <algorithm>
#include <sstream>

#include "agentlib/process/run_files.hpp"

namespace cluster::agentlib {
namespace {

constexpr const char* removed_masters_file = "removed-masters";

}  // namespace

std::vector<NodeId> load_removed_masters(const std::string& directory) {
  std::istringstream lines(read_file(directory + "/" + removed_masters_file).value_or(""));
  std::vector<NodeId> removed;
  for (std::uint64_t id = 0; lines >> id;) removed.emplace_back(id);
  std::ranges::sort(removed);
  return removed;
}

int save_removed_masters(const std::string& directory, const std::vector<NodeId>& removed) {
  if (removed == load_removed_masters(directory)) return 0;
  std::string lines;
  for (const NodeId id : removed) lines.append(std::to_string(id.value())).append("\n");
  return write_file(directory, removed_masters_file, lines, {.durable = true});
}

}  // namespace cluster::agentlib
