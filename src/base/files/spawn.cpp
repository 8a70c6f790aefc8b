#include "base/files/spawn.hpp"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>

#include "base/files/owned_file.hpp"

namespace cluster {
namespace {

// The functions that return an `int` return 0 or an errno.
class SpawnSettings {
 public:
  SpawnSettings() {
    ::posix_spawn_file_actions_init(&actions_);
    ::posix_spawnattr_init(&attributes_);
  }
  SpawnSettings(const SpawnSettings&) = delete;
  SpawnSettings& operator=(const SpawnSettings&) = delete;
  ~SpawnSettings() {
    ::posix_spawn_file_actions_destroy(&actions_);
    ::posix_spawnattr_destroy(&attributes_);
  }

  int start(const Spawn& spawn, pid_t& child) {
    const int count = static_cast<int>(spawn.files.size());
    for (int number = 0; const int file : spawn.files) {
      if (const int code = add_file(file, number++, count); code != 0) return code;
    }
    if (spawn.closes_other_files) {
      const int code = ::posix_spawn_file_actions_addclosefrom_np(&actions_, count);
      if (code != 0) return code;
    }
    set_attributes(spawn);
    const std::vector<char*> arguments = exec_pointers(spawn.arguments);
    const auto variables =
        spawn.environment ? exec_pointers(*spawn.environment) : std::vector<char*>();
    const auto call = spawn.searches_path ? ::posix_spawnp : ::posix_spawn;
    return call(&child, arguments.front(), &actions_, &attributes_, arguments.data(),
                spawn.environment ? variables.data() : ::environ);
  }

 private:
  int add_file(int file, int number, int count) {
    const auto open_null = [&](int mode) {
      return ::posix_spawn_file_actions_addopen(&actions_, number, "/dev/null", mode, 0);
    };
    if (file == Spawn::inherited) return 0;
    if (file == Spawn::null_input) return open_null(O_RDONLY);
    if (file == Spawn::null_output) return open_null(O_WRONLY);
    if (file == Spawn::null_file) return open_null(O_RDWR);
    // The child has replaced its lower descriptors by then, so it needs a copy above all of them.
    if (file < number) {
      file = ::fcntl(file, F_DUPFD_CLOEXEC, count);
      if (file < 0) return errno;
      copies_.emplace_back(file);
    }
    return ::posix_spawn_file_actions_adddup2(&actions_, file, number);
  }

  void set_attributes(const Spawn& spawn) {
    using enum Spawn::Signals;
    sigset_t none;
    sigset_t all;
    ::sigemptyset(&none);
    ::sigfillset(&all);
    ::posix_spawnattr_setsigmask(&attributes_, spawn.signals == blocked ? &all : &none);
    ::posix_spawnattr_setsigdefault(&attributes_, &all);
    const int flags = (spawn.signals == inherited ? 0 : POSIX_SPAWN_SETSIGMASK) |
                      (spawn.signals == reset ? POSIX_SPAWN_SETSIGDEF : 0) |
                      (spawn.has_own_group ? POSIX_SPAWN_SETPGROUP : 0);
    ::posix_spawnattr_setflags(&attributes_, static_cast<short>(flags));
  }

  posix_spawn_file_actions_t actions_{};
  posix_spawnattr_t attributes_{};
  std::vector<agentlib::OwnedFile> copies_;
};

}  // namespace

pid_t Spawn::start() const {
  pid_t child = -1;
  const int code = SpawnSettings().start(*this, child);
  errno = code;
  return code == 0 ? child : -1;
}

std::optional<int> reap_child(pid_t child) {
  int status = 0;
  while (::waitpid(child, &status, 0) < 0) {
    if (errno != EINTR) return std::nullopt;
  }
  return status;
}

std::vector<char*> exec_pointers(const std::vector<std::string>& texts) {
  std::vector<char*> pointers;
  pointers.reserve(texts.size() + 1);
  for (const std::string& text : texts) pointers.push_back(const_cast<char*>(text.c_str()));
  pointers.push_back(nullptr);
  return pointers;
}

}  // namespace cluster
