#include "volumes/volume_files.hpp"

#include <fcntl.h>
#include <ftw.h>
#include <poll.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>

#include "agentlib/access/exec_link.hpp"
#include "base/files/volume_names.hpp"
#include "volumes/volume_owners.hpp"

namespace {

constexpr int open_directories_max = 64;

int make_entry_harmless(const char* path, const struct stat* info, int type, FTW* /*place*/) {
  if (type == FTW_NS) return 0;  // Nothing is known of it, which does not happen to root.
  return S_ISBLK(info->st_mode) || S_ISCHR(info->st_mode) ? ::unlink(path) : 0;
}

int remove_entry(const char* path, const struct stat* /*info*/, int /*type*/, FTW* /*place*/) {
  ::remove(path);
  return 0;
}

// Without the agent, a task may begin to use the volume.
bool has_agent() {
  pollfd link{.fd = cluster::agentlib::exec_link_file, .events = 0, .revents = 0};
  return ::poll(&link, 1, 0) == 0;
}

}  // namespace

int copy_failed(const std::string& what) {
  const int code = errno;
  std::fprintf(stderr, "cannot %s: %s\n", what.c_str(), std::strerror(code));
  return 1;
}

int become_program(std::vector<std::string> arguments, rlim_t memory_max) {
  ::close(cluster::agentlib::exec_link_file);
  std::vector<char*> words;
  for (std::string& text : arguments) words.push_back(text.data());
  words.push_back(nullptr);
  std::string search = "PATH=/usr/local/bin:/usr/bin:/bin";
  char* environment[] = {search.data(), nullptr};
  ::environ = environment;
  // This process may be above the limit, so it comes after the last allocation. Setting it fails if
  // it is lower already.
  const rlimit limit{memory_max, memory_max};
  if (memory_max != RLIM_INFINITY) ::setrlimit(RLIMIT_DATA, &limit);
  ::execvp(words[0], words.data());
  return copy_failed("run " + arguments[0] + ", which must be installed on the agent's machine");
}

int run_program(std::vector<std::string> arguments, rlim_t memory_max) {
  const pid_t pid = ::fork();
  if (pid < 0) return copy_failed("fork");
  if (pid == 0) ::_exit(become_program(std::move(arguments), memory_max));
  int status = -1;
  while (::waitpid(pid, &status, 0) < 0 && errno == EINTR) {
  }
  return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}

bool make_harmless(const std::string& directory) {
  return ::nftw(directory.c_str(), make_entry_harmless, open_directories_max, FTW_PHYS) == 0;
}

bool sync_files(const std::string& directory) {
  const int file = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  const bool is_synced = file >= 0 && ::syncfs(file) == 0;
  const int code = errno;
  if (file >= 0) ::close(file);
  errno = code;
  return is_synced;
}

int put_in_place(const std::string& fresh, const std::string& volume) {
  if (!has_agent()) return 1;
  // At each moment, both the old and the new contents have a name that nobody cleans up.
  const bool is_new = ::access(volume.c_str(), F_OK) != 0;
  const std::string named = is_new ? volume : cluster::agentlib::name_of_replaced(volume);
  if (::rename(fresh.c_str(), named.c_str()) != 0) return copy_failed("name " + named);
  if (!is_new &&
      ::renameat2(AT_FDCWD, named.c_str(), AT_FDCWD, volume.c_str(), RENAME_EXCHANGE) != 0) {
    const int code = copy_failed("exchange the volume's directory");
    ::rename(named.c_str(), fresh.c_str());
    return code;
  }
  ::utimensat(AT_FDCWD, volume.c_str(), nullptr, 0);  // `cluster volumes` shows it as the last use.
  // Otherwise a power failure could bring the old contents back after the success was reported.
  if (!sync_files(volume)) copy_failed("write the volume's new name to the disk");
  if (!is_new && ::rmdir(named.c_str()) != 0) {  // It is not empty.
    std::printf("the data before is kept as the volume %s\n",
                named.substr(named.rfind('/') + 1).c_str());
    std::fflush(stdout);
  }
  return 0;
}

void remove_place(const std::string& place) {
  enter_portable_ids();
  ::nftw(place.c_str(), remove_entry, open_directories_max, FTW_PHYS | FTW_DEPTH);
}
