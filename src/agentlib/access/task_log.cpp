#include "agentlib/access/task_log.hpp"

#include <algorithm>

#include "agentlib/process/task_directory.hpp"
#include "agentlib/retention/archive_files.hpp"

namespace cluster::agentlib {

Result<LogPart> read_task_log(const std::string& agent_directory, const wire::ReadTaskLog& request,
                              std::uint32_t size_max, std::vector<wire::LogTime>& times) {
  const TaskKey key{request.framework, request.task};
  const std::string name = output_name(request.container, request.standard_error);
  const char* file = name.c_str();
  const LogStart start{
      .lines = request.lines, .since = request.since, .only_new = request.only_new};
  return with_output_directory(agent_directory, key, [&](const std::string& sandbox) {
    std::uint64_t offset = request.offset;
    const bool seeks = start.lines > 0 || start.since != WallTime{} || start.only_new;
    if (seeks) offset = std::max(offset, find_log_start(sandbox, file, start));
    auto part =
        read_log(sandbox, file, offset, std::clamp<std::uint32_t>(request.size_max, 1, size_max));
    if (part) part->lacks_start = seeks && part->offset > offset;
    times.clear();
    if (!part || part->data.empty() || !request.with_times) return part;
    const std::uint64_t end = part->offset + part->data.size();
    for (const OutputTime& time : log_times(sandbox, file, part->offset, end))
      times.push_back({time.offset, WallTime(std::chrono::milliseconds(time.at))});
    return part;
  });
}

}  // namespace cluster::agentlib
