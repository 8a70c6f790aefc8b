// Files in the sandboxes of tasks, and their output, which tools read from agents on the admin lane
// (admin_body.hpp). They outlive the task for as long as the agent keeps its sandbox.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "api/wire/admin_body.hpp"
#include "cluster/client/files.hpp"
#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster::wire {

// Paths are relative to the sandbox; an empty one is the sandbox itself.

// Lists a directory. The response is FileRows.
struct ListFiles {
  FrameworkId framework;
  TaskId task;
  std::string path;
  CLUSTER_FIELDS(framework, task, path)
  friend bool operator==(const ListFiles&, const ListFiles&) = default;
};
using FileRow = FileInfo;
struct FileRows {
  std::vector<FileRow> rows;  // Sorted by name.
  CLUSTER_FIELDS(rows)
  friend bool operator==(const FileRows&, const FileRows&) = default;
};

// Reads a part of a regular file. The response is LogChunk; `ended` means the end of the file.
struct ReadFile {
  FrameworkId framework;
  TaskId task;
  std::string path;
  std::uint64_t offset = 0;
  std::uint32_t size_max = 64 * 1024;
  CLUSTER_FIELDS(framework, task, path, offset, size_max)
  friend bool operator==(const ReadFile&, const ReadFile&) = default;
};

// The response is LogChunk: up to `size_max` bytes from `offset`. If there are none and the task is
// alive, the agent waits up to `wait` for more output. `lines` and `since` move the beginning
// forward: to the last lines of the output, and to what was written after that time.
struct ReadTaskLog {
  FrameworkId framework;
  TaskId task;
  bool standard_error = false;
  std::uint64_t offset = 0;
  std::uint32_t size_max = 64 * 1024;
  Duration wait{};
  std::uint32_t lines = 0;  // 0: all.
  WallTime since{};
  bool with_times = false;
  bool only_new = false;    // Only what the task writes after the request.
  std::string container{};  // One of `TaskSettings::containers`. Empty: the task's own command.
  // Not 0: the task keeps its output from `offset` on for the reader with this random id, and waits
  // if necessary (agentlib/process/output_holds.hpp). The response then has no data.
  std::uint64_t reader = 0;
  CLUSTER_FIELDS(framework, task, standard_error, offset, size_max, wait, lines, since, with_times,
                 only_new, container, reader)
  friend bool operator==(const ReadTaskLog&, const ReadTaskLog&) = default;
};
// Output from this offset on was written at or after this time.
struct LogTime {
  std::uint64_t offset = 0;
  WallTime at{};
  CLUSTER_FIELDS(offset, at)
  friend bool operator==(const LogTime&, const LogTime&) = default;
};
struct LogChunk {
  Bytes data;
  std::uint64_t offset = 0;  // The offset of the first byte of `data`.
  bool ended = false;        // The task has ended, and this is the end of the file.
  // If requested: the times of `data`, sorted by offset. Empty: they are not known.
  std::vector<LogTime> times{};
  bool lacks_start = false;  // Some of the output that `lines` or `since` selects was not kept.
  CLUSTER_FIELDS(data, offset, ended, times, lacks_start)
  friend bool operator==(const LogChunk&, const LogChunk&) = default;
};

// Asks what tasks may mount (agentlib/preparation/host_mounts.hpp).
struct GetHostPaths {
  friend bool operator==(const GetHostPaths&, const GetHostPaths&) = default;
};
struct HostPaths {
  std::string directory{};  // The agent's own.
  std::vector<std::string> paths{};
  CLUSTER_FIELDS(directory, paths)
  friend bool operator==(const HostPaths&, const HostPaths&) = default;
};

inline RequestDescriptor descriptor_of(const ListFiles&) {
  return {.effect = only_reads(), .permission = for_object(Right::output)};
}

inline RequestDescriptor descriptor_of(const ReadFile&) {
  return {.effect = only_reads(), .permission = for_object(Right::output)};
}

inline RequestDescriptor descriptor_of(const ReadTaskLog& request) {
  static constexpr MethodRoute routes[] = {
      {.http = "GET logs/{name}",
       .call = "logs",
       .summary = "Stream the output of a task, job or service",
       .note = "With `follow`, it includes tasks that start later.",
       .options = "follow standard_output standard_error tail since timestamps all_attempts stage "
                  "container"}};
  return {.effect = only_reads(),
          .permission = for_object(Right::output),
          .wait = request.wait,
          .routes = {"Tasks", routes}};
}

inline RequestDescriptor descriptor_of(const GetHostPaths&) {
  return {.effect = only_reads(),
          .permission = for_object(Right::run),
          .no_route = "it serves calls that use the caller's files"};
}

// These messages, and the union members of `AdminMessage` that encode them.
using FileRequests =
    NamedTypes<Named<"listFiles", ListFiles>, Named<"readFile", ReadFile>,
               Named<"readTaskLog", ReadTaskLog>, Named<"getHostPaths", GetHostPaths>>;
using FileAnswers = NamedTypes<Named<"files", FileRows>, Named<"logChunk", LogChunk>,
                               Named<"hostPaths", HostPaths>>;
template <In<FileRequests, FileAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire
