#include "base/files/file_stream.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <limits>
#include <utility>
#include <vector>

#include "base/files/file_records.hpp"
#include "base/files/file_replacement.hpp"

namespace cluster::agentlib {

namespace {

// A descriptor that is closed at the end of its scope.
class OpenFile {
 public:
  explicit OpenFile(int file) : file_(file) {}
  OpenFile(const OpenFile&) = delete;
  ~OpenFile() {
    if (file_ >= 0) ::close(file_);
  }
  int get() const { return file_; }

 private:
  int file_;
};

// Returns "" for paths such as "." and "/" that do not end in a name.
std::string last_name(std::string path) {
  while (!path.empty() && path.back() == '/') path.pop_back();
  std::string name = path.substr(path.rfind('/') + 1);
  return name == "." || name == ".." ? "" : name;
}

class Sender {
 public:
  Sender(int out, const Complaint& complain) : out_(out), complain_(complain) {}

  // If `root` is an open directory, `path` must stay below it.
  bool send(const std::string& path, int root = AT_FDCWD) {
    // The path that the user named may be a link; links below it are copied as links.
    constexpr int flags = O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC;
    OpenFile file(root == AT_FDCWD ? ::open(path.c_str(), flags) : open_below(root, path, flags));
    if (file.get() < 0) {
      fail(path, errno == EXDEV ? "it is outside of the sandbox"
                                : std::strerror(errno == EBADF ? ENOENT : errno));
    } else {
      send_open(file.get(), last_name(path), path, 0);
    }
    return end();
  }

  bool send_parts(const std::string& directory, const std::vector<std::string>& paths) {
    skips_special_ = true;
    const OpenFile root(::open(directory.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
    out_.put({.kind = FileRecord::directory});
    for (const std::string& path : paths) send_part(root.get(), path);
    out_.put({.kind = FileRecord::up});
    return end();
  }

 private:
  bool end() {
    out_.put({.kind = FileRecord::end});
    return is_complete_ && out_.error() == 0;
  }

  void fail(const std::string& path, const std::string& why) {
    is_complete_ = false;
    complain_("cannot read " + path + ": " + why);
  }

  // Sends `path` within the directories that lead to it.
  void send_part(int root, const std::string& path) {
    const OpenFile file(open_below(root, path, O_RDONLY | O_NONBLOCK | O_NOCTTY));
    if (file.get() < 0) return fail(path, std::strerror(errno));
    unsigned depth = 0;
    std::size_t begin = 0;
    for (std::size_t end = 0; (end = path.find('/', begin)) != std::string::npos; begin = end + 1) {
      const OpenFile parent(open_below(root, path.substr(0, end), O_PATH));
      struct stat info {};
      if (::fstat(parent.get(), &info) != 0) info.st_mode = 0755;
      // Another part may follow in the same directory, so its owner must be able to write there.
      out_.put({.kind = FileRecord::directory,
                .mode = (info.st_mode & 0777u) | 0700u,
                .modified = info.st_mtime,
                .name = path.substr(begin, end - begin)});
      ++depth;
    }
    send_open(file.get(), path.substr(begin), path, depth);
    for (; depth > 0; --depth) out_.put({.kind = FileRecord::up});
  }

  void send_open(int file, const std::string& name, const std::string& path, unsigned depth) {
    struct stat info {};
    if (::fstat(file, &info) != 0) return fail(path, std::strerror(errno));
    FileRecord record{.mode = info.st_mode & 0777u, .modified = info.st_mtime, .name = name};
    if (S_ISDIR(info.st_mode)) {
      if (depth >= file_depth_max) return fail(path, "its directories are nested too deeply");
      record.kind = FileRecord::directory;
      out_.put(record);
      send_entries(file, path, depth);
      out_.put({.kind = FileRecord::up});
    } else if (S_ISREG(info.st_mode)) {
      record.kind = FileRecord::file;
      out_.put(record);
      send_content(file, path);
    } else {
      fail(path, "it is neither a file nor a directory");
    }
  }

  void send_entries(int directory, const std::string& path, unsigned depth) {
    DIR* entries = ::fdopendir(::fcntl(directory, F_DUPFD_CLOEXEC, 0));
    if (entries == nullptr) return fail(path, std::strerror(errno));
    std::vector<std::string> names;
    while (const dirent* entry = ::readdir(entries)) {
      const std::string name = entry->d_name;
      if (name != "." && name != "..") names.push_back(name);
    }
    ::closedir(entries);
    std::sort(names.begin(), names.end());
    for (const std::string& name : names) {
      if (out_.error() != 0) return;
      send_entry(directory, name, path + "/" + name, depth + 1);
    }
  }

  void send_entry(int directory, const std::string& name, const std::string& path, unsigned depth) {
    char target[text_size_max];
    const ssize_t size = ::readlinkat(directory, name.c_str(), target, sizeof target);
    if (size >= 0) {
      return out_.put({.kind = FileRecord::link,
                       .name = name,
                       .target = std::string(target, static_cast<std::size_t>(size))});
    }
    if (skips_special_ && is_special(directory, name)) return;
    OpenFile file(::openat(directory, name.c_str(),
                           O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC));
    if (file.get() < 0) return fail(path, std::strerror(errno));
    send_open(file.get(), name, path, depth);
  }

  void send_content(int file, const std::string& path) {
    off_t at = 0;
    while (out_.error() == 0) {
      if (const off_t data = ::lseek(file, at, SEEK_DATA); data > at) {
        out_.put_hole(static_cast<std::uint64_t>(data - at));
        at = data;
      } else if (data < 0 && errno == ENXIO) {  // Nothing but a hole may be left.
        const off_t end = ::lseek(file, 0, SEEK_END);
        if (end > at) out_.put_hole(static_cast<std::uint64_t>(end - at));
        break;
      }
      const ssize_t size = ::pread(file, buffer_.data(), buffer_.size(), at);
      if (size < 0 && errno == EINTR) continue;
      if (size < 0) fail(path, std::strerror(errno));
      if (size <= 0) break;
      out_.put_piece(buffer_.data(), static_cast<std::uint32_t>(size));
      at += size;
    }
    out_.put_piece(nullptr, 0);
  }

  static bool is_special(int directory, const std::string& name) {
    struct stat info {};
    return ::fstatat(directory, name.c_str(), &info, AT_SYMLINK_NOFOLLOW) == 0 &&
           !S_ISREG(info.st_mode) && !S_ISDIR(info.st_mode);
  }

  RecordWriter out_;
  std::vector<char> buffer_ = std::vector<char>(piece_size_max);
  const Complaint& complain_;
  bool skips_special_ = false;
  bool is_complete_ = true;
};

class Receiver {
 public:
  Receiver(int in, const FileDestination& to, const Complaint& complain)
      : in_(in), to_(to), complain_(complain) {}
  Receiver(const Receiver&) = delete;
  ~Receiver() {
    for (const Level& level : levels_) ::close(level.directory);
    if (base_ >= 0) ::close(base_);
  }

  bool receive() {
    FileRecord record;
    if (!in_.take(record)) return stop("the copy is incomplete: its sender stopped early");
    if (record.kind == FileRecord::end) return false;  // The sender has said why.
    if (!open_base(record)) return false;
    if (levels_.empty() && !take(record)) return false;
    while (in_.take(record)) {
      if (levels_.empty()) {
        if (record.kind == FileRecord::end) return is_complete_;
        return stop("the copy holds more than one file or directory");
      }
      if (!take(record)) return false;
    }
    return stop("the copy is incomplete: its sender stopped early");
  }

 private:
  struct Level {
    int directory;  // -1: it could not be created, so its entries are skipped.
    std::string path;
    FileRecord record;  // Its mode and time are set after its entries were written.
  };

  bool stop(const std::string& why) {
    complain_(why);
    return false;
  }
  void skip(const std::string& path, const std::string& why) {
    is_complete_ = false;
    complain_("cannot write " + path + ": " + why);
  }

  // Finds the directory that gets the first record, and the record's name there.
  bool open_base(FileRecord& first) {
    std::string path = to_.path;
    while (path.size() > 1 && path.back() == '/') path.pop_back();
    base_path_ = path;
    base_ = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (base_ >= 0) {
      if (!first.name.empty()) return true;
      // The entries of "." go into the directory itself, which keeps its own mode and time.
      if (first.kind != FileRecord::directory) return stop("the name of a file is not valid");
      levels_.push_back({std::exchange(base_, -1), path, {.kind = FileRecord::up}});
      return true;
    }
    const std::size_t slash = path.rfind('/');
    first.name = path.substr(slash + 1);
    base_path_ = slash == std::string::npos ? "." : slash == 0 ? "/" : path.substr(0, slash);
    base_ = ::open(base_path_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return base_ >= 0 || stop("cannot open " + base_path_ + ": " + std::strerror(errno));
  }

  // Returns false if nothing more can be read. A file that cannot be created is only skipped.
  bool take(FileRecord& record) {
    if (record.kind == FileRecord::up && !levels_.empty()) return leave(), true;
    const std::string& name = record.name;
    if (name.empty() || name == "." || name == ".." || name.find('/') != std::string::npos ||
        name.find('\0') != std::string::npos) {
      return stop("the name of a file is not valid");
    }
    const int directory = levels_.empty() ? base_ : levels_.back().directory;
    const std::string path = (levels_.empty() ? base_path_ : levels_.back().path) + "/" + name;
    if (record.kind == FileRecord::directory) return enter(directory, path, std::move(record));
    if (record.kind == FileRecord::file) return write_file(directory, path, record);
    if (record.kind != FileRecord::link) return stop("the copy has an unknown record");
    if (directory >= 0) make_link(directory, path, record);
    return true;
  }

  bool enter(int parent, const std::string& path, FileRecord record) {
    if (levels_.size() >= file_depth_max) return stop("its directories are nested too deeply");
    int directory = -1;
    if (parent >= 0) {
      const bool is_made = ::mkdirat(parent, record.name.c_str(), 0700) == 0 || errno == EEXIST;
      if (is_made) {
        directory =
            ::openat(parent, record.name.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
      }
      if (directory < 0) skip(path, std::strerror(errno));
    }
    levels_.push_back({directory, path, std::move(record)});
    return true;
  }

  void leave() {
    const Level& level = levels_.back();
    if (level.directory >= 0 && level.record.kind == FileRecord::directory) {
      finish(level.directory, level.path, level.record);
    }
    ::close(level.directory);
    levels_.pop_back();
  }

  void finish(int file, const std::string& path, const FileRecord& record) {
    const timespec time{.tv_sec = static_cast<time_t>(record.modified), .tv_nsec = 0};
    const timespec times[] = {time, time};
    ::futimens(file, times);
    // Bits that give a program its owner's rights are not copied.
    if (::fchmod(file, record.mode & 0777u) != 0) skip(path, std::strerror(errno));
  }

  bool write_file(int directory, const std::string& path, const FileRecord& record) {
    const OpenFile named(directory < 0 ? -1 : create(directory, path, record.name));
    const OpenFile replacement(open_replacement(directory, named.get()));
    const OpenFile& file = replacement.get() >= 0 ? replacement : named;
    std::string data;
    std::uint64_t hole = 0;
    off_t at = 0;
    int error = &file == &named && named.get() >= 0 ? empty_file(named.get()) : 0;
    while (in_.take_piece(data, hole)) {
      if (hole == 0 && data.empty()) {
        if (file.get() < 0) return true;
        if (error == 0 && ::ftruncate(file.get(), at) != 0) error = errno;
        if (error == 0) finish(file.get(), path, record);
        if (error == 0 && &file != &named) error = put_in_place(directory, record.name, file.get());
        if (error != 0) skip(path, std::strerror(error));
        return true;
      }
      if (hole > static_cast<std::uint64_t>(std::numeric_limits<off_t>::max() - at)) break;
      at += static_cast<off_t>(hole);
      if (file.get() >= 0 && error == 0) error = write_at(file.get(), data, at);
      at += static_cast<off_t>(data.size());
    }
    return stop("the copy of " + path + " is incomplete: its sender stopped early");
  }

  int create(int directory, const std::string& path, const std::string& name) {
    constexpr int flags = O_WRONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC;
    int file = ::openat(directory, name.c_str(), flags, 0600);
    if (file < 0 && errno == ELOOP && ::unlinkat(directory, name.c_str(), 0) == 0) {
      file = ::openat(directory, name.c_str(), flags, 0600);
    }
    struct stat info {};
    if (file >= 0 && ::fstat(file, &info) == 0 && S_ISREG(info.st_mode)) return file;
    skip(path, file < 0 ? std::strerror(errno) : "there is something that is not a file");
    if (file >= 0) ::close(file);
    return -1;
  }

  static int empty_file(int file) {
    return ::lseek(file, 0, SEEK_END) == 0 || ::ftruncate(file, 0) == 0 ? 0 : errno;
  }

  static int write_at(int file, const std::string& data, off_t at) {
    std::size_t done = 0;
    while (done < data.size()) {
      const ssize_t n =
          ::pwrite(file, data.data() + done, data.size() - done, at + static_cast<off_t>(done));
      if (n < 0 && errno == EINTR) continue;
      if (n < 0) return errno;
      done += static_cast<std::size_t>(n);
    }
    return 0;
  }

  void make_link(int directory, const std::string& path, const FileRecord& record) {
    const bool is_inside =
        !levels_.empty() && stays_inside(record.target, static_cast<unsigned>(levels_.size()) - 1);
    if (!to_.takes_all_links && !is_inside) {
      return skip(path, "it is a link to " + record.target + ", outside of what is copied");
    }
    const char* name = record.name.c_str();
    int result = ::symlinkat(record.target.c_str(), directory, name);
    if (result != 0 && errno == EEXIST && ::unlinkat(directory, name, 0) == 0) {
      result = ::symlinkat(record.target.c_str(), directory, name);
    }
    if (result != 0) skip(path, std::strerror(errno));
  }

  RecordReader in_;
  const FileDestination& to_;
  const Complaint& complain_;
  int base_ = -1;  // The directory that contains the copy.
  std::string base_path_;
  std::vector<Level> levels_;  // The open directories of the copy.
  bool is_complete_ = true;
};

}  // namespace

bool send_files(const std::string& path, int out, const Complaint& complain) {
  return Sender(out, complain).send(path);
}

bool send_parts(const std::string& directory, const std::vector<std::string>& paths, int out,
                const Complaint& complain) {
  return Sender(out, complain).send_parts(directory, paths);
}

bool send_below(const std::string& directory, const std::string& path, int out,
                const Complaint& complain) {
  const OpenFile root(::open(directory.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  return Sender(out, complain).send(path, root.get());
}

int open_below(int directory, const std::string& path, int flags) {
  open_how how{};
  how.flags = static_cast<std::uint64_t>(flags | O_CLOEXEC);
  how.resolve = RESOLVE_BENEATH | RESOLVE_NO_MAGICLINKS;
  return static_cast<int>(::syscall(SYS_openat2, directory, path.c_str(), &how, sizeof how));
}

bool receive_files(int in, const FileDestination& to, const Complaint& complain) {
  return Receiver(in, to, complain).receive();
}

// Only leading ".." are allowed: after the name of a directory, which may itself be a link, nobody
// knows where ".." leads.
bool stays_inside(const std::string& target, unsigned depth) {
  if (target.empty() || target.front() == '/') return false;
  bool has_name = false;
  for (std::size_t at = 0; at < target.size();) {
    const std::size_t end = std::min(target.find('/', at), target.size());
    const std::string part = target.substr(at, end - at);
    at = end + 1;
    if (part.empty() || part == ".") continue;
    if (part != "..") {
      has_name = true;
    } else if (has_name || depth == 0) {
      return false;
    } else {
      depth -= 1;
    }
  }
  return true;
}

}  // namespace cluster::agentlib
