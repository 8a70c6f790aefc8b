#include "agentlib/access/job_file_stream.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <vector>

#include "agentlib/access/stage_outputs.hpp"
#include "agentlib/process/task_directory.hpp"
#include "base/files/own_tree.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {
namespace {

// Other errors, such as a lack of descriptors, must not pass for removed files.
bool is_surely_removed(const std::string& path) {
  struct stat info {};
  return ::lstat(path.c_str(), &info) != 0 && (errno == ENOENT || errno == ENOTDIR);
}

bool begin_job_file_part(int out, JobFilePart part) {
  return write_all(out, std::string(1, static_cast<char>(part))) == 0;
}

// Returns 0 or an errno.
int list_task_logs(const std::string& task, std::vector<std::string>& paths) {
  paths.clear();
  for (const bool is_beside : {false, true}) {
    const std::string below = is_beside ? "" : "sandbox/";
    const int directory =
        ::open(std::string(task).append("/").append(below).c_str(), O_RDONLY | O_CLOEXEC);
    if (directory < 0) return errno == ENOENT ? 0 : errno;
    for_each_directory_entry(directory, [&](int parent, const char* name) {
      struct stat info {};
      if (is_task_log_file(name, is_beside) &&
          ::fstatat(parent, name, &info, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(info.st_mode))
        paths.push_back(below + name);
    });
  }
  return 0;
}

bool send_files_of_task(const std::string& task, const std::string& archived, int out,
                        const Complaint& complain) {
  const auto send = [&](const std::string& directory, const std::vector<std::string>& paths) {
    return begin_job_file_part(out, JobFilePart::task_directory) &&
           send_parts(directory, paths, out, complain);
  };
  const std::vector<std::string> outputs = read_stage_outputs(task);
  const bool has_outputs = !is_surely_removed(task + "/" + stage_outputs_file) &&
                           std::ranges::none_of(outputs, [&](const std::string& path) {
                             return is_surely_removed(task + "/sandbox/" + path);
                           });
  if (has_outputs &&
      (!begin_job_file_part(out, JobFilePart::sandbox) ||
       !send_stage_outputs(task, out, complain) || !send(task, {stage_outputs_file})))
    return false;
  // Logs appear in the archive before they leave the task's directory.
  std::vector<std::string> logs;
  int error = list_task_logs(task, logs);
  const bool is_archived = !is_surely_removed(archived);
  if (is_archived) error = list_task_logs(archived, logs);
  if (error != 0) {
    complain(std::string("cannot list its logs: ") + std::strerror(error));
    return false;
  }
  if (has_outputs) {
    for (const std::string& path : outputs) std::erase(logs, "sandbox/" + path);
  }
  return (logs.empty() || send(is_archived ? archived : task, logs)) &&
         begin_job_file_part(out, JobFilePart::task_end);
}

}  // namespace

bool is_task_log_file(const std::string& name, bool is_beside) {
  return is_output_name(is_beside ? name.substr(0, name.rfind('.')) : name);
}

bool send_job_files(const std::string& directory, const std::string& archive,
                    std::span<const std::string> tasks, int out, const Complaint& complain) {
  return std::ranges::all_of(tasks, [&](const std::string& task) {
    return send_files_of_task(directory + "/" + task, archive + "/" + task, out, complain);
  });
}

}  // namespace cluster::agentlib
