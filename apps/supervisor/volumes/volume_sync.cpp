#include "volumes/volume_sync.hpp"

#include <fcntl.h>
#include <ftw.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <optional>

#include "agentlib/access/exec_link.hpp"
#include "agentlib/files/whole_file.hpp"
#include "agentlib/volumes/volume_names.hpp"
#include "volumes/task_pause.hpp"
#include "volumes/volume_files.hpp"

namespace {

using namespace cluster::agentlib;

constexpr std::time_t coarsest_tick = 2;  // Seconds between two times of files.
constexpr int rsync_partial = 23;         // Some files could not be read.
constexpr int rsync_vanished = 24;
constexpr int local_attempts_max = 3;

// Files that are not older than this may have changed since they were copied. nftw has no argument
// for it.
std::time_t distrusted_since = 0;

int forget_recent_time(const char* path, const struct stat* info, int type, FTW* /*place*/) {
  if (type != FTW_F || !S_ISREG(info->st_mode) || info->st_mtime < distrusted_since) return 0;
  const timespec times[] = {{.tv_sec = 0, .tv_nsec = UTIME_OMIT}, {.tv_sec = 1, .tv_nsec = 0}};
  return ::utimensat(AT_FDCWD, path, times, AT_SYMLINK_NOFOLLOW);
}

// Reads the sender's first line, which has its time, and nothing after it.
std::optional<std::time_t> read_time_of_sender() {
  std::string line;
  for (char one = 0; line.size() < 20 && ::read(0, &one, 1) == 1; line += one) {
    if (one == '\n') return std::atoll(line.c_str());
  }
  return std::nullopt;
}

// Returns true if the last copy was complete and has reached the disk. From now on, it is not.
bool take_trust(const std::string& copy) {
  if (::unlink(name_of_trust_mark(copy).c_str()) != 0) return false;
  const std::string parent = copy.substr(0, copy.rfind('/'));
  const int file = ::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  const bool is_synced = file >= 0 && ::fsync(file) == 0;
  if (file >= 0) ::close(file);
  return is_synced;
}

int run_receiver(const std::string& copy, bool is_last) {
  const auto began = read_time_of_sender();
  if (!began) return 1;  // The sender has said why.
  // rsync talks to a remote shell. This one passes everything on to our own input and output,
  // and ends with the sender.
  if (::dup2(0, 8) < 0 || ::dup2(1, 9) < 0 || ::dup2(2, 1) < 0) return copy_failed("connect rsync");
  std::vector<std::string> words = {
      "rsync",
      "--archive",
      "--no-devices",
      "--hard-links",
      "--sparse",
      "--acls",
      "--xattrs",
      "--filter=-x! user.*",
      "--numeric-ids",
      "--delete",
      "--modify-window=-1",
      "--no-motd",
      "--blocking-io",
      "--quiet",
      "--rsh=sh -c 'exec 7<&0 2>/dev/null; cat <&7 >&9 & exec cat <&8' relay",
      "agent::volume/",
      copy + "/"};
  if (!take_trust(copy)) words.emplace_back("--ignore-times");
  const int code = run_program(std::move(words));
  ::close(9);
  if (code == rsync_partial && !is_last) return exit_try_again;
  if (code != 0 && (code != rsync_vanished || is_last)) return 1;
  distrusted_since = *began - coarsest_tick;
  const bool is_checked = is_last || ::nftw(copy.c_str(), forget_recent_time, 64, FTW_PHYS) == 0;
  return is_checked ? 0 : copy_failed("mark the files that have changed lately");
}

// Makes durable what `run_receiver` has written.
int secure_copy(const std::string& copy, bool is_last) {
  if (!make_harmless(copy)) return copy_failed("check the files of the copy");
  if (!sync_files(copy)) return copy_failed("write the files to the disk");
  const int mark =
      is_last ? -1 : ::open(name_of_trust_mark(copy).c_str(), O_WRONLY | O_CREAT, 0600);
  if (mark >= 0) ::close(mark);
  return 0;
}

// Runs `part` in a process whose input and output are `socket`.
template <class Part>
pid_t start_end(int socket, Part part) {
  const pid_t pid = ::fork();
  if (pid == 0) ::_exit(::dup2(socket, 0) < 0 || ::dup2(socket, 1) < 0 ? 1 : part());
  return pid;
}

// The sender is the same as in a move, because only that one cannot be led out of the volume by a
// task that replaces a directory by a link.
int copy_locally(const std::string& settings, const std::string& volume, const std::string& copy,
                 bool is_last) {
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
    return copy_failed("connect");
  const pid_t sender = start_end(ends[0], [&] { return serve_volume(settings, volume, is_last); });
  ::close(ends[0]);
  const pid_t receiver = start_end(ends[1], [&] { return run_receiver(copy, is_last); });
  int status = -1;
  if (receiver > 0) ::waitpid(receiver, &status, 0);
  ::shutdown(ends[1], SHUT_RDWR);
  ::close(ends[1]);
  if (sender > 0) ::waitpid(sender, nullptr, 0);
  return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}

}  // namespace

std::string write_sender_settings() {
  std::string text =
      "log file = /dev/null\nreverse lookup = no\nforward lookup = no\n"
      "[volume]\npath = .\nread only = yes\nnumeric ids = yes\nmunge symlinks = no\n";
  text += ::geteuid() == 0 ? "use chroot = yes\nuid = 0\ngid = 0\n" : "use chroot = no\n";
  // A full disk is a reason to move a volume, so memory comes first.
  for (std::string path : {"/dev/shm/cluster-rsync-XXXXXX", "/tmp/cluster-rsync-XXXXXX"}) {
    const int file = ::mkstemp(path.data());
    if (file < 0) continue;
    const bool is_written = write_all(file, text) == 0;
    ::close(file);
    if (is_written) return path;
    ::unlink(path.c_str());
  }
  return {};
}

int serve_volume(const std::string& settings, const std::string& volume, bool is_last) {
  const std::time_t now = std::time(nullptr);
  if (!is_last && !sync_files(volume)) return copy_failed("sync the volume");
  if (::chdir(volume.c_str()) != 0) return copy_failed("read the volume");
  if (write_all(1, std::to_string(now) + "\n") != 0) return 1;
  return become_program({"rsync", "--server", "--daemon", "--config=" + settings, "."});
}

int fetch_volume(const std::string& copy, bool is_last) {
  const int code = run_receiver(copy, is_last);
  return code != 0 ? code : secure_copy(copy, is_last);
}

int begin_copies(const std::string& settings, const std::vector<std::string>& paths) {
  for (std::size_t i = 0; i + 1 < paths.size(); i += 2) {
    const std::string copy = name_of_copying(paths[i + 1]);
    int code = exit_try_again;
    for (int attempt = 0; code == exit_try_again && attempt < local_attempts_max; ++attempt) {
      code = copy_locally(settings, paths[i], copy, false);
    }
    if (code != 0 || secure_copy(copy, false) != 0) return 1;
  }
  return 0;
}

int finish_copies(const std::string& settings, const std::vector<std::string>& paths,
                  const std::vector<std::string>& runs) {
  if (!pause_tasks(runs)) return 1;
  for (std::size_t i = 0; i + 1 < paths.size(); i += 2) {
    if (copy_locally(settings, paths[i], name_of_copying(paths[i + 1]), true) != 0) return 1;
  }
  if (!are_paused(runs)) {
    std::fprintf(stderr, "a task has started or gone on during the copy; try again\n");
    return 1;
  }
  resume_tasks(runs);
  for (std::size_t i = 1; i < paths.size(); i += 2) {
    if (secure_copy(name_of_copying(paths[i]), true) != 0) return 1;
  }
  for (std::size_t i = 1; i < paths.size(); i += 2) {
    if (put_in_place(name_of_copying(paths[i]), paths[i]) != 0) return 1;
  }
  return 0;
}
