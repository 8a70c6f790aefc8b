#include "volumes/volume_files.hpp"

#include <fcntl.h>
#include <ftw.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>

#include "agentlib/access/exec_link.hpp"

namespace {

constexpr int open_directories_max = 64;

int make_entry_harmless(const char* path, const struct stat* info, int type, FTW* /*place*/) {
  if (type == FTW_NS) return 0;  // Nothing is known of it, which does not happen to root.
  return S_ISBLK(info->st_mode) || S_ISCHR(info->st_mode) ? ::unlink(path) : 0;
}

// Replaces this process by a program of the machine. Returns an exit code if there is none.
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

}  // namespace

int copy_failed(const std::string& what) {
  const int code = errno;
  std::fprintf(stderr, "cannot %s: %s\n", what.c_str(), std::strerror(code));
  return 1;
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
