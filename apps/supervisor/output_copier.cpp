#include "output_copier.hpp"

#include <fcntl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <vector>

#include "agentlib/process/output_parts.hpp"
#include "base/files/owned_file.hpp"

using namespace cluster::agentlib;

namespace {

constexpr unsigned full_reads_max = 64;
constexpr int large_pipe_size = 1 << 20;

char buffer[1 << 16];  // As large as a pipe. Shared by both outputs, because this process has one
                       // thread.

// Brings back the open `file` if the task has removed it, as with `rm *`. Holes stay holes.
void restore_removed_output(int file, const std::string& path) {
  struct stat info {};
  if (::fstat(file, &info) != 0 || info.st_nlink > 0 || !S_ISREG(info.st_mode)) return;
  const int from = ::open(("/proc/self/fd/" + std::to_string(file)).c_str(), O_RDONLY | O_CLOEXEC);
  if (from < 0) return;
  const int to = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
  if (to >= 0) {
    for (off_t at = ::lseek(from, 0, SEEK_DATA); at >= 0; at = ::lseek(from, at, SEEK_DATA)) {
      const off_t size = ::lseek(from, at, SEEK_HOLE) - at;
      if (size <= 0 || ::lseek(to, at, SEEK_SET) < 0) break;
      if (::sendfile(to, from, &at, static_cast<std::size_t>(size)) <= 0) break;
    }
    // Readers take what the disk has refused for a gap.
    [[maybe_unused]] int ignored = ::ftruncate(to, info.st_size);
    ::close(to);
  }
  ::close(from);
}

}  // namespace

int OutputCopier::open(const std::string& sandbox, const std::string& name,
                       const OutputLimit& limit) {
  sandbox_ = sandbox;
  name_ = name;
  limit_ = limit;
  if (limit.awaits_reader) reader_awaited_until_ = HoldTime::clock::now() + output_hold_time;
  // A task that is restarted continues its output.
  if (const auto parts = list_output_parts(sandbox, name); !parts.empty()) {
    begin_ = parts.back().end;
  }
  if (const int error = open_file()) return error;
  times_.open(sandbox + "/" + name);
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return errno;
  pipe_ = ends[0];
  task_end_ = ends[1];
  ::fcntl(pipe_, F_SETFL, O_NONBLOCK);
  // A task that has dropped its privileges may still open /dev/stdout, also with "a+".
  ::fchmod(task_end_, 0666);
  return 0;
}

OutputCopier::~OutputCopier() {
  for (const int file : {pipe_, task_end_, file_}) {
    if (file >= 0) ::close(file);
  }
}

int OutputCopier::open_file() {
  file_ = ::open((sandbox_ + "/" + name_).c_str(),
                 O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0644);
  return file_ < 0 ? errno : 0;
}

void OutputCopier::task_started() {
  ::close(task_end_);
  task_end_ = -1;
}

void OutputCopier::read_from(int terminal) {
  copy();  // The launch may have printed warnings.
  if (pipe_ >= 0) ::close(pipe_);
  pipe_ = terminal;
  ::fcntl(pipe_, F_SETFL, O_NONBLOCK);
}

bool OutputCopier::copy() {
  if (pipe_ < 0) return false;
  ssize_t size = ::read(pipe_, buffer, sizeof buffer);
  // A task that writes much gets a larger pipe, so that it waits less often. The system limits the
  // sum of all pipes, so others keep the normal size.
  if (size == sizeof buffer && ++full_reads_ == full_reads_max) {
    ::fcntl(pipe_, F_SETPIPE_SZ, large_pipe_size);
  }
  if (size > 0) return write(buffer, static_cast<std::size_t>(size)), true;
  if (size < 0 && (errno == EAGAIN || errno == EINTR)) return false;
  ::close(pipe_);
  pipe_ = -1;
  return false;
}

int OutputCopier::finish() {
  while (copy()) {
  }
  struct stat info {};
  if (file_ < 0) return 0;
  if (::fstat(file_, &info) != 0) return errno;
  if (info.st_size < length_) {
    [[maybe_unused]] int ignored = ::ftruncate(file_, length_);
  }
  restore_removed_output(file_, sandbox_ + "/" + name_);
  return begin_ > 0 || info.st_size > 0 ? sync() : 0;
}

// The task's end is recorded next. After a power cut, a shorter log would look complete.
int OutputCopier::sync() const {
  std::vector<std::string> paths{sandbox_ + "/" + name_};
  if (begin_ > 0) {
    for (const OutputPart& part : list_output_parts(sandbox_, name_)) paths.push_back(part.path);
  }
  for (const std::string& path : paths) {
    const OwnedFile file(::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    // Other errors mean that the task has removed or replaced the file.
    if ((!file || ::fdatasync(file.get()) != 0) && (errno == EIO || errno == EROFS)) return errno;
  }
  return 0;
}

void OutputCopier::write(const char* data, std::size_t size) {
  skip_gap();
  const bool is_full = limit_.file_bytes_max != 0 && length_ > 0 &&
                       static_cast<std::uint64_t>(length_) + size > limit_.file_bytes_max;
  if (is_full) begin_next_file();
  times_.add(begin_ + static_cast<std::uint64_t>(length_));
  length_ += static_cast<off_t>(size);
  while (size > 0) {
    ssize_t written = ::write(file_, data, size);
    if (written < 0 && errno == EINTR) continue;
    // The disk is full or broken. The task continues, and its output has a gap here.
    if (written <= 0) return;
    data += written;
    size -= static_cast<std::size_t>(written);
  }
}

// Moves the full file out of the sandbox.
void OutputCopier::begin_next_file() {
  const std::uint64_t end = begin_ + static_cast<std::uint64_t>(length_);
  const std::string full = output_part_path(sandbox_, name_, begin_, end);
  if (::rename((sandbox_ + "/" + name_).c_str(), full.c_str()) != 0) {
    if (errno != ENOENT) return;
    // The task has removed its file. An empty one keeps the offsets of what follows.
    ::close(::open(full.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0644));
  }
  const int before = file_;
  if (open_file() != 0) {
    file_ = before;
    return;
  }
  ::close(before);
  begin_ = end;
  length_ = 0;
  trim();
}

void OutputCopier::trim() {
  const HoldTime now = HoldTime::clock::now();
  const std::uint64_t needed = held_output_offset(sandbox_, name_, now)
                                   .value_or(now < reader_awaited_until_ ? 0 : UINT64_MAX);
  is_held_ = false;
  const std::vector<OutputPart> parts = list_output_parts(sandbox_, name_);
  for (std::size_t i = 0; i + limit_.files_max <= parts.size(); ++i) {
    is_held_ = parts[i].end > needed;
    if (is_held_) return;
    ::unlink(parts[i].path.c_str());
  }
}

// Offsets into the output only grow, even if the disk did not accept a part of it or the task
// truncated the file by its name. Readers treat a hole as output that is no longer there. The
// output after the gap starts at a block boundary, because the rest of a block would be read as
// zeros.
void OutputCopier::skip_gap() {
  struct stat info {};
  if (::fstat(file_, &info) != 0) return;
  if (info.st_size >= length_) {
    length_ = info.st_size;
    return;
  }
  const off_t block = std::max<off_t>(info.st_blksize, 4096);
  length_ = (length_ + block - 1) / block * block;
  [[maybe_unused]] int ignored = ::ftruncate(file_, length_);
}
