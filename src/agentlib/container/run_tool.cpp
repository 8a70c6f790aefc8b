#include "agentlib/container/run_tool.hpp"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "base/files/whole_file.hpp"

namespace cluster::agentlib {

namespace {

// Returns -1 and sets errno if the program can't be started.
pid_t start(const Tool& tool, int input, int output) {
  posix_spawn_file_actions_t files;
  ::posix_spawn_file_actions_init(&files);
  ::posix_spawn_file_actions_adddup2(&files, input, 0);
  ::posix_spawn_file_actions_adddup2(&files, output, 1);
  ::posix_spawn_file_actions_addopen(&files, 2, "/dev/null", O_WRONLY, 0);
  if (tool.has_errors) ::posix_spawn_file_actions_adddup2(&files, output, 2);
  ::posix_spawn_file_actions_addclosefrom_np(&files, 3);
  posix_spawnattr_t attributes;
  ::posix_spawnattr_init(&attributes);
  sigset_t none;
  ::sigemptyset(&none);
  ::posix_spawnattr_setsigmask(&attributes, &none);
  ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
  std::vector<std::string> arguments{tool.program};
  arguments.insert(arguments.end(), tool.arguments.begin(), tool.arguments.end());
  std::vector<std::string> environment = tool.environment;
  environment.emplace_back("PATH=/usr/sbin:/usr/bin:/sbin:/bin");
  pid_t pid = -1;
  const int error =
      ::posix_spawn(&pid, tool.program.c_str(), &files, &attributes,
                    exec_pointers(arguments).data(), exec_pointers(environment).data());
  ::posix_spawnattr_destroy(&attributes);
  ::posix_spawn_file_actions_destroy(&files);
  errno = error;
  return error == 0 ? pid : -1;
}

std::string read_all(int file) {
  std::string text;
  char buffer[4096];
  ssize_t n = 0;
  while ((n = ::read(file, buffer, sizeof buffer)) > 0 || (n < 0 && errno == EINTR)) {
    if (n > 0) text.append(buffer, static_cast<std::size_t>(n));
  }
  return text;
}

}  // namespace

std::vector<char*> exec_pointers(const std::vector<std::string>& texts) {
  std::vector<char*> pointers;
  for (const std::string& text : texts) pointers.push_back(const_cast<char*>(text.c_str()));
  pointers.push_back(nullptr);
  return pointers;
}

bool run_tool(const Tool& tool, std::string& output) {
  int in[2];
  int out[2];
  if (::pipe2(in, O_CLOEXEC) != 0) {
    output = std::strerror(errno);
    return false;
  }
  if (::pipe2(out, O_CLOEXEC) != 0) {
    output = std::strerror(errno);
    ::close(in[0]);
    ::close(in[1]);
    return false;
  }
  const pid_t pid = start(tool, in[0], out[1]);
  if (pid < 0) output = std::strerror(errno);
  ::close(in[0]);
  ::close(out[1]);
  if (pid > 0) write_all(in[1], tool.input);
  ::close(in[1]);
  if (pid > 0) output = read_all(out[0]);
  ::close(out[0]);
  int status = 0;
  return pid > 0 && ::waitpid(pid, &status, 0) == pid && status == 0;
}

}  // namespace cluster::agentlib
