#include "agentlib/process/task_result.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstring>
#include <set>
#include <vector>

#include "agentlib/access/stage_outputs.hpp"
#include "agentlib/container/subordinate_ids.hpp"
#include "agentlib/files/file_access.hpp"
#include "agentlib/health/task_policy.hpp"
#include "base/bytes/sha256.hpp"
#include "base/files/file_records.hpp"
#include "base/files/own_tree.hpp"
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

// Hashes what readers get of the outputs, except for the times, and writes it to the disk.
class OutputSealer {
 public:
  OutputSealer(const std::string& task, const std::stop_token& cancel)
      : task_(task), cancel_(cancel), disk_(open_directory_at(AT_FDCWD, task.c_str())) {}

  // Returns 0 or an errno.
  int seal() {
    if (!disk_) return errno;
    const OwnedFile sandbox(::openat(disk_.get(), "sandbox", O_PATH | O_DIRECTORY | O_CLOEXEC));
    for (const std::string& path : read_stage_outputs(task_)) {
      add(OwnedFile(open_below(sandbox.get(), path, flags)), path, 0);
      // The directories that lead to a link's target are not known.
      if (is_link(sandbox.get(), path)) syncs_all_ = true;
      for (auto end = path.find('/'); end != path.npos; end = path.find('/', end + 1)) {
        if (is_link(sandbox.get(), path.substr(0, end))) syncs_all_ = true;
        sync_later(OwnedFile(open_below(sandbox.get(), path.substr(0, end), flags)));
      }
    }
    for (const char* name : {stage_outputs_file, "sandbox", ".", "..", "../..", "../../.."})
      sync_later(OwnedFile(::openat(disk_.get(), name, flags)));
    if (cancel_.stop_requested()) return ECANCELED;
    if (error_ != 0) return error_;
    if (syncs_all_) return ::syncfs(disk_.get()) == 0 ? 0 : errno;
    for (const OwnedFile& file : unsynced_) {
      if (::fsync(file.get()) != 0) return errno;
    }
    return 0;
  }

  std::uint64_t digest() { return short_sha256(hash_.hex()) | 1; }

 private:
  static constexpr int flags = O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC;
  // With more files, one sync of the file system is faster, although it writes those of others too.
  static constexpr std::size_t syncs_max = 32;

  static bool is_link(int directory, const std::string& path) {
    struct stat info {};
    return ::fstatat(directory, path.c_str(), &info, AT_SYMLINK_NOFOLLOW) == 0 &&
           S_ISLNK(info.st_mode);
  }

  void note(const std::string& text) { hash_.add({text.c_str(), text.size() + 1}); }

  void sync_later(OwnedFile file) {
    if (!file || unsynced_.size() == syncs_max) syncs_all_ = true;
    if (!syncs_all_) unsynced_.push_back(std::move(file));
  }

  // A file that cannot be opened is not copied either, which fails the reader.
  void add(OwnedFile file, const std::string& path, unsigned depth) {
    struct stat info {};
    if (!file && errno != EACCES) error_ = errno;
    if (file && ::fstat(file.get(), &info) != 0) error_ = errno;
    note(path);
    note(std::to_string(info.st_mode & (S_IFMT | S_IXUSR)));
    if (S_ISREG(info.st_mode)) add_content(file.get(), info.st_size);
    if (S_ISDIR(info.st_mode) && depth < file_depth_max) add_entries(file.get(), path, depth);
    sync_later(std::move(file));
  }

  void add_entries(int directory, const std::string& path, unsigned depth) {
    std::set<std::string> names;
    const int listed = open_directory_at(directory, ".");
    if (listed < 0 && errno != EACCES) error_ = errno;
    if (listed < 0) return;
    for_each_directory_entry(listed, [&](int, const char* name) { names.insert(name); });
    for (const std::string& name : names) {
      struct stat info {};
      if (cancel_.stop_requested() || error_ != 0) return;
      if (::fstatat(directory, name.c_str(), &info, AT_SYMLINK_NOFOLLOW) != 0) continue;
      if (S_ISLNK(info.st_mode)) {
        std::string target(PATH_MAX, '\0');
        const ssize_t size = ::readlinkat(directory, name.c_str(), target.data(), target.size());
        target.resize(size < 0 ? 0 : static_cast<std::size_t>(size));
        note(path + "/" + name);
        note("link " + target);
      } else if (S_ISREG(info.st_mode) || S_ISDIR(info.st_mode)) {
        const std::string below = path + "/" + name;
        add(OwnedFile(::openat(directory, name.c_str(), flags | O_NOFOLLOW)), below, depth + 1);
      }
    }
  }

  // Skips holes, which may be far larger than the disk.
  void add_content(int file, off_t size) {
    note(std::to_string(size));
    ::sync_file_range(file, 0, 0, SYNC_FILE_RANGE_WRITE);  // The disk works meanwhile.
    for (off_t at = 0; at < size && !cancel_.stop_requested();) {
      const off_t data = ::lseek(file, at, SEEK_DATA);
      if (data < 0 && errno == ENXIO) return;
      // Blocks at fixed offsets give the same digest wherever a file system sees holes.
      const auto block_size = static_cast<off_t>(block_.size());
      at = std::max(at, data - data % block_size);
      const ssize_t count = ::pread(file, block_.data(), block_.size(), at);
      if (count != std::min(block_size, size - at)) {
        error_ = count < 0 ? errno : EIO;
        return;
      }
      const std::string_view bytes(block_.data(), static_cast<std::size_t>(count));
      if (bytes.find_first_not_of('\0') != bytes.npos) {
        note(std::to_string(at));
        hash_.add(bytes);
      }
      at += count;
    }
  }

  const std::string task_;
  const std::stop_token cancel_;
  const OwnedFile disk_;  // A sync reports only the errors since its descriptor was opened.
  Sha256 hash_;
  std::string block_ = std::string(256 << 10, '\0');
  std::vector<OwnedFile> unsynced_;
  bool syncs_all_ = false;
  int error_ = 0;
};

}  // namespace

// The record of the exit may have survived a power loss that has emptied the task's files.
AfterSuccess step_after_success(const SuccessFacts& facts) {
  if (facts.is_of_earlier_boot && (facts.has_outputs || facts.has_result))
    return AfterSuccess::lose;
  return facts.has_outputs ? AfterSuccess::seal : AfterSuccess::report;
}

TaskEnd end_with_lost_results() {
  return {.reason = reason_machine_restarted,
          .message = "its machine was restarted before its results were stored"};
}

void add_result(const std::string& sandbox, TaskEnd& end) {
  const auto read = [&] { return read_result(sandbox, end.data); };
  const std::string problem = read().empty() ? "" : with_file_access(read);
  if (problem.empty()) return;
  end.data.clear();
  end.reason = "result";
  end.message = "the result in the file CLUSTER_RESULT is wrong: " + problem;
}

void seal_outputs(const std::string& task, TaskEnd& end, const std::stop_token& cancel) {
  run_with_file_access([&] {
    if (std::string problem = check_stage_outputs(task); !problem.empty()) {
      end.reason = "outputs";
      end.message = std::move(problem);
      return;
    }
    OutputSealer sealer(task, cancel);
    const int code = sealer.seal();
    if (code == 0) end.outputs_digest = sealer.digest();
    if (code == 0) return;
    end.reason = "outputs";
    end.message = std::string("its outputs cannot be stored: ") + std::strerror(code);
  });
  if (!end.reason.empty()) end.data.clear();
}

}  // namespace cluster::agentlib
