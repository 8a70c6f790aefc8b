// The calls of `Client::task_api()`. Programs include cluster/client.hpp.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "cluster/client/exec.hpp"
#include "cluster/client/files.hpp"
#include "cluster/client/groups.hpp"
#include "cluster/client/log_search.hpp"
#include "cluster/client/logs.hpp"
#include "cluster/client/options.hpp"
#include "cluster/client/stream.hpp"
#include "cluster/client/tasks.hpp"
#include "cluster/op.hpp"
#include "cluster/types.hpp"

namespace cluster {

// Tasks, with their logs and files. A `task` is an id, "FRAMEWORK/ID", an instance ("db.0"), or a
// job or service that has one running task. Calls that only read take its latest task if none runs.
class Client::TaskApi {
 public:
  explicit TaskApi(Client client) : client_(std::move(client)) {}

  // Lists the tasks that wait, run or have ended. Fails with `truncated` if more are waiting than
  // the masters list: 10,000 in all, or about 2,000 of one array.
  Op<std::vector<TaskInfo>> list(TaskListOptions options = {}) const;
  // Describes one task, with its specification and the times of its launch.
  Op<TaskDescription> get(std::string task) const;
  // Asks the task with this id to end, and kills it after its grace period. A service replaces it.
  // A task of an array is cancelled, and the others continue. In other batches, it is a failed
  // attempt.
  Op<TaskInfo> kill(std::string id, ChangeOptions options = {}) const;
  // Sends the signal with this number to the command of a running task.
  Op<void> signal(std::string task, std::uint32_t signal) const;
  // Suspends all processes of a running task. It keeps its resources, and its checks continue.
  Op<void> pause(std::string task) const;
  // Lets the processes of a paused task continue.
  Op<void> resume(std::string task) const;
  // Lists the processes of a running task that has an image.
  Op<std::vector<ProcessInfo>> processes(std::string task) const;
  // Lists the files outside volumes in which a running task differs from its image.
  Op<std::vector<FileChange>> file_changes(std::string task) const;
  // Waits until the task has ended, in whatever state.
  Op<TaskInfo> wait(TaskInfo task) const;
  // Reads the output of a task, of all tasks of a job or service, or of a schedule's latest run.
  // With `follow` it waits for the first run, and continues after failovers, retries and
  // deployments. If output was rotated away, or that of a last attempt cannot be read, it delivers
  // the rest and then fails.
  Stream<LogEvent> logs(std::string name, LogsOptions options = {}) const;
  // Searches the output of running and ended tasks on their agents, and merges the lines by time.
  // If output is missing, or an agent does not respond within 3 seconds, it delivers the rest and
  // then fails.
  Stream<LogBatch> search_logs(LogSearchOptions options = {}) const;
  // Lists a directory of the task's sandbox, sorted by name. An empty path is the sandbox itself.
  Op<std::vector<FileInfo>> files(std::string task, std::string path) const;
  // Reads a file of the task's sandbox in parts.
  Stream<Bytes> read_file(std::string task, std::string path, ReadFileOptions options = {}) const;
  // Copies a file or directory of this machine into a running task. If `destination` is a
  // directory, the copy is created in it. If files are left out, the call copies the others and
  // fails.
  Op<void> copy_to(std::string task, std::string source, std::string destination,
                   CopyFilesOptions options = {}) const;
  // Copies a file or directory of a task to this machine, by the rules of `copy_to`. Of an ended
  // task, only the sandbox is left.
  Op<void> copy_from(std::string task, std::string source, std::string destination,
                     CopyFilesOptions options = {}) const;

 private:
  Client client_;
};

inline Client::TaskApi Client::task_api() const { return TaskApi(*this); }

}  // namespace cluster
