#include "agentlib/process/task_result.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstring>

#include "agentlib/container/subordinate_ids.hpp"
#include "agentlib/files/file_access.hpp"
#include "base/files/owned_file.hpp"
#include "cluster/text.hpp"

namespace cluster::agentlib {

namespace {

// Returns what is wrong with the file, or "". Only the task's user may have made it, and it has no
// other name, so it is no file that the task itself cannot read.
std::string problem_of_result(const struct stat& sandbox, const struct stat& file) {
  if (!S_ISREG(file.st_mode)) return "it is not a regular file";
  if (file.st_nlink != 1) return "it has another name, too; write a file of its own";
  // With subordinate ids, the sandbox stays with the agent's user.
  if (file.st_uid != sandbox.st_uid && !has_subordinate_ids())
    return "it belongs to another user than the task's sandbox";
  const auto size = static_cast<std::uint64_t>(file.st_size);
  if (size <= result_size_max) return {};
  return "it has " + std::to_string(size) + " bytes, and the most is " +
         std::to_string(result_size_max) + "; write more to a file, and name that in `outputs`";
}

std::string read_result(const std::string& sandbox, std::string& result) {
  const OwnedFile directory(::open(sandbox.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  // A link is not followed, and a pipe does not block.
  const OwnedFile file(::openat(directory.get(), result_file,
                                O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC));
  if (!file && errno == ENOENT) return {};
  if (!file && errno == ELOOP) return "it is a link; write a file of its own";
  struct stat around {};
  struct stat info {};
  if (!file || ::fstat(directory.get(), &around) != 0 || ::fstat(file.get(), &info) != 0) {
    return std::string("it cannot be read: ") + std::strerror(errno);
  }
  if (std::string problem = problem_of_result(around, info); !problem.empty()) return problem;
  result.resize(result_size_max);
  const ssize_t size = ::pread(file.get(), result.data(), result.size(), 0);
  if (size < 0) return std::string("it cannot be read: ") + std::strerror(errno);
  result.resize(static_cast<std::size_t>(size));
  if (result.find('\0') != std::string::npos) return "it has a NUL byte in it; write text";
  if (!is_utf8(result)) return "it is not valid UTF-8; write text";
  return {};
}

}  // namespace

void add_result(const std::string& sandbox, TaskEnd& end) {
  const auto read = [&] { return read_result(sandbox, end.data); };
  const std::string problem = read().empty() ? "" : with_file_access(read);
  if (problem.empty()) return;
  end.data.clear();
  end.reason = "result";
  end.message = "the result in the file CLUSTER_RESULT is wrong: " + problem;
}

}  // namespace cluster::agentlib
