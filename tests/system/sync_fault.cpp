// Loaded before a program's libraries (LD_PRELOAD): makes its syncs and synchronous writes fail
// while the file that SYNC_FAULT names exists. Nothing is written then, as on a disk that is gone.
// The file's first letter selects the fault: r: EROFS, like a file system that became read-only; s:
// syncs do not return until the file is gone; l: syncs succeed, but no file can be locked, as on
// some network file systems; b: EIO, but only for backup files; any other letter or none: EIO.
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <string>

namespace {

// Returns the letter, '-' if the file is empty, or 0 if there is no file.
char fault_kind() {
  static const char* const name = std::getenv("SYNC_FAULT");
  int file = name != nullptr ? ::open(name, O_RDONLY | O_CLOEXEC) : -1;
  if (file < 0) return 0;
  char kind = '-';
  static_cast<void>(::read(file, &kind, 1));
  ::close(file);
  return kind;
}

bool is_backup(int file) {
  std::error_code ignored;
  const auto path = std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(file), ignored);
  return path.filename().string().find(".backup") != std::string::npos;
}

// Returns the error for a sync. 0: continue normally.
int fault(int file) {
  for (;;) {
    switch (fault_kind()) {
      case 0:
      case 'l': return 0;
      case 'b': return is_backup(file) ? EIO : 0;
      case 'r': return EROFS;
      case 's': ::usleep(10'000); break;  // poll
      default: return EIO;
    }
  }
}

int sync_by(const char* name, int file) {
  if (int code = fault(file); code != 0) {
    errno = code;
    return -1;
  }
  return reinterpret_cast<int (*)(int)>(::dlsym(RTLD_NEXT, name))(file);
}

ssize_t write_by(const char* name, int file, const iovec* parts, int count, off_t offset,
                 int flags) {
  int code = (flags & RWF_DSYNC) != 0 ? fault(file) : 0;
  if (code != 0) {
    errno = code;
    return -1;
  }
  using Write = ssize_t (*)(int, const iovec*, int, off_t, int);
  return reinterpret_cast<Write>(::dlsym(RTLD_NEXT, name))(file, parts, count, offset, flags);
}

}  // namespace

extern "C" int fsync(int file) { return sync_by("fsync", file); }
extern "C" int flock(int file, int operation) {
  if (fault_kind() == 'l') {
    errno = ENOLCK;
    return -1;
  }
  return reinterpret_cast<int (*)(int, int)>(::dlsym(RTLD_NEXT, "flock"))(file, operation);
}
extern "C" int fdatasync(int file) { return sync_by("fdatasync", file); }
extern "C" ssize_t pwritev2(int file, const iovec* parts, int count, off_t offset, int flags) {
  return write_by("pwritev2", file, parts, count, offset, flags);
}
extern "C" ssize_t pwritev64v2(int file, const iovec* parts, int count, off_t offset, int flags) {
  return write_by("pwritev64v2", file, parts, count, offset, flags);
}
