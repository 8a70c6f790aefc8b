// Runs tasks in containers with the real supervisor, as root and as an ordinary user.
#pragma once

#include <unistd.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "agentlib/container/translate.hpp"
#include "agentlib/limits/cgroup.hpp"
#include "agentlib/process/run_files.hpp"
#include "tests/unit/agentlib/support.hpp"

namespace container_test {

using namespace agent_test;

inline constexpr unsigned ordinary_user = 65534;

// A directory that every user can reach.
class OpenDirectory {
 public:
  OpenDirectory();
  OpenDirectory(const OpenDirectory&) = delete;
  ~OpenDirectory();
  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

// An image of one layer with busybox and a few accounts: root, and app (1000, in group staff).
// Returns none, and prints why, if busybox-static is not installed.
std::optional<Image> make_busybox_image(const std::string& directory);

// One task under its own supervisor. Everything is done as the process's current user.
class ContainedTask {
 public:
  // Starts the task, or records why it could not be translated in `problem`.
  ContainedTask(const std::string& directory, TaskSpec spec, const Image* image = nullptr,
                Cgroups* cgroups = nullptr, OutputLimit output = {}, bool has_overlay = true);
  ContainedTask(const ContainedTask&) = delete;
  ~ContainedTask();  // Destroys the task if it still runs.

  ExitRecord await_end();
  bool has_ended() const;
  std::string output(const char* file = "stdout") const;
  void signal(int number) const;  // To its supervisor.
  std::optional<ProcessMark> mark(const char* file) const;
  const std::string& sandbox() const { return sandbox_; }
  const std::string& run() const { return run_; }  // Its run directory.
  const std::string& problem() const { return problem_; }

 private:
  std::string place_;
  std::string sandbox_;
  std::string run_;
  std::string problem_;
};

// Runs a task to its end and returns its output; a failure is printed instead.
std::string output_of(TaskSpec spec, const Image* image = nullptr);

// Calls `f` in a child process of an ordinary user and returns its result. As an ordinary user it
// calls `f` directly.
std::string as_ordinary_user(const std::function<std::string()>& f);

// The machine's cgroups, or none with a printed reason.
class TestCgroups {
 public:
  TestCgroups() {
    const CgroupOptions options{.root = "cluster-test-" + std::to_string(::getpid()),
                                .agent = "agent-test"};
    auto opened = open_cgroups(own_places(), options);
    if (opened) cgroups_ = *std::move(opened);
    if (!opened) MARK_SKIPPED("cgroups are not writable here: " << opened.error().context);
  }
  ~TestCgroups() {
    if (cgroups_) cgroups_->leave();
  }
  bool has(const char* controller) const {
    if (!cgroups_) return false;
    if (!cgroups_->has(controller)) MARK_SKIPPED("there is no cgroup controller " << controller);
    return cgroups_->has(controller);
  }
  Cgroups* get() const { return cgroups_.get(); }

 private:
  std::unique_ptr<Cgroups> cgroups_;
};

// A shell with processes of its own.
inline TaskSpec isolated_task(const std::string& id, const std::string& shell) {
  TaskSpec spec = shell_task(id, shell);
  spec.settings.isolate = std::vector{LinuxNamespace::pid};
  return spec;
}

}  // namespace container_test
