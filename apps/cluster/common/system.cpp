#include "system.hpp"

#include <fcntl.h>
#include <netdb.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <utility>

namespace cluster::app {

std::string environment_variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

bool path_exists(const std::string& path) { return ::access(path.c_str(), F_OK) == 0; }

Error failure_of_system(const std::string& what) {
  return Error{errno == EACCES || errno == EPERM ? Errc::permission : Errc::failed,
               what + ": " + std::strerror(errno)};
}

Result<void> replace_file(const std::string& path, const std::string& text) {
  const auto sync = [](const std::string& name) {
    const int file = ::open(name.c_str(), O_RDONLY | O_CLOEXEC);
    const bool is_synced = file >= 0 && ::fsync(file) == 0;
    if (file >= 0) ::close(file);
    return is_synced;
  };
  const std::string directory = std::filesystem::path(path).parent_path();
  const std::string draft = path + ".new";
  ::unlink(draft.c_str());  // In a copy, it may be a hard link to the original's file.
  std::ofstream file(draft);
  ::chmod(draft.c_str(), 0644);
  if (file << text << std::flush && sync(draft) && ::rename(draft.c_str(), path.c_str()) == 0 &&
      sync(directory))
    return {};
  return failure_of_system("cannot write " + path);
}

Result<void> check_can_listen(const Endpoint& endpoint) {
  const std::string what = "cannot listen at " + to_string(endpoint);
  const addrinfo hints{.ai_socktype = SOCK_STREAM};
  addrinfo* found = nullptr;
  const int failure =
      ::getaddrinfo(endpoint.host.c_str(), std::to_string(endpoint.port).c_str(), &hints, &found);
  if (failure != 0) return Error{Errc::invalid_argument, what + ": " + ::gai_strerror(failure)};
  const int probe = ::socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int on = 1;
  ::setsockopt(probe, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  const bool is_free =
      ::bind(probe, found->ai_addr, found->ai_addrlen) == 0 && ::listen(probe, 1) == 0;
  Result<void> result = is_free ? Result<void>() : failure_of_system(what);
  ::close(probe);
  ::freeaddrinfo(found);
  return result;
}

Result<pid_t> start_program(std::vector<std::string> arguments,
                            const std::optional<Detachment>& detachment) {
  std::vector<char*> argv;
  for (std::string& argument : arguments) argv.push_back(argument.data());
  argv.push_back(nullptr);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  if (detachment) {
    posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_addopen(&files, STDOUT_FILENO, detachment->log_file.c_str(),
                                     O_WRONLY | O_CREAT | O_APPEND, 0644);
    posix_spawn_file_actions_adddup2(&files, STDOUT_FILENO, STDERR_FILENO);
    posix_spawn_file_actions_addchdir_np(&files, detachment->directory.c_str());
    posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
    sigset_t signals;
    sigemptyset(&signals);
    posix_spawnattr_setsigmask(&attributes, &signals);
    sigfillset(&signals);
    posix_spawnattr_setsigdefault(&attributes, &signals);
    posix_spawnattr_setflags(&attributes,
                             POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  } else {
    posix_spawn_file_actions_adddup2(&files, STDERR_FILENO, STDOUT_FILENO);
  }
  pid_t pid = 0;
  const int code = ::posix_spawnp(&pid, argv[0], &files, &attributes, argv.data(), environ);
  posix_spawn_file_actions_destroy(&files);
  posix_spawnattr_destroy(&attributes);
  if (code == 0) return pid;
  return Error{Errc::failed, "cannot start " + arguments.front() + ": " + std::strerror(code)};
}

bool run_tool(std::vector<std::string> arguments) {
  const auto pid = start_program(std::move(arguments));
  int status = 0;
  return pid && ::waitpid(*pid, &status, 0) == *pid && status == 0;
}

}  // namespace cluster::app
