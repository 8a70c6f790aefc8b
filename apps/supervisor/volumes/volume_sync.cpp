#include "volumes/volume_sync.hpp"

#include <fcntl.h>
#include <ftw.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <functional>
#include <optional>

#include "agentlib/access/exec_link.hpp"
#include "agentlib/storage/task_pause.hpp"
#include "agentlib/volumes/file_stamps.hpp"
#include "base/files/volume_names.hpp"
#include "base/files/whole_file.hpp"
#include "volumes/volume_files.hpp"
#include "volumes/volume_owners.hpp"

namespace {

using namespace cluster::agentlib;

constexpr int rsync_partial = 23;  // Some files could not be read.
constexpr int rsync_vanished = 24;
constexpr int local_attempts_max = 3;

constexpr int pause_silence_max_ms = 30'000;

using FileVisitor = std::function<bool(const char* path, std::uint64_t key, const struct stat&)>;

// Visits the regular files below `root` until the visitor returns false.
bool visit_files(const std::string& root, FileVisitor visitor) {
  // nftw has no argument for these.
  static FileVisitor visit;
  static std::size_t root_size = 0;
  visit = std::move(visitor);
  root_size = root.size();
  const auto on_entry = [](const char* path, const struct stat* info, int type, FTW*) {
    return type != FTW_F || !S_ISREG(info->st_mode) ||
                   visit(path, stamp_key(path + root_size), *info)
               ? 0
               : 1;
  };
  return ::nftw(root.c_str(), on_entry, 64, FTW_PHYS) == 0;
}

// Reads the sender's line "TIME SIZE", SIZE bytes of stamps, and nothing after them. Earlier
// versions send only their time.
std::optional<FileStamps> read_stamps_of_sender() {
  std::string line;
  for (char one = 0; one != '\n'; line += one) {
    if (line.size() > 50 || ::read(0, &one, 1) != 1) return std::nullopt;
  }
  const std::size_t size = std::strtoull(&line[line.find_first_of(" \n")], nullptr, 10);
  std::string text;
  while (text.size() < size) {
    char part[16384];
    const ssize_t count = ::read(0, part, std::min(sizeof part, size - text.size()));
    if (count <= 0) return std::nullopt;
    text.append(part, static_cast<std::size_t>(count));
  }
  return decode_stamps(text);
}

// Makes rsync read all files that are not known to be unchanged.
bool mark_changed_files(const std::string& copy, const FileStamps& before, const FileStamps& now) {
  return visit_files(copy, [&](const char* path, std::uint64_t key, const struct stat&) {
    const auto earlier = before.find(key);
    const auto current = now.find(key);
    const bool is_known =
        earlier != before.end() && current != now.end() && current->second.version != 0;
    if (is_known && earlier->second.version == current->second.version) return true;
    // Tools that fix the times of files prefer 0 and 1, so this is an arbitrary one.
    const timespec times[] = {{.tv_sec = 0, .tv_nsec = UTIME_OMIT},
                              {.tv_sec = 7'654'321, .tv_nsec = 0}};
    return ::utimensat(AT_FDCWD, path, times, AT_SYMLINK_NOFOLLOW) == 0;
  });
}

// rsync turns zeros into holes, but databases count on the space that they have allocated.
bool allocate_files(const std::string& copy, const FileStamps& stamps) {
  return visit_files(copy, [&](const char* path, std::uint64_t key, const struct stat& info) {
    const auto stamp = stamps.find(key);
    if (stamp == stamps.end() || !stamp->second.is_allocated || stamp_of(info, 0).is_allocated)
      return true;
    const int file = ::open(path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
    if (file < 0) return errno == EACCES;  // Its task cannot write to it either.
    const timespec times[] = {info.st_atim, info.st_mtim};
    const auto allocate = [&] {
      return ::fallocate(file, 0, 0, info.st_size) == 0 || errno == EOPNOTSUPP;
    };
    const bool is_done = keep_capabilities(path, allocate) && ::futimens(file, times) == 0;
    ::close(file);
    return is_done;
  });
}

// Returns the exit code for a problem, which may be empty.
int report_problem(const std::string& problem) {
  if (!problem.empty()) std::fprintf(stderr, "%s\n", problem.c_str());
  return problem.empty() ? 0 : 1;
}

int check_still_paused(const std::vector<std::string>& runs) {
  return report_problem(
      are_paused(runs) ? "" : "a task has started or gone on during the copy; try again");
}

int secure_copy(const std::string& copy) {
  enter_portable_ids();
  if (!make_harmless(copy)) return copy_failed("check the files of the copy");
  return sync_files(copy) ? 0 : copy_failed("write the files to the disk");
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

// The caller secures the last copy.
int run_receiver(const std::string& copy, bool is_last) {
  enter_portable_ids();
  const auto stamps = read_stamps_of_sender();
  if (!stamps) return 1;  // The sender has said why.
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
      "--filter=-x trusted.SGI_*",
      "--filter=+x trusted.*",
      "--filter=+x security.capability",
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
  for (std::string& option : rsync_owner_options()) words.push_back(std::move(option));
  const auto before = decode_stamps(read_file(name_of_trust_mark(copy)).value_or(""));
  if (!take_trust(copy) || !before || !mark_changed_files(copy, *before, *stamps)) {
    words.emplace_back("--ignore-times");
  }
  const int code = run_program(std::move(words));
  ::close(9);
  if (code == rsync_partial && !is_last) return exit_try_again;
  if (code != 0 && (code != rsync_vanished || is_last)) return 1;
  if (!allocate_files(copy, *stamps)) return copy_failed("allocate the files of the copy");
  if (is_last) return 0;
  if (secure_copy(copy) != 0) return 1;
  // Files whose stamps are lost are read again.
  const int mark = ::open(name_of_trust_mark(copy).c_str(), O_WRONLY | O_CREAT | O_TRUNC, 0600);
  if (mark < 0) return 0;
  write_all(mark, encode_stamps(*stamps));
  ::close(mark);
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
  const pid_t sender =
      start_end(ends[0], [&] { return serve_volume(settings, volume, is_last, true); });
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

int serve_volume(const std::string& settings, const std::string& volume, bool is_last,
                 bool sends_stamps) {
  enter_portable_ids();
  const std::string now = std::to_string(std::time(nullptr));
  const std::time_t horizon = stamp_horizon(volume);
  if (!is_last && !sync_files(volume)) return copy_failed("sync the volume");
  if (::chdir(volume.c_str()) != 0) return copy_failed("read the volume");
  FileStamps stamps;
  if (sends_stamps) {
    // The receiver distrusts the files that this misses.
    visit_files(".", [&](const char*, std::uint64_t key, const struct stat& info) {
      if (!stamps.emplace(key, stamp_of(info, horizon)).second) stamps[key] = {};
      return true;
    });
  }
  const std::string text = encode_stamps(stamps);
  if (write_all(1, now + " " + std::to_string(text.size()) + "\n" + text) != 0) return 1;
  return become_program({"rsync", "--server", "--daemon", "--config=" + settings, "."});
}

int fetch_volume(const std::string& copy, bool is_last) {
  const int code = run_receiver(copy, is_last);
  return code != 0 || !is_last ? code : secure_copy(copy);
}

int keep_paused(const std::vector<std::string>& runs) {
  if (report_problem(pause_tasks(runs)) != 0 || write_all(1, "paused\n") != 0) return 1;
  pollfd input{.fd = 0, .events = POLLIN, .revents = 0};
  while (::poll(&input, 1, pause_silence_max_ms) > 0) {
    char heartbeat = 0;
    if (::read(0, &heartbeat, 1) != 1) return check_still_paused(runs);
  }
  return report_problem("the copy made no progress, so the tasks were resumed; try again");
}

int begin_copies(const std::string& settings, const std::vector<std::string>& paths) {
  for (std::size_t i = 0; i + 1 < paths.size(); i += 2) {
    const std::string copy = name_of_copying(paths[i + 1]);
    int code = exit_try_again;
    for (int attempt = 0; code == exit_try_again && attempt < local_attempts_max; ++attempt) {
      code = copy_locally(settings, paths[i], copy, false);
    }
    if (code != 0) return 1;
  }
  return 0;
}

int finish_copies(const std::string& settings, const std::vector<std::string>& paths,
                  const std::vector<std::string>& runs) {
  if (report_problem(pause_tasks(runs)) != 0) return 1;
  for (std::size_t i = 0; i + 1 < paths.size(); i += 2) {
    if (copy_locally(settings, paths[i], name_of_copying(paths[i + 1]), true) != 0) return 1;
  }
  if (check_still_paused(runs) != 0) return 1;
  resume_tasks(runs);
  for (std::size_t i = 1; i < paths.size(); i += 2) {
    if (secure_copy(name_of_copying(paths[i])) != 0) return 1;
  }
  for (std::size_t i = 1; i < paths.size(); i += 2) {
    if (put_in_place(name_of_copying(paths[i]), paths[i]) != 0) return 1;
  }
  return 0;
}
